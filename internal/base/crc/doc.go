// Package crc computes CRC-32C checksums, of data or from those of its parts.
package crc

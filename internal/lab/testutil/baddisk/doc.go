// Package baddisk makes reads fail with EIO, although no byte is damaged.
package baddisk

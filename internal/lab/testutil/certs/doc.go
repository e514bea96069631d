// Package certs issues TLS certificates for tests, as PEM files in a temporary directory.
package certs

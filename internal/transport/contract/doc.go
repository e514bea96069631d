// Package contract tests what package transport promises of every transport.
package contract

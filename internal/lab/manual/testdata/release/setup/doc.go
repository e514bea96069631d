// Package setup replaces the helpers of a release's Examples that use packages which users do not import.
package setup

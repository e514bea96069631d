//go:build integration

// Package nginx runs nginx for tests.
package nginx

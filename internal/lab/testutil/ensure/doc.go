// Package ensure ends tests whose expectations are not met.
package ensure

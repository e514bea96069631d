// Package ensure ends tests whose expectations are not met, and the processes that tests have started.
package ensure

// Package logger keeps a process from waiting for its log.
//
// [Queued] puts a bounded queue before a program's logger, and [Output] one before a file. Lines keep their
// order. If the queue is full, its older lines are dropped, so that the error that ends a process is
// kept. [Dropped] counts them, and one line reports them in their place. A queue has a goroutine only
// while it has lines. Its [Owner] ends it before returning to code that may exit, or discard the logger.
//
// [Limiter] bounds the rate of warnings that clients can cause.
//
// [Choose] lets exported options take a [slog.Logger] as well as an hclog logger. The code behind them uses hclog.
package logger

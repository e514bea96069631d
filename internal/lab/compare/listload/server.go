package listload

import "context"

// Server is a server that keeps a list. Its methods are safe for concurrent use.
type Server interface {
	// Fill appends value(0) to value(count-1) at consecutive indexes, and
	// returns the first index. It may call value concurrently.
	Fill(ctx context.Context, count int, value func(i int) []byte) (first uint64, err error)
	// NewReader returns a reader, which may share its connection with others.
	NewReader(ctx context.Context) (Reader, error)
	// NewWriter returns a writer with an established connection of its own.
	NewWriter(ctx context.Context) (Writer, error)
	// Watch delivers values over a connection of its own until ctx ends, or
	// the watch or Deliver fails. It always returns an error.
	Watch(ctx context.Context, w Watch) error
}

// Reader reads entries, for one caller.
type Reader interface {
	// Read calls each with the values of the answer, in their order. A value is valid only during the call.
	Read(ctx context.Context, q Query, each func(value []byte)) error
	Close() error
}

// Query selects consecutive entries.
type Query struct {
	From      uint64
	Count     int
	Local     bool // the answer need not be linearizable
	AnyValues bool // the values need not be those that ValuesIn finds
}

// Writer appends values, for one caller.
type Writer interface {
	// Append sends one value in one request, and returns nil once the value is durable.
	Append(ctx context.Context, value []byte) error
	Close() error
}

// Watch describes a reader that follows the list.
type Watch struct {
	FromStart bool // otherwise it begins at the end of the list
	// Established is called once, when every later append is certain to be delivered.
	Established func()
	// Deliver is called for each value in turn. The value is valid only during the call.
	Deliver func(value []byte) error
}

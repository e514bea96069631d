package ahead

// Task is the work for one element of a Sequence.
type Task[T any] struct {
	Bytes int // of memory that the work holds until its result is taken
	Work  func() (T, error)
}

// A Sequence stops reading ahead at either of these limits (rule 8).
const (
	maxBytes = 6 << 20
	maxTasks = 256
)

// Sequence returns the results of tasks in order, and has the following ones computed meanwhile.
// It is not safe for concurrent use.
type Sequence[T any] struct {
	read    func() (Task[T], error)
	pool    Pool
	pending []Task[T] // each Work is a Result
	bytes   int       // of pending
	end     error     // follows pending
}

// NewSequence returns the sequence of the tasks that read returns before its
// first error, which may be io.EOF. read is called only within Next.
func NewSequence[T any](read func() (Task[T], error)) *Sequence[T] { return &Sequence[T]{read: read} }

// Next returns the next result. An error of read or of a task is returned in its turn, and by all later calls.
func (s *Sequence[T]) Next() (result T, err error) {
	s.fill()
	if len(s.pending) == 0 {
		return result, s.end
	}
	first := s.pending[0]
	s.pending[0] = Task[T]{} // releases its memory
	s.pending = s.pending[1:]
	s.bytes -= first.Bytes
	if result, err = first.Work(); err != nil {
		s.pending = nil
		s.end = err
	}
	return result, err
}

// fill reads tasks up to the limits. Two are always allowed, because nothing could overlap with only one.
func (s *Sequence[T]) fill() {
	for s.end == nil && (len(s.pending) < 2 || s.bytes < maxBytes && len(s.pending) < maxTasks) {
		var task Task[T]
		if task, s.end = s.read(); s.end == nil {
			task.Work = Start(&s.pool, task.Work)
			s.pending = append(s.pending, task)
			s.bytes += task.Bytes
		}
	}
}

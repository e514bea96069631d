package listclient

import (
	"sync"
	"time"
)

// maxStretch limits how far the default timeouts grow. It suffices for a round trip or a sync of 2 s.
const maxStretch = 8

// stretch is the factor by which the default timeouts are extended for slow disks and links. They are
// short, so that the client soon leaves a server that has failed. But if every server
// exceeds them, waiting longer is the only way to get an answer.
type stretch struct {
	servers int           // 0: the timeouts were configured, and stay as they are
	quick   time.Duration // a request that waits less has met no timeout

	mu       sync.Mutex
	failures int // slow ones, since the last quick success
}

// factor doubles whenever as many requests have failed slowly as there are servers.
func (s *stretch) factor() time.Duration {
	if s.servers == 0 {
		return 1
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return 1 << (s.failures / s.servers)
}

// observe records the longest wait of a request, and whether it was answered with success.
func (s *stretch) observe(took time.Duration, succeeded bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch quick := took < s.quick; {
	case succeeded && quick:
		s.failures = 0
	case !succeeded && !quick && s.servers > 0 && 1<<(s.failures/s.servers) < maxStretch:
		s.failures++
	}
}

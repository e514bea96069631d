package repair

import (
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/folder/format"
	"paxos/storage"
	"paxos/vfs"
)

// ScrubConfig configures a Scrubber.
type ScrubConfig struct {
	Store *storage.Store
	Log   hclog.Logger
	// Interval is the pause between two passes.
	Interval time.Duration
	// Now returns the time of day.
	Now func() time.Time
	// Repairs returns the number of repairs since the start, which is saved with the progress.
	Repairs func() uint64
	// HasSpace reports whether missing indexes may be written. A full disk must not stop a process that only reads.
	HasSpace func() bool
}

// Scrubber reads a store, step by step. Only Hurry and Progress may be called concurrently.
type Scrubber struct {
	cfg       ScrubConfig
	progress  storage.Scrub
	saved     storage.Scrub
	savedAt   time.Time
	cached    int       // bytes read since the last eviction
	read      uint64    // Stats.SectionsRead when the last eviction was due
	keepUntil time.Time // no eviction before this, because clients have read
	intact    []uint64  // the chunks that this step has read
	buffer    []byte

	earlierRepairs uint64       // before the start
	ended          atomic.Int64 // progress.Ended
	hurry          chan struct{}
}

const (
	// StartDelay is the time from the start of a process to its first step. Damage
	// often comes with the failure that has stopped it, so each start begins a pass.
	StartDelay = 2 * time.Second

	bytesPerSecond = 4 << 20
	// restFactor is how much longer than a step the rest after it is, at least.
	// On a busy disk or processor, the scrubber thus takes at most 2 % of the time.
	restFactor  = 50
	longestRest = 5 * time.Second // of that kind: a step may have waited for a disk that hung

	stepBytes  = 256 << 10 // the last part of a step may exceed it
	partBytes  = 4 << 10   // the least that a part counts
	evictBytes = 16 << 20
	saveEvery  = 10 * time.Second

	// readersGoneAfter is how long a pass does not evict the store after it has noticed reads. An eviction in
	// a short pause would send each of their next reads to the disk. A pass adds at most 1.2 GiB to the cache meanwhile.
	readersGoneAfter = 5 * time.Minute
)

// NewScrubber returns a Scrubber that continues where the store's last one stopped.
func NewScrubber(cfg ScrubConfig) *Scrubber {
	progress := cfg.Store.Notes.Scrub()
	s := &Scrubber{cfg: cfg, progress: progress, saved: progress, earlierRepairs: progress.Repairs, savedAt: cfg.Now(), hurry: make(chan struct{}, 1)}
	s.ended.Store(progress.Ended)
	return s
}

// Progress returns when the last full pass ended, or the zero Time, and the repairs in the life of the store.
func (s *Scrubber) Progress() (ended time.Time, repairs uint64) {
	if at := s.ended.Load(); at != 0 {
		ended = time.Unix(0, at).UTC()
	}
	return ended, s.earlierRepairs + s.cfg.Repairs()
}

// Hurry makes Run begin the next pass at once, unless one is in progress. Damage is seldom alone.
func (s *Scrubber) Hurry() {
	select {
	case s.hurry <- struct{}{}:
	default:
	}
}

// Run scrubs until stop is closed or the store has ended. It holds turn during a step and the
// rest after it, so that the pace is that of the process, however many stores it has.
func (s *Scrubber) Run(turn chan struct{}, stop <-chan struct{}) {
	for pause := StartDelay; sleep(pause, s.hurry, stop); pause = s.cfg.Interval {
		for more := true; more; more = s.progress.Running {
			if !s.stepInTurn(turn, stop) {
				return
			}
		}
		select {
		case <-s.hurry: // for damage that this pass has found
		default:
		}
	}
}

// stepInTurn does a step and rests. It reports whether to continue.
func (s *Scrubber) stepInTurn(turn chan struct{}, stop <-chan struct{}) bool {
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-stop:
		return false
	}
	rest, err := s.Step()
	return err == nil && sleep(rest, nil, stop) // the store has reported an error itself
}

// sleep waits for d, or until it is woken. It returns false if stop was closed.
func sleep(d time.Duration, wake, stop <-chan struct{}) bool {
	select {
	case <-time.After(d):
	case <-wake:
	case <-stop:
		return false
	}
	return true
}

// Running reports whether a pass is in progress.
func (s *Scrubber) Running() bool { return s.progress.Running }

// Step begins a pass or continues it, and returns how long to rest. An error has ended the store.
func (s *Scrubber) Step() (rest time.Duration, err error) {
	began, bytes := s.cfg.Now(), 0
	if !s.progress.Running {
		err = s.begin()
	}
	for err == nil && s.progress.Running && bytes < stepBytes {
		var n int
		n, err = s.readNext()
		bytes += max(n, partBytes)
	}
	if err == nil && len(s.intact) > 0 && s.cfg.HasSpace() {
		err = ignoreDamage(s.cfg.Store.DB.EnsureIndexes(s.intact))
	}
	s.intact = s.intact[:0]
	if s.cached += bytes; s.cached >= evictBytes || !s.progress.Running {
		s.evictUnlessRead()
		s.cached, s.buffer = 0, nil
	}
	now := s.cfg.Now()
	if err == nil && (!s.progress.Running || now.Sub(s.savedAt) >= saveEvery) {
		s.Save()
	}
	return max(time.Duration(bytes)*time.Second/bytesPerSecond, min(restFactor*now.Sub(began), longestRest)), err
}

// evictUnlessRead keeps a pass from filling the kernel's cache, unless clients read the store and need that cache.
// The pass still checks the disk: all that is in the cache was read or written after the pass began.
func (s *Scrubber) evictUnlessRead() {
	now := s.cfg.Now()
	if read := s.cfg.Store.Stats().SectionsRead; read != s.read {
		s.read = read
		s.keepUntil = now.Add(readersGoneAfter)
	}
	if now.Before(s.keepUntil) {
		s.cfg.Store.Reader.Unmap()
	} else {
		s.cfg.Store.Reader.Evict()
	}
}

// begin begins a pass. What is written after this is left to the next one, so that the pass ends under any load.
func (s *Scrubber) begin() error {
	store := s.cfg.Store
	store.Reader.Evict() // so that the pass reads the disk
	images := store.DB.Images()
	s.progress = storage.Scrub{
		Running:        true,
		LastGeneration: max(images.Newest.Generation, images.Before.Generation),
		Chunks:         store.DB.ChunkCount(),
		Ended:          s.progress.Ended,
	}
	return ignoreDamage(store.DB.CheckCheckpoint())
}

// readNext reads the next piece of an image or chunk, and returns its size. If there is none, the pass ends.
func (s *Scrubber) readNext() (bytes int, err error) {
	p, images := &s.progress, s.cfg.Store.DB.Images()
	var data []byte
	if image, ok := s.nextImage(images); ok {
		if image.Generation != p.Generation {
			p.Generation, p.Piece = image.Generation, 0
		}
		number := p.Piece
		if p.Piece++; number >= image.Pieces {
			number, p.Generation, p.Piece = format.DigestsPiece, p.Generation+1, 0
		}
		data, err = s.cfg.Store.Reader.ImagePiece(image.Generation, number)
	} else if p.Chunk = max(p.Chunk, images.Kept); p.Chunk < p.Chunks {
		if data, err = s.cfg.Store.Reader.ChunkInto(s.buffer, p.Chunk); data != nil {
			s.buffer = data
			s.intact = append(s.intact, p.Chunk)
		}
		p.Chunk++
	} else {
		p.Running, p.Ended = false, s.cfg.Now().UnixNano()
		s.ended.Store(p.Ended)
	}
	return len(data), ignoreDamage(err)
}

// nextImage returns the image with the lowest generation that this pass has yet to finish.
func (s *Scrubber) nextImage(images storage.Images) (next storage.Image, ok bool) {
	for _, i := range []storage.Image{images.Before, images.Newest} {
		open := i.Generation >= max(s.progress.Generation, 1) && i.Generation <= s.progress.LastGeneration
		if open && (!ok || i.Generation < next.Generation) {
			next, ok = i, true
		}
	}
	return next, ok
}

// ignoreDamage returns an error only if it has ended the store. A part that could not be opened waits for the next pass.
func ignoreDamage(err error) error {
	if storage.IsDamage(err) || vfs.TooManyFiles(err) {
		return nil
	}
	return err
}

// Save makes the progress durable, if it has changed.
func (s *Scrubber) Save() {
	if _, s.progress.Repairs = s.Progress(); s.progress == s.saved {
		return
	}
	s.savedAt = s.cfg.Now()
	if err := s.cfg.Store.Notes.SaveScrub(s.progress); err != nil { // a full disk must not stop a process that only reads
		s.cfg.Log.Warn("cannot save the progress of the scrubber", "error", err)
		return
	}
	s.saved = s.progress
}

package engine

import (
	"fmt"

	"paxos/storage"
	"paxos/wal"
)

// openJournal replays the journal of an earlier run, if there is one, and begins a new one if wanted.
func (h *Host) openJournal(wanted bool) (err error) {
	if !wanted {
		return storage.ReplayJournal(h.options.Dir)
	}
	h.journal, err = storage.OpenJournal(h.options.Dir)
	return err
}

// keepJournal trims the journal until the host ends, and closes it after the last group.
func (h *Host) keepJournal() {
	for h.running.Err() == nil {
		select {
		case <-h.journal.Due():
			if err := h.journal.Trim(); err != nil {
				_, _ = h.end(fmt.Errorf("journal in %s: %w; fix the disk and restart", h.options.Dir, storage.JournalError(err, h.options.Dir)))
			}
		case <-h.running.Done():
		}
	}
	h.starting.Wait()
	engines, _ := h.end(nil)
	for _, e := range engines {
		<-e.Done()
	}
	if err := h.journal.Close(); err != nil {
		_, _ = h.end(err)
	}
}

// sharedJournal returns the journal, or nil if there is none or no host.
func (h *Host) sharedJournal() *wal.Journal {
	if h == nil {
		return nil
	}
	return h.journal
}

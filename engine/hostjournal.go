package engine

import (
	"errors"
	"fmt"
	"io/fs"
	"time"

	"paxos/internal/folder/diskread"
	"paxos/storage"
	"paxos/wal"
)

// openJournal replays the journal of an earlier run, if there is one, and begins a new one if wanted.
func (h *Host) openJournal(wanted bool) (err error) {
	switch report, err := storage.CheckJournal(h.options.Dir); { // the replay returns errors that it cannot get past
	case diskread.IsBadBlock(err):
		h.options.Log.Error("a part of the journal cannot be read; it is kept, and each group syncs for itself until the next start", "error", err)
	case errors.Is(err, wal.ErrCorrupt):
		h.options.Log.Error("the journal is damaged; its groups may have lost votes", "error", err)
	case report.Torn:
		h.options.Log.Warn("cut the end of the journal, which was not closed cleanly", "at", report.End.String())
	}
	if !wanted {
		// The groups need a journal that is kept, to read it again.
		if err := storage.ReplayJournal(h.options.Dir); !diskread.IsBadBlock(err) {
			return err
		}
	}
	h.journal, err = storage.OpenJournal(h.options.Dir)
	return err
}

// keepJournal trims the journal until the host ends, and closes it after the last group.
func (h *Host) keepJournal() {
	syncEnd := time.NewTicker(wal.SyncEndEvery)
	defer syncEnd.Stop()
	for h.running.Err() == nil {
		var err error
		select {
		case <-h.journal.Due():
			err = h.journal.Trim()
		case <-syncEnd.C:
			err = h.journal.SyncEnd()
		case <-h.running.Done():
		}
		if errors.Is(err, fs.ErrNotExist) {
			_, _ = h.end(fmt.Errorf("journal in %s: %w; stop the host, and start it again", h.options.Dir, err))
		} else if err != nil {
			_, _ = h.end(fmt.Errorf("journal in %s: %w; fix the disk and restart", h.options.Dir, storage.JournalError(err, h.options.Dir)))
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

//go:build !js

package kv

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"go.etcd.io/bbolt"

	"paxos/internal/folder/pages"
	"paxos/internal/sys/system"
)

// Pin is a pinned view. It is released by Release, or by the database when a transaction waits
// for it or the file grows by more than maxPinGrowth.
type Pin struct {
	// Meta is the content of the meta page of the view, pages.MetaBytes long.
	Meta []byte

	db   *boltDB
	tx   *bbolt.Tx
	size int64 // disk space of the file when the view was pinned
	once sync.Once
	lost chan struct{}
}

// Lost returns a channel that is closed when the pin is released.
func (p *Pin) Lost() <-chan struct{} { return p.lost }

// Release releases the view. It may be called more than once and is safe for concurrent use.
func (p *Pin) Release() {
	p.once.Do(func() {
		p.db.pins.Delete(p)
		close(p.lost)
		_ = p.db.guard("let a pinned view go", p.tx.Rollback) // read-only: nothing can be lost
	})
}

const (
	// pinTimeout is how long a transaction may run before watch checks whether a pin
	// blocks it, and how long that check takes. To grow the memory map, a transaction
	// waits for all views to end, and new views wait for the transaction. So a pin delays
	// others by at most twice this time.
	pinTimeout = 100 * time.Millisecond
	// maxPinGrowth is how much the file may grow while a view is pinned, in bytes. The
	// pages of the view cannot be reused.
	maxPinGrowth = 256 << 20
)

// releasePins releases the pins that which selects; nil selects all.
func (d *boltDB) releasePins(which func(*Pin) bool) {
	d.pins.Range(func(pin, _ any) bool {
		if pin := pin.(*Pin); which == nil || which(pin) {
			pin.Release()
		}
		return true
	})
}

// Pin implements [Pinner] with a read-only bbolt transaction: bbolt does not reuse its pages
// until it ends. But the meta page may be overwritten, so its content is part of the pin.
func (d *boltDB) Pin() (pin *Pin, err error) {
	d.viewing.RLock()
	defer d.viewing.RUnlock()
	if err := d.loadMetas(); err != nil {
		return nil, err
	}
	err = d.guard("pin", func() error {
		for range 100 { // retry if two commits overwrote the meta page
			tx, err := d.db.Begin(false)
			if err != nil {
				return err
			}
			size, meta, err := d.metaOf(tx)
			if meta != nil {
				pin = &Pin{Meta: meta, db: d, tx: tx, size: size, lost: make(chan struct{})}
				d.pins.Store(pin, true)
				return nil
			}
			if err := errors.Join(err, tx.Rollback()); err != nil {
				return err
			}
		}
		return errors.New("it is changed too fast to pin a view of it")
	})
	return pin, err
}

// metaOf returns the meta page of a transaction, or nil if it was overwritten.
func (d *boltDB) metaOf(tx *bbolt.Tx) (size int64, meta []byte, err error) {
	info, err := d.file.Stat()
	if err != nil {
		return 0, nil, err
	}
	meta = make([]byte, pages.MetaBytes)
	if _, err := d.reader.ReadAt(meta, metaAt(tx)+boltHeader); err != nil && err != io.EOF {
		return 0, nil, fmt.Errorf("read the meta page: %w", err)
	}
	if m, err := pages.DecodeMeta(meta); err != nil || m.Transaction != uint64(tx.ID()) {
		return 0, nil, nil
	}
	return system.DiskBytes(info), meta, nil
}

// watch releases all pins if a transaction waits for them. bbolt does not report the wait, but
// no new view can start during it.
func (d *boltDB) watch(ended <-chan struct{}) {
	for {
		select {
		case <-ended:
			return
		case <-time.After(pinTimeout):
		}
		began := make(chan struct{})
		go func() {
			defer close(began)
			_ = d.View(func(Tx) error { return nil }) // returns at once if the database is closed or broken
		}()
		select {
		case <-began:
		case <-time.After(pinTimeout):
			d.releasePins(nil)
		}
	}
}

// outgrown reports whether the file has grown by more than maxPinGrowth since the view was pinned.
// Filling holes counts as growth.
func (d *boltDB) outgrown(pin *Pin) bool {
	info, err := d.file.Stat()
	return err != nil || system.DiskBytes(info) > pin.size+maxPinGrowth
}

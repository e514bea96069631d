package kv

import (
	"fmt"
	"maps"
	"slices"
	"sync"
)

// Memory is a simulated disk with databases in memory. It is deterministic and
// safe for concurrent use.
type Memory struct {
	mu    sync.Mutex // guards all files and databases
	files map[string]*memoryFile
}

// memoryFile is a database on the disk.
type memoryFile struct {
	data     buckets   // committed
	before   buckets   // data before the last commit; nil: unknown
	unsynced bool      // the last commit is not durable
	open     *memoryDB // nil if the database is not open
}

// buckets holds keys and values by bucket. It is not modified after its commit.
type buckets map[Bucket]map[string][]byte

// NewMemory returns an empty disk.
func NewMemory() *Memory { return &Memory{files: map[string]*memoryFile{}} }

// Open is an [Opener].
func (m *Memory) Open(path string, create bool) (DB, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	file := m.files[path]
	switch {
	case file == nil && !create:
		return nil, fmt.Errorf("%w: %s", ErrAbsent, path)
	case file == nil:
		file = &memoryFile{data: buckets{}}
		m.files[path] = file
	case file.open != nil:
		return nil, fmt.Errorf("%w: %s", ErrLocked, path)
	}
	file.open = &memoryDB{disk: m, path: path, file: file}
	return file.open, nil
}

// Crash returns the disk after a power failure at this moment: every database has its last
// durable commit and is closed. The original disk and its open databases are not affected.
func (m *Memory) Crash() *Memory {
	m.mu.Lock()
	defer m.mu.Unlock()
	after := NewMemory()
	for path, file := range m.files { // order does not matter
		after.files[path] = &memoryFile{data: file.data, before: file.before}
		if file.unsynced {
			after.files[path] = &memoryFile{data: file.before}
		}
	}
	return after
}

// Kill simulates kill -9: it closes all open databases. An Update that is running fails.
func (m *Memory) Kill() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, file := range m.files { // order does not matter
		file.open = nil
	}
}

// Damage changes one committed value, for tests. If damage returns nil, the key is removed.
// Damage reports whether the key existed.
func (m *Memory) Damage(path string, b Bucket, key []byte, damage func(value []byte) []byte) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	file := m.files[path]
	if file == nil || file.data[b][string(key)] == nil {
		return false
	}
	tx := &memoryTx{data: maps.Clone(file.data), copied: map[Bucket]bool{}}
	keys := tx.bucket(b)
	keys[string(key)] = damage(slices.Clone(keys[string(key)]))
	if keys[string(key)] == nil {
		delete(keys, string(key))
	}
	file.data = tx.data
	return true
}

// Undo takes a closed database back one commit, as bbolt does if its newer
// meta page is damaged. It reports whether it could. It is for tests.
func (m *Memory) Undo(path string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	file := m.files[path]
	if file == nil || file.before == nil {
		return false
	}
	m.files[path] = &memoryFile{data: file.before}
	return true
}

// Remove deletes a database, for tests.
func (m *Memory) Remove(path string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.files, path)
}

type memoryDB struct {
	disk   *Memory
	path   string
	file   *memoryFile
	writer sync.Mutex // one Update at a time
}

// locked calls do with the disk locked, unless the database is closed.
func (d *memoryDB) locked(do func()) error {
	d.disk.mu.Lock()
	defer d.disk.mu.Unlock()
	if d.file.open != d {
		return fmt.Errorf("%w: %s", ErrClosed, d.path)
	}
	do()
	return nil
}

func (d *memoryDB) View(read func(Tx) error) error {
	tx := &memoryTx{}
	if err := d.locked(func() { tx.data = d.file.data }); err != nil {
		return err
	}
	return read(tx)
}

func (d *memoryDB) Update(change func(Tx) error) error {
	d.writer.Lock()
	defer d.writer.Unlock()
	tx := &memoryTx{copied: map[Bucket]bool{}}
	if err := d.locked(func() { tx.data = maps.Clone(d.file.data) }); err != nil {
		return err
	}
	if err := change(tx); err != nil {
		return err
	}
	return d.locked(func() { d.file.before, d.file.data, d.file.unsynced = d.file.data, tx.data, false })
}

// unsync marks the last commit as not durable.
func (d *memoryDB) unsync() { _ = d.locked(func() { d.file.unsynced = true }) }

// Sync implements [Syncer].
func (d *memoryDB) Sync() error { return d.locked(func() { d.file.unsynced = false }) }

// Size implements [DB]. It returns the total size of keys and values.
func (d *memoryDB) Size() (size int64, err error) {
	d.disk.mu.Lock()
	defer d.disk.mu.Unlock()
	for _, keys := range d.file.data { // order does not matter
		for key, value := range keys {
			size += int64(len(key) + len(value))
		}
	}
	return size, nil
}

func (d *memoryDB) Close() error {
	_ = d.locked(func() { d.file.open = nil }) // it may be closed already
	return nil
}

// memoryTx is a transaction. Update copies the table of a bucket, not its values, before the first
// change.
type memoryTx struct {
	data   buckets
	copied map[Bucket]bool // nil in a View, where changes panic
}

// bucket returns a bucket that the transaction may change.
func (t *memoryTx) bucket(b Bucket) map[string][]byte {
	if !t.copied[b] {
		keys := map[string][]byte{}
		maps.Copy(keys, t.data[b])
		t.copied[b], t.data[b] = true, keys
	}
	return t.data[b]
}

func (t *memoryTx) Get(b Bucket, key []byte) []byte { return t.data[b][string(key)] }

func (t *memoryTx) Each(b Bucket, from []byte, do func(key, value []byte) error) error {
	for _, key := range slices.Sorted(maps.Keys(t.data[b])) {
		if key < string(from) {
			continue
		}
		if err := do([]byte(key), t.data[b][key]); err != nil {
			return err
		}
	}
	return nil
}

func (t *memoryTx) Keys(b Bucket, from []byte, do func(key []byte) error) error {
	return t.Each(b, from, func(key, _ []byte) error { return do(key) })
}

func (t *memoryTx) Put(b Bucket, key, value []byte) error {
	t.bucket(b)[string(key)] = append([]byte{}, value...)
	return nil
}

func (t *memoryTx) Delete(b Bucket, key []byte) error {
	delete(t.bucket(b), string(key))
	return nil
}

func (t *memoryTx) Clear(b Bucket) error {
	clear(t.bucket(b))
	return nil
}

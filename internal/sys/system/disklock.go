package system

import "sync"

// DiskMutex is a lock that serves its waiters in order. The zero value is unlocked.
type DiskMutex struct {
	once sync.Once
	held chan struct{}
}

// Lock locks m.
func (m *DiskMutex) Lock() {
	m.once.Do(func() { m.held = make(chan struct{}, 1) })
	m.held <- struct{}{}
}

// Unlock unlocks m.
func (m *DiskMutex) Unlock() { <-m.held }

// DiskRWMutex is a lock for one writer or many readers. A waiting writer blocks new readers. The zero value is unlocked.
type DiskRWMutex struct {
	entry   DiskMutex // a writer holds it; a reader only passes it
	readers sync.WaitGroup
}

// Lock locks m for writing.
func (m *DiskRWMutex) Lock() {
	m.entry.Lock()
	m.readers.Wait()
}

// Unlock undoes Lock.
func (m *DiskRWMutex) Unlock() { m.entry.Unlock() }

// RLock locks m for reading.
func (m *DiskRWMutex) RLock() {
	m.entry.Lock()
	defer m.entry.Unlock()
	m.readers.Add(1)
}

// RUnlock undoes RLock.
func (m *DiskRWMutex) RUnlock() { m.readers.Done() }

package disklock

import "sync"

// Mutex is a lock that serves its waiters in order. The zero value is unlocked.
type Mutex struct {
	once sync.Once
	held chan struct{}
}

// Lock locks m.
func (m *Mutex) Lock() {
	m.once.Do(func() { m.held = make(chan struct{}, 1) })
	m.held <- struct{}{}
}

// Unlock unlocks m.
func (m *Mutex) Unlock() { <-m.held }

// RWMutex is a lock for one writer or many readers. A waiting writer blocks new readers. The zero value is unlocked.
type RWMutex struct {
	entry   Mutex // a writer holds it; a reader only passes it
	readers sync.WaitGroup
}

// Lock locks m for writing.
func (m *RWMutex) Lock() {
	m.entry.Lock()
	m.readers.Wait()
}

// Unlock undoes Lock.
func (m *RWMutex) Unlock() { m.entry.Unlock() }

// RLock locks m for reading.
func (m *RWMutex) RLock() {
	m.entry.Lock()
	defer m.entry.Unlock()
	m.readers.Add(1)
}

// RUnlock undoes RLock.
func (m *RWMutex) RUnlock() { m.readers.Done() }

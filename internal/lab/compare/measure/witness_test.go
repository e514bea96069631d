package measure

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"paxos/vfs"
)

// fakeFile is a file whose Sync calls a function.
type fakeFile struct {
	vfs.File
	sync func() error
}

func (fakeFile) WriteAt(b []byte, _ int64) (int, error) { return len(b), nil }
func (f fakeFile) Sync() error                          { return f.sync() }

// stallAt returns a function that sleeps if it is called at the given time from now, and reports whether that time has passed.
func stallAt(at, length time.Duration) func() bool {
	begin := time.Now()
	return func() bool {
		if time.Since(begin) == at {
			time.Sleep(length)
		}
		return time.Since(begin) > at
	}
}

// witnessed returns the first four seconds of a witness that runs for five. It needs the fake clock of synctest.
func witnessed(t *testing.T, sync func() error, cpu func() (CPUTime, error)) ([]Delays, error) {
	stop, err := Witness{File: fakeFile{sync: sync}, CPUTime: cpu, Interval: time.Second, Intervals: 4}.Start()
	must(t, err)
	time.Sleep(5 * time.Second)
	return stop()
}

func noCPUTime() (CPUTime, error) { return CPUTime{}, nil }

func TestASlowSyncCountsInTheSecondsThatItOverlapsAndDoesNotDelayTheTimer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const slow = 700 * time.Millisecond
		stall := stallAt(1600*time.Millisecond, slow)
		got, err := witnessed(t, func() error { stall(); return nil }, noCPUTime)
		if want := []Delays{{}, {Sync: slow}, {Sync: slow}, {}}; err != nil || !slices.Equal(got, want) {
			t.Errorf("delays %v, error %v, want %v", got, err, want)
		}
	})
}

func TestAPauseCountsInTheSecondsThatItOverlapsAndItsWithheldTimeInTheFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pause = 700 * time.Millisecond
		stall := stallAt(1600*time.Millisecond, pause)
		got, err := witnessed(t, func() error { return nil }, func() (CPUTime, error) {
			if stall() {
				return CPUTime{Stolen: 10700 * time.Millisecond}, nil
			}
			return CPUTime{Stolen: 10 * time.Second}, nil
		})
		if want := []Delays{{}, {Late: pause, Withheld: pause}, {Late: pause}, {}}; err != nil || !slices.Equal(got, want) {
			t.Errorf("delays %v, error %v, want %v", got, err, want)
		}
	})
}

func TestAWitnessReportsAFailedSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		failed := errors.New("disk failed")
		passed := stallAt(time.Second, 0)
		_, err := witnessed(t, func() error {
			if passed() {
				return failed
			}
			return nil
		}, noCPUTime)
		if !errors.Is(err, failed) {
			t.Errorf("error %v", err)
		}
	})
}

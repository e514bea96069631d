package process

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestUsageIsReadFromProc(t *testing.T) {
	needsLinux(t, "/proc has the usage")
	s := newSet(t)
	p := begin(t, s, shell(t.TempDir(), obedient))
	await(t, s, p, "ready")
	u, err := p.Usage()
	if err != nil || u.PeakRSS < 200<<10 || u.RSSAnon < 4<<10 || u.RSSAnon > u.RSS || u.RSS > u.PeakRSS {
		t.Errorf("usage %+v, %v", u, err)
	}
	p.Kill()
	if _, err := p.Usage(); err == nil {
		t.Error("Usage succeeded for an ended process")
	}
}

func TestTheCPUTimeOfABusyProcessIsAtMostWhatTheKernelReportsAtItsEnd(t *testing.T) {
	needsLinux(t, "/proc has the usage")
	s := newSet(t)
	p := begin(t, s, shell(t.TempDir(), "while :; do :; done"))
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	var u Usage
	err := s.Wait(ctx, "100 ms of CPU time", func() (enough bool, err error) {
		u, err = p.Usage()
		return u.CPU >= 100*time.Millisecond, err
	})
	p.Kill()
	end := p.command.ProcessState
	if total := end.UserTime() + end.SystemTime(); err != nil || u.CPU > 2*total {
		t.Errorf("%v of CPU time, but %v at its end: %v", u.CPU, total, err)
	}
}

func TestDiskBytesAreThoseOfTheFiles(t *testing.T) {
	dir := t.TempDir()
	if n, err := DiskBytes(dir); err != nil || n != 0 {
		t.Fatalf("%d, %v for an empty folder", n, err)
	}
	if err := os.WriteFile(dir+"/log", make([]byte, 100<<10), 0o644); err != nil {
		t.Fatal(err)
	}
	if n, err := DiskBytes(dir); err != nil || n < 100<<10 || n > 200<<10 {
		t.Errorf("%d bytes, %v; want about 100 KiB", n, err)
	}
	if n, err := DiskBytes(dir + "/missing"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("%d, %v for a missing folder", n, err)
	}
}

// A running process renames its drafts and segments while their sizes are added up.
func TestDiskBytesOfAFolderInUse(t *testing.T) {
	dir := t.TempDir()
	const size = 64 << 10
	if err := os.WriteFile(filepath.Join(dir, "stays"), make([]byte, size), 0o600); err != nil {
		t.Fatal(err)
	}
	written := make(chan error, 1)
	go func() {
		var err error
		draft := filepath.Join(dir, "draft")
		for i := 0; i < 2000 && err == nil; i++ {
			err = errors.Join(os.WriteFile(draft, nil, 0o600), os.Remove(draft))
		}
		written <- err
	}()
	for len(written) == 0 && !t.Failed() {
		if n, err := DiskBytes(dir); err != nil || n < size {
			t.Errorf("%d bytes, %v", n, err)
		}
	}
	if err := <-written; err != nil {
		t.Error(err)
	}
}

package process

import (
	"context"
	"os"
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
}

package rtt

import (
	"testing"
	"time"
)

func TestTheSizeFollowsTheLinkButNotTheDisk(t *testing.T) {
	g := NewUplink(DefaultTimeout)
	for _, step := range []struct {
		why    string
		bytes  int // 0: silence
		millis time.Duration
		want   int
	}{
		{"a session was opened", 50, 1000, firstBytes},
		{"growth is limited", 30_000, 1001, 120_000},
		{"a small batch teaches nothing", 5000, 1100, 120_000},
		{"the link takes 400 kB/s", 100_000, 1250, 200_000},
		{"the link has slowed down", 200_000, 2000, 100_000},
		{"the disk has slowed down", 50, 3000, 100_000},
		{"the slow disk is known", 100_000, 3000, 400_000},
		{"silence", 0, 0, firstBytes},
		{"the link crawls", 30_000, 60_000, leastBytes},
		{"silence raises nothing", 0, 0, leastBytes},
		{"the maximum", 8 << 20, 1, mostBytes},
	} {
		if step.bytes == 0 {
			g.Silent()
		} else {
			g.Answered(step.bytes, step.millis*time.Millisecond)
		}
		if got := g.Bytes(); got != step.want {
			t.Errorf("%s: %d bytes, want %d", step.why, got, step.want)
		}
	}
}

func TestBatchesGrowAgainWhenADiskHasBecomeSlow(t *testing.T) {
	for _, value := range []int{100, 5000, ordinaryValue} {
		g := NewUplink(DefaultTimeout)
		g.Answered(50, time.Millisecond)
		for range 15 {
			g.Answered(max(g.Bytes()/value, 1)*value, 800*time.Millisecond)
		}
		if g.Bytes() != mostBytes {
			t.Errorf("values of %d bytes: batches have %d", value, g.Bytes())
		}
	}
}

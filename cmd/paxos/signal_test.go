package main

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestASecondSignalKillsOnlyHalfASecondAfterTheFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, signal := context.WithCancel(t.Context())
		var kills atomic.Bool
		releaseSignals(ctx, func() { kills.Store(true) })
		time.Sleep(time.Hour)
		signal()
		time.Sleep(499 * time.Millisecond)
		if kills.Load() {
			t.Error("a repetition kills the process")
		}
		time.Sleep(2 * time.Millisecond)
		if !kills.Load() {
			t.Error("a later signal does not kill the process")
		}
	})
}

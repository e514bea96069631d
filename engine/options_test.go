package engine

import (
	"errors"
	"math"
	"strings"
	"testing"
	"time"
)

func TestMissingTimesAreDerived(t *testing.T) {
	simulate(t, func(t *testing.T) {
		const ms = time.Millisecond
		for given, want := range map[Timing]Timing{
			{}:                       {Heartbeat: 50 * ms, ElectionMin: 500 * ms, ElectionMax: 800 * ms},
			{Heartbeat: 1000 * ms}:   {Heartbeat: 1000 * ms, ElectionMin: 10000 * ms, ElectionMax: 16000 * ms},
			{Heartbeat: 10 * ms}:     {Heartbeat: 10 * ms, ElectionMin: 500 * ms, ElectionMax: 800 * ms},
			{ElectionMax: 320 * ms}:  {Heartbeat: 40 * ms, ElectionMin: 200 * ms, ElectionMax: 320 * ms},
			{ElectionMax: 2000 * ms}: {Heartbeat: 50 * ms, ElectionMin: 500 * ms, ElectionMax: 2000 * ms},
			{Heartbeat: 400 * ms, ElectionMax: 600 * ms}: {Heartbeat: 400 * ms, ElectionMin: 500 * ms, ElectionMax: 600 * ms},
			{ElectionMin: 20 * ms}:                       {Heartbeat: 4 * ms, ElectionMin: 20 * ms, ElectionMax: 32 * ms},
			{ElectionMin: 1000 * ms}:                     {Heartbeat: 50 * ms, ElectionMin: 1000 * ms, ElectionMax: 1600 * ms},
		} {
			o := newNodes(t, 1)[0].options
			o.Timing, o.Mount = given, true
			e, err := Start(patient(t), o)
			must(t, err)
			if e.options.Timing != want {
				t.Errorf("%+v became %+v, want %+v", given, e.options.Timing, want)
			}
			must(t, e.Stop())
		}
	})
}

func TestBadOptionsAreReportedAsSuch(t *testing.T) {
	simulate(t, func(t *testing.T) {
		for _, timing := range []Timing{
			{Heartbeat: -1},
			{ElectionMin: time.Second, ElectionMax: time.Millisecond},
			{Heartbeat: time.Second, ElectionMin: time.Millisecond},
			{Heartbeat: time.Second, ElectionMax: time.Second},
			{Heartbeat: math.MaxInt64},
		} {
			_, err := Start(patient(t), Options{Dir: t.TempDir(), Self: "127.0.0.1:1", Mount: true, Init: true, Timing: timing})
			if !errors.Is(err, ErrNotMember) || !strings.HasPrefix(err.Error(), "invalid options: Options.Timing") {
				t.Errorf("%+v: %v", timing, err)
			}
		}
	})
}

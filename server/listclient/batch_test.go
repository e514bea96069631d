package listclient

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"paxos/internal/node/messages"
	"paxos/protocol"
	"paxos/server/value"
)

// queued returns an appender with n values of the given size in its queue.
func queued(t *testing.T, n, bytes int) *appender {
	t.Helper()
	a := open(t, []string{"127.0.0.1:1"}).appends
	a.c.uplink.Answered(4<<20, 0) // a fast link
	a.session, a.window, a.next = 1, protocol.SessionWindow, 1
	v := value.String(strings.Repeat("x", bytes-2))
	for range n {
		a.requeue(command{value: v, group: newGroup(1)}) // requeue reserves no space
	}
	return a
}

func TestABatchFillsValuesOfTheLog(t *testing.T) {
	for _, c := range []struct {
		queued, bytes, want int
		why                 string
	}{
		{1, 16 << 10, 1, "one value always goes"},
		{1024, 10, 1024, "all fit one value of the log"},
		{2000, 10, 1024, "the window is full"},
		{930, 65, 930, "one value is full to the brim"},
		{1024, 65, 930, "a tenth of a second value waits"},
		{1024, 80, 758, "a third of a second value waits"},
		{1024, 89, 1024, "half of a second value goes along"},
		{1024, 1000, 8 * 61, "no more than eight values"},
		{1024, 16 << 10, 8 * 3, "no more than eight values, of three long ones each"},
		{7, 16 << 10, 6, "a third of a third value waits"},
		{8, 16 << 10, 8, "two thirds of it go along"},
	} {
		a := queued(t, c.queued, c.bytes)
		var b batch
		a.fill(&b)
		if n := len(b.commands); n != c.want || a.queue.len() != c.queued-n || a.next != uint64(n+1) {
			t.Errorf("%d of %d values of %d bytes in the batch, want %d: %s", n, c.queued, c.bytes, c.want, c.why)
		}
	}
}

func TestTheServersPackAsMuchIntoAValueAsTheClientThinks(t *testing.T) {
	sizes, err := messages.SizesFor(protocol.MaxDatagram, protocol.MaxAcceptors)
	if err != nil || sizes.Submit != logValue {
		t.Errorf("%d bytes of commands in a value, want %d, %v", sizes.Submit, logValue, err)
	}
}

// It is better to collect small values for the next batch.
func TestOnlyAWholeBatchIsSentBesideAnother(t *testing.T) {
	for _, c := range []struct {
		queued, bytes int
		want          bool
	}{{1024, 1000, true}, {900, 1000, false}, {2000, 64, false}, {100, 16 << 10, true}, {0, 0, false}} {
		a := queued(t, c.queued, max(c.bytes, 2))
		if a.mayAdd() {
			t.Errorf("%d values of %d bytes: full without a batch in flight", c.queued, c.bytes)
		}
		if c.queued > 0 {
			var b batch
			a.fill(&b)
		}
		if a.mayAdd() != c.want {
			t.Errorf("%d of %d values of %d bytes wait beside a batch: sent %v, want %v", a.queue.len(), c.queued, c.bytes, !c.want, c.want)
		}
	}
}

func TestTheFirstLaneWaitsBesideABatchOfTheSecond(t *testing.T) {
	const bytes, full = 1000, 8 * 61
	for _, c := range []struct {
		why      string
		pipeline int
		event    func(a *appender, other *batch)
		want     int // values in its batch; 0: it has taken none
	}{
		{"nothing happens", 0, func(*appender, *batch) {}, 0},
		{"a pipeline was requested", 2, func(*appender, *batch) {}, 100},
		{"the other batch is answered", 0, func(a *appender, other *batch) { a.finish(other) }, 100},
		{"a full batch is queued", 0, func(a *appender, _ *batch) {
			a.enqueue(newGroup(full), slices.Repeat([]value.Value{a.queue.at(0).value}, full), 0, 0)
		}, full},
		{"the session ends", 0, func(a *appender, _ *batch) {
			a.mu.Lock()
			defer a.mu.Unlock()
			a.endSession()
			a.session = 2 // in place of a server that opens the next one
		}, 100},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := queued(t, full+100, bytes)
			a.c.cfg.Pipeline = c.pipeline
			a.space.TryAcquire(int64(a.c.cfg.QueueBytes)) // what enqueue expects to be reserved
			var other batch
			a.fill(&other)
			go a.awaitAddition() // the second lane must not take the signal away
			synctest.Wait()
			l := &lane{a: a}
			go l.next()
			synctest.Wait()
			c.event(a, &other)
			synctest.Wait()
			if got := len(l.batch.commands); got != c.want {
				t.Errorf("%s: a batch of %d values, want %d", c.why, got, c.want)
			}
			a.close()
		})
	}
}

package inspect

import (
	"testing"

	"paxos/list"
	"paxos/protocol"
)

func TestAFullTraceKeepsTheNewestCommandsWithItsPayload(t *testing.T) {
	trace := newTrace(func(e list.Entry) bool { return string(e.Payload) == "x" }, 8)
	for n := 1; n <= 100; n++ {
		word := "x"
		if n > 50 {
			word = "y"
		}
		trace.addValue(protocol.Instance(n), valueOf(runOf(1, protocol.Seq(n), word)))
	}
	spans := trace.applied(list.New(list.Options{}))
	if n := len(spans); n == 0 || n > trace.maxSpans || spans[n-1].instance != 50 {
		t.Errorf("%d spans, want at most %d that end at instance 50", n, trace.maxSpans)
	}
}

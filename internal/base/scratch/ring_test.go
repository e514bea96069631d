package scratch

import (
	"testing"

	"paxos/protocol"
)

func TestARingKeepsItsInstancesWhenItGrows(t *testing.T) {
	var r Ring[protocol.Instance]
	first := protocol.Instance(5)
	for last := first; last < 3000; last++ {
		r.Cover(first, last, 8)
		*r.At(last) = last
		for i := first; i <= last; i++ {
			if *r.At(i) != i {
				t.Fatalf("%d to %d: instance %d has %d", first, last, i, *r.At(i))
			}
		}
		if last%3 == 0 { // the window moves up, more slowly than it grows
			*r.At(first) = 0
			first++
		}
	}
	if len(r.Slots) != 2048 {
		t.Errorf("%d slots for %d instances", len(r.Slots), 3000-first)
	}
}

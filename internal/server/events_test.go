package server

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/core/large"
)

func TestAnEventIsEncodedOnceForAllWatchers(t *testing.T) {
	e := newFakeEngine()
	fill(t, e, 3)
	var r recentEvents
	first, _ := r.from(1, e.View())
	second, next := r.from(2, e.View())
	if string(first) != "id: 1\ndata: 1\n\nid: 2\ndata: 2\n\n" || next != 3 || &first[len(first)/2] != &second[0] {
		t.Errorf("%q and %q up to %d are not the same events", first, second, next)
	}
}

func TestRecentEventsAreThoseOfTheList(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		e := newFakeEngine()
		var r recentEvents
		var events []string // empty for a large value
		for range rapid.IntRange(1, 30).Draw(t, "steps") {
			value := strings.Repeat("7", rapid.SampledFrom([]int{1, 9000}).Draw(t, "size"))
			for range rapid.SampledFrom([]int{1, 3, 200}).Draw(t, "values") {
				_, _ = e.Append(t.Context(), [][]byte{[]byte(value)})
				events = append(events, fmt.Sprintf("id: %d\ndata: %s\n\n", len(events), value))
			}
			switch rapid.IntRange(0, 9).Draw(t, "then") {
			case 0:
				_, _ = e.Append(t.Context(), [][]byte{large.Reference(nil, []uint64{0})})
				events = append(events, "")
			case 1:
				_, _ = e.Trim(t.Context(), e.View().Values()-1)
			case 2:
				e.Checkpoint()
			}
			view := e.View()
			from := view.Values() - 1 - rapid.Uint64Range(0, min(view.Values()-1, 250)).Draw(t, "behind")
			for from < view.Values() {
				text, next := r.from(from, view)
				if string(text) != strings.Join(events[from:next], "") || next > from && (from < view.Front().First || events[from] == "") {
					t.Fatalf("values %d to before %d: %.40q", from, next, text)
				}
				if len(r.pieces) > recentPieces || len(text) > pieceBytes+9100 {
					t.Fatalf("%d pieces, one of %d bytes", len(r.pieces), len(text))
				}
				from = max(next, from+1)
			}
		}
	})
}

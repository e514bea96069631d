package torture

import (
	"errors"
	"strings"
	"testing"

	"paxos/internal/lab/history"
)

func TestAnswersOfAProgramAreTakenAsTheyAreMeant(t *testing.T) {
	const done, refused, notDone, unknown, forbidden = "done", "refused", "not done", "unknown", "forbidden"
	for _, c := range []struct {
		deed   keyOperationKind
		status int
		body   string
		want   string
		found  int64
	}{
		{readKey, 200, textOf(7), done, 7},
		{readKey, 200, textOf(1_000_000), done, 1_000_000},
		{readKey, 200, textOf(7)[1:], forbidden, 0},
		{readKey, 200, textOf(7)[:1023], forbidden, 0},
		{readKey, 200, textOf(7) + "7", forbidden, 0},
		{readKey, 404, "", done, 0},
		{readKey, 204, "", forbidden, 0},
		{readKey, 412, "", forbidden, 0},
		{readKey, 200, "", forbidden, 0},
		{readKey, 200, "x", forbidden, 0},
		{readKey, 200, "0.......", forbidden, 0},
		{writeKey, 204, "", done, 0},
		{writeKey, 200, "", forbidden, 0},
		{writeKey, 412, "", forbidden, 0},
		{writeKey, 404, "", forbidden, 0},
		{swapKey, 204, "", done, 0},
		{swapKey, 412, "", refused, 0},
		{deleteKey, 204, "", done, 0},
		{deleteKey, 404, "", forbidden, 0},
		{writeKey, 503, `{"error": "x", "outcome": "not_done"}`, notDone, 0},
		{writeKey, 503, `{"error": "x", "outcome": "unknown"}`, unknown, 0},
		{writeKey, 503, `{"error": "x", "outcome": "done"}`, forbidden, 0},
		{writeKey, 503, `oops`, forbidden, 0},
		{writeKey, 500, "", forbidden, 0},
	} {
		q := keyRequest{kind: c.deed}
		found, err := q.understand(c.status, c.body)
		got := done
		switch {
		case errors.Is(err, errInvalidAnswer):
			got = forbidden
		case errors.Is(err, errNotDone) && strings.Contains(short(err), history.Unmet):
			got = refused
		case errors.Is(err, errNotDone):
			got = notDone
		case err != nil:
			got = unknown
		}
		if got != c.want || found != c.found {
			t.Errorf("deed %d, %d %s: %s (%v), found %d; want %s, %d", c.deed, c.status, c.body, got, err, found, c.want, c.found)
		}
	}
}

func TestAKeyThatWasUsedForAWhileIsReplaced(t *testing.T) {
	var k keys
	r := seeded(1)
	most := make(map[int64]int)
	for range 10_000 {
		one := k.draw(r)
		if most[one.number]++; one.number%3 == 0 {
			one.unknown++
		}
	}
	for number, times := range most {
		if limit := map[bool]int{true: unknownOfKey, false: operationsOfKey}[number%3 == 0]; times > limit {
			t.Errorf("key %d was used %d times, want at most %d", number, times, limit)
		}
	}
	if used := k.used(); used != int64(len(most)) || used < 50 {
		t.Errorf("%d keys, of which %d were used", used, len(most))
	}
}

func TestAQuestionCompletesItselfFromWhatIsKnown(t *testing.T) {
	w := new(keyWorkload)
	k := &key{number: 9}
	ask := func(d keyOperationKind) *keyRequest {
		q := &keyRequest{kind: d}
		w.complete(q, k)
		return q
	}
	if q := ask(swapKey); q.kind != readKey {
		t.Errorf("compare-and-set without a known value: %+v", q)
	}
	k.last = 5
	if q := ask(swapKey); q.kind != swapKey || q.old != 5 || q.value != 1 || q.key != 9 {
		t.Errorf("%+v", q)
	}
	for i := range deletionsOfKey + 1 {
		if q := ask(deleteKey); (q.kind == deleteKey) != (i < deletionsOfKey) {
			t.Errorf("deletion %d: %+v", i, q)
		}
	}
}

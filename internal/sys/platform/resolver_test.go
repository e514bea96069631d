package platform

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyTheLatestAnswerServesAnotherAttemptAndOnlyIfItWasLate(t *testing.T) {
	const slow = 5 * time.Second
	type attempt struct {
		takes  time.Duration // its lookup
		answer string        // empty: the name does not exist
		want   string        // empty: an error
		pause  time.Duration // after its lookup; negative: the next one overlaps it
	}
	for name, attempts := range map[string][]attempt{
		"the name changes":   {{takes: slow, answer: "a"}, {takes: slow, answer: "b", want: "a"}, {takes: slow, want: "b"}},
		"the name is gone":   {{takes: slow, answer: "a"}, {takes: slow, want: "a"}, {takes: slow}},
		"the answer expires": {{takes: slow, answer: "a", pause: keepLate}, {takes: slow}},
		"overtaken":          {{takes: slow, answer: "a", pause: -slow}, {answer: "b", want: "b", pause: slow}, {takes: slow}},
		"quick again":        {{takes: slow, answer: "a"}, {answer: "b", want: "b"}, {takes: slow}},
	} {
		synctest.Test(t, func(t *testing.T) {
			next := make(chan attempt, 1)
			r := NewResolver(t.Context(), func(ctx context.Context, _ string) ([]string, error) {
				a := <-next
				time.Sleep(a.takes)
				if a.answer == "" || ctx.Err() != nil {
					return nil, errors.New("no such host")
				}
				return []string{a.answer}, nil
			})
			for i, a := range attempts {
				next <- a
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				got, err := r.Lookup(ctx, "n1.test")
				cancel()
				if strings.Join(got, " ") != a.want || (err != nil) != (a.want == "") {
					t.Errorf("%s, attempt %d: %v, %v; want %q", name, i, got, err, a.want)
				}
				time.Sleep(a.takes + a.pause)
			}
		})
	}
}

func TestAnAddressNeedsNoLookup(t *testing.T) {
	for _, host := range []string{"", "127.0.0.1", "::1"} {
		if got, err := NewResolver(t.Context(), nil).Lookup(t.Context(), host); err != nil || len(got) != 1 || got[0] != host {
			t.Errorf("%q: %v, %v", host, got, err)
		}
	}
}

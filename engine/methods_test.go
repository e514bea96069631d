package engine

import (
	"errors"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
)

// Machines whose optional methods are nearly right.
type (
	onlyApplied     struct{ unreadable }
	wrongApplyAt    struct{ onlyApplied }
	pointerApplyAt  struct{ onlyApplied }
	wrongApplyBatch struct{ onlyApplied }
	onlyApplyAt     struct{ unreadable }
	wrongApplied    struct{ onlyApplyAt }
	wrongPrepare    struct{ unreadable }
	pointerChecksum struct{ unreadable }
	countingBatcher struct {
		unreadable
		count int
	}
	askedBatcher struct{ countingBatcher }
)

func (onlyApplied) Applied() uint64                      { return 1 }
func (wrongApplyAt) ApplyAt(uint64, []byte) error        { return nil }
func (*pointerApplyAt) ApplyAt(uint64, []byte) any       { return nil }
func (wrongApplyBatch) ApplyBatch([]*Entry)              {}
func (onlyApplyAt) ApplyAt(uint64, []byte) any           { return nil }
func (wrongApplied) Applied() (uint64, error)            { return 0, nil }
func (wrongPrepare) PrepareSnapshot() (*slowView, error) { return nil, nil }
func (*pointerChecksum) ReplicaChecksum() uint64         { return 1 }
func (countingBatcher) ApplyBatch([]Entry)               {}
func (b countingBatcher) Applied() int                   { return b.count }
func (askedBatcher) Applied(string) int                  { return 1 }

func TestAMachineThatIsNearlyDurableIsRefused(t *testing.T) {
	simulate(t, func(t *testing.T) {
		for _, m := range []Machine{wrongApplyAt{}, &wrongApplyAt{}, pointerApplyAt{}, wrongApplyBatch{}, wrongApplied{}, countingBatcher{count: 1}} {
			n := newNodes(t, 1)[0]
			n.options.Machine = m
			if err := n.startWithOptions(); !errors.Is(err, ErrMachine) {
				t.Errorf("%T: %v, want ErrMachine", m, err)
			}
		}
	})
}

func TestOtherIgnoredMethodsAreLogged(t *testing.T) {
	for m, want := range map[Machine]string{
		onlyApplied{}:      "Applied()",
		countingBatcher{}:  "Applied()",
		askedBatcher{}:     "Applied()",
		onlyApplyAt{}:      "ApplyAt(",
		wrongPrepare{}:     "PrepareSnapshot(",
		pointerChecksum{}:  "ReplicaChecksum(",
		&pointerChecksum{}: "",
		&pointerApplyAt{}:  "",
		slowView{}:         "",
	} {
		var log strings.Builder
		must(t, checkMethods(m, hclog.New(&hclog.LoggerOptions{Output: &log})))
		if got := log.String(); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%T: logged %q, want %q", m, got, want)
		}
	}
}

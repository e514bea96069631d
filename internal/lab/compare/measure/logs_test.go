package measure

import (
	"path/filepath"
	"strings"
	"testing"
)

var testRecords = [][]byte{[]byte("one"), []byte("two"), []byte("three")}

func measure(t *testing.T, s Log) error {
	_, err := s.Measure(t.Context(), filepath.Join(t.TempDir(), "log"), testRecords, 2)
	return err
}

func TestEverySystemReplaysWhatItCommitted(t *testing.T) {
	for _, s := range logSystems {
		if err := measure(t, s); err != nil {
			t.Errorf("%s: %v", s.Name, err)
		}
	}
}

func TestAWrongReplayFailsTheRun(t *testing.T) {
	for _, replayed := range []string{"", "one two", "one two three three", "one too three", "two one three"} {
		s := logSystems[0]
		s.replay = func(_ string, visit func([]byte)) error {
			for record := range strings.FieldsSeq(replayed) {
				visit([]byte(record))
			}
			return nil
		}
		if err := measure(t, s); err == nil || !strings.Contains(err.Error(), "committed 3 records") {
			t.Errorf("a replay of %q: %v", replayed, err)
		}
	}
}

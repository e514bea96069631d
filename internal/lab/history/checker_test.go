package history

import (
	"strings"
	"testing"
)

func TestOrderedFindsEachViolationAtItsLastEntry(t *testing.T) {
	invoke := Op{Type: Invoke, F: Append, Value: int64(7)}
	apply := Op{Type: Info, F: Apply, Process: Nemesis, Value: int64(7)}
	other := Op{Type: Info, F: Apply, Process: Nemesis}
	fail, unknown := Op{Type: Fail, F: Append, Value: int64(7)}, Op{Type: Info, F: Append, Value: int64(7)}
	at := func(index int64) Op { return Op{Type: OK, F: Append, Value: Appended{Value: 7, Index: index}} }
	read := func(process int) Op { return Op{Type: Invoke, F: Read, Process: process} }
	sees := func(process int, n int64) Op {
		return Op{Type: OK, F: Read, Process: process, Value: Length{Length: n}}
	}
	for want, ops := range map[string][]Op{
		"index 0, but never appended":   {apply},
		"answered, but never appended":  {at(0)},
		"twice, at the indexes 0 and 1": {invoke, unknown, apply, apply},
		"never will be":                 {invoke, fail, apply},
		"reported as not applied":       {invoke, apply, fail},
		"reported as applied":           {invoke, at(Unknown)},
		"index 0, but it is at 1":       {invoke, other, apply, at(0)},
		"a list of 1 was known":         {invoke, read(1), apply, at(0), sees(1, 0), read(2), sees(2, 0)},
		"a list of 2 was known":         {other, other, read(1), sees(1, 2), read(2), sees(2, 1)},
		"there are only 1":              {other, read(1), sees(1, 2)},
	} {
		c, last := new(Ordered), len(ops)-1
		if err := Check(c, ops[:last]); err != nil {
			t.Errorf("%s: before the last entry: %v", want, err)
		}
		if err := c.Add(ops[last]); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

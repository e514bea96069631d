package history

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
)

func TestEachWayToBreakABatchIsFound(t *testing.T) {
	for _, c := range []struct {
		list     List
		ifLength int64
		read     int64
		want     string
	}{
		{List{9, 1, 2, 8}, 1, 3, ""},
		{List{9, 1, 2}, Unknown, 1, ""},
		{List{9, 8}, 7, 1, ""},
		{List{9, 1}, Unknown, 0, "without its value 2"},
		{List{9, 2}, Unknown, 0, "without its value 1"},
		{List{1, 9, 2}, Unknown, 0, "its value 2 is at index 2"},
		{List{2, 1}, Unknown, 0, "its value 2 is at index 0"},
		{List{9, 1, 2}, Unknown, 2, "saw the list end within it"},
		{List{9, 1, 2}, 0, 0, "needs a length of 0, but was appended at length 1"},
	} {
		ops := []Op{
			{Type: Invoke, F: Append, Value: int64(1), Batch: &Batch{Values: []int64{1, 2}, IfLength: c.ifLength}},
			{Type: OK, F: Read, Value: Length{Length: c.read}},
			{Type: OK, F: Read, Value: c.list},
		}
		var file bytes.Buffer
		if err := WriteEDN(&file, ops); err != nil {
			t.Fatal(err)
		}
		read, err := ReadEDN(&file)
		if err != nil || !reflect.DeepEqual(read, ops) {
			t.Fatalf("read back as %+v, %v", read, err)
		}
		if err := Check(new(Batches), read); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v with the condition %d: %v, want %q", c.list, c.ifLength, err, c.want)
		}
	}
}

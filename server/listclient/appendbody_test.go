package listclient

import (
	"bytes"
	"encoding/json"
	"math"
	"reflect"
	"testing"

	"paxos/server/value"
)

func TestAnAppendAndItsAnswerAreAsEncodingJSONHasThem(t *testing.T) {
	values := []value.Value{{}, value.String("é \" \n"), value.Int(-7)}
	for _, body := range []appendBody{
		{Client: math.MaxUint64, Seq: 1, Values: values},
		{Values: values[:1], Atomic: true},
		{Values: values[:0], IfLength: new(uint64)},
	} {
		if want, _ := json.Marshal(body); !bytes.Equal(body.encode(), want) {
			t.Errorf("%s, want %s", body.encode(), want)
		}
	}
	want := appendAnswer{Indexes: []uint64{0, math.MaxUint64}, Instance: 9}
	text, _ := json.Marshal(want)
	got := appendAnswer{Indexes: []uint64{5}}
	if !got.parse(text) || !reflect.DeepEqual(got, want) || got.parse(text[:len(text)-1]) {
		t.Errorf("%+v from %s", got, text)
	}
}

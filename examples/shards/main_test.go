package main

import (
	"bytes"
	"errors"
	"maps"
	"strings"
	"testing"

	"paxos/internal/lab/local/servers"
)

func TestNoKeyIsLostWhileShardsMove(t *testing.T) {
	at, err := servers.FreeAddresses(4)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := run(&out, t.TempDir(), at, 4); err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	if got := strings.Count(out.String(), " moved "); got != 4 {
		t.Errorf("%d shards moved, want 4:\n%s", got, &out)
	}
}

func TestNeitherARepeatedWriteNorASnapshotChangesTheKeys(t *testing.T) {
	once, twice, restored := store{}, store{}, store{}
	for _, key := range []string{"", "sky", "caf\xe9"} {
		once.Apply([]byte(key))
		twice.Apply([]byte(key))
		twice.Apply([]byte(key))
	}
	var image bytes.Buffer
	if err := errors.Join(once.Snapshot(&image), restored.Restore(&image)); err != nil {
		t.Fatal(err)
	}
	if !maps.Equal(twice, once) || !maps.Equal(restored, once) {
		t.Errorf("written once: %v; twice: %v; restored: %v", once, twice, restored)
	}
}

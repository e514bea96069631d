package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"paxos/internal/folder/backup"
	"paxos/internal/lab/testbed"
	"paxos/internal/node"
)

// The list has chunks that have left memory, chunks that have not, and a tail.
func TestABackupHasAllThatTheListHas(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		f := newTestServer(t, nil, Options{Engine: e})
		fill(t, e, 3000)
		for range 2 {
			if _, err := e.Append(context.Background(), manyPayloads(1000)); err != nil {
				t.Fatal(err)
			}
		}
		for _, query := range []string{"", "?consistency=local"} {
			answer, err := f.client.Get("http://" + f.addr + "/v1/backup" + query)
			must(t, err)
			file, err := io.ReadAll(answer.Body)
			answer.Body.Close()
			if err != nil || answer.StatusCode != http.StatusOK {
				t.Fatalf("%s: %v", answer.Status, err)
			}
			h, err := backup.Verify(bytes.NewReader(file))
			if err != nil || h.Length != 5000 || h.Chunks != 4 {
				t.Errorf("%d bytes: %+v, %v", len(file), h, err)
			}
		}
	})
}

func TestABackupThatCannotBeMadeIsRefused(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		e.Before = func(_ context.Context, method string) error {
			if method == "Barrier" {
				return node.ErrStopped
			}
			return nil
		}
		f := newTestServer(t, nil, Options{Engine: e})
		for query, want := range map[string]int{"": 503, "?consistency=local": 200, "?consistency=strong": 400, "?from=3": 400} {
			if code, _, _ := f.call("GET", "/v1/backup"+query, ""); code != want {
				t.Errorf("%q: %d, want %d", query, code, want)
			}
		}
	})
}

// A client must not mistake a part of a backup for a complete one.
func TestABackupThatBreaksOffIsAborted(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		f := newTestServer(t, nil, Options{Engine: lostChunks{e}})
		for range 40 {
			if _, err := e.Append(context.Background(), manyPayloads(1000)); err != nil {
				t.Fatal(err)
			}
		}
		e.Checkpoint()
		answer, err := f.client.Get("http://" + f.addr + "/v1/backup")
		if err != nil {
			return // the connection was closed before the response header was sent
		}
		defer answer.Body.Close()
		if _, err := io.Copy(io.Discard, answer.Body); err == nil && answer.StatusCode == http.StatusOK {
			t.Error("an incomplete backup looks like a complete response")
		}
	})
}

func manyPayloads(n int) (all [][]byte) {
	for i := range n {
		all = append(all, fmt.Appendf(nil, `"%d %s"`, i, strings.Repeat("x", i%200)))
	}
	return all
}

// lostChunks is an engine that lacks a chunk.
type lostChunks struct{ *fakeEngine }

func (l lostChunks) Chunk(n uint64) ([]byte, error) {
	if n == 30 {
		return nil, errors.New("lost")
	}
	return l.fakeEngine.Chunk(n)
}

package engine

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/internal/folder/backup"
	"paxos/internal/lab/testbed"
	"paxos/server/listclient"
)

// pausing is a writer that calls do once, in the first write after the given number of bytes.
type pausing struct {
	bytes.Buffer
	after int
	do    func()
}

func (w *pausing) Write(b []byte) (int, error) {
	if w.Len() >= w.after && w.do != nil {
		w.do()
		w.do = nil
	}
	return w.Buffer.Write(b)
}

// An image stays on disk while a backup reads it, even after newer images replace it.
func TestABackupIsWholeThoughImagesReplaceEachOther(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := often(newNodes(t, 1))[0]
		n.start()
		overwrite(t, n, 2500)
		dropped(t, n, 1024)
		began := n.node.Images()
		w := &pausing{after: 64 << 10, do: func() {
			overwrite(t, n, 3000)
			dropped(t, n, began.Newest.Index+1024)
		}}
		must(t, n.Backup(patient(t), w))
		if w.do != nil {
			t.Fatalf("backup of %d bytes was written without a pause", w.Len())
		}
		h, err := backup.Verify(&w.Buffer)
		if err != nil || h.Length != 2500 || h.Image.Index < began.Newest.Index || h.Image.Index > 2500 {
			t.Errorf("backup header %+v, images before the backup %+v: %v", h, began, err)
		}
	})
}

func TestABackupThatIsNotWantedAnyMoreEnds(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := often(newNodes(t, 1))[0]
		n.start()
		overwrite(t, n, 1000)
		ctx, cancel := context.WithCancel(patient(t))
		w := &pausing{after: 1, do: cancel}
		if err := n.Backup(ctx, w); !errors.Is(err, context.Canceled) {
			t.Errorf("canceled backup: %v, want context.Canceled", err)
		}
		if _, err := backup.Verify(&w.Buffer); !errors.Is(err, backup.ErrCorrupt) {
			t.Errorf("incomplete backup: %v, want ErrCorrupt", err)
		}
		n.stop()
		if err := n.Backup(patient(t), io.Discard); !errors.Is(err, ErrStopped) {
			t.Errorf("after Stop: %v, want ErrStopped", err)
		}
	})
}

// The list servers' client, which paxos backup uses, also fetches backups from an engine.
func TestABackupIsFetchedAsFromAListServer(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		overwrite(t, nodes[0], 500)
		mux := http.NewServeMux()
		mux.Handle("GET "+BackupPath, nodes[1].BackupHandler())
		site := freeAddresses(t, 1)
		serve(t, site[0], &http.Server{Handler: mux})
		c, err := listclient.New(listclient.Config{Servers: site, Dial: testbed.NetworkOf(t).DialContext})
		must(t, err)
		defer c.Close()
		fetch := func(local bool) {
			t.Helper()
			var got bytes.Buffer
			must(t, c.Backup(patient(t), "", local, &got))
			if h, err := backup.Verify(&got); err != nil || h.Length != 500 || h.Cluster != nodes[1].Status().Cluster {
				t.Errorf("got %+v: %v", h, err)
			}
		}
		fetch(false)
		nodes[0].stop()
		nodes[2].stop()
		fetch(true) // a local backup needs no majority
		ctx, cancel := context.WithTimeout(patient(t), 50*time.Millisecond)
		defer cancel()
		if err := nodes[1].Backup(ctx, io.Discard); !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, ErrUnknown) {
			t.Errorf("without a majority: %v, want DeadlineExceeded", err)
		}
	})
}

// After a crash, the newest image can be ahead of the list recovered from the log until a
// majority is available again. That is when a backup of the local state is needed most.
func TestWithoutAMajorityABackupHasAnImageThatIsAheadOfTheList(t *testing.T) {
	simulate(t, func(t *testing.T) {
		nodes := startCluster(t, 3)
		n := nodes[1]
		overwrite(t, n, 20)
		must(t, n.TakeImage(patient(t)))
		n.crash() // no time has passed, so the last decisions are not recorded yet
		nodes[0].stop()
		nodes[2].stop()
		n.start()
		image := n.node.Images().Newest.Index
		if length := n.node.View().Length(); image <= length {
			t.Fatalf("image covers %d entries, list has %d; want the image ahead", image, length)
		}
		answer := httptest.NewRecorder()
		n.BackupHandler().ServeHTTP(answer, httptest.NewRequestWithContext(patient(t), "GET", BackupPath+"?consistency=local", nil))
		if h, err := backup.Verify(answer.Body); err != nil || h.Image.Index < image {
			t.Errorf("backup response %d, header %+v: %v", answer.Code, h, err)
		}
	})
}

func TestABackupOverHTTPIsRefusedOrBrokenOffButNeverHalf(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newNodes(t, 1)[0]
		n.start()
		overwrite(t, n, 2000)
		handler := n.BackupHandler()
		for range maxBackups {
			n.backups <- struct{}{}
		}
		answer := httptest.NewRecorder()
		handler.ServeHTTP(answer, httptest.NewRequest("GET", BackupPath, nil))
		if answer.Code != http.StatusServiceUnavailable || !strings.Contains(answer.Body.String(), `"code":"busy"`) {
			t.Errorf("backup above the limit: %d %s", answer.Code, answer.Body)
		}
		<-n.backups
		ctx, cancel := context.WithCancel(patient(t))
		w := &broken{ResponseRecorder: httptest.NewRecorder(), then: cancel}
		var ended any
		func() {
			defer func() { ended = recover() }()
			handler.ServeHTTP(w, httptest.NewRequestWithContext(ctx, "GET", BackupPath, nil))
		}()
		if ended != http.ErrAbortHandler {
			t.Errorf("interrupted backup panicked with %v, want http.ErrAbortHandler", ended)
		}
		n.stop()
		answer = httptest.NewRecorder()
		handler.ServeHTTP(answer, httptest.NewRequest("GET", BackupPath, nil))
		if answer.Code != http.StatusServiceUnavailable || !strings.Contains(answer.Body.String(), `"code":"unavailable"`) {
			t.Errorf("after Stop: %d %s", answer.Code, answer.Body)
		}
	})
}

// broken is a response whose reader disconnects at the first byte.
type broken struct {
	*httptest.ResponseRecorder
	then func()
	once sync.Once
}

func (b *broken) Write(p []byte) (int, error) {
	b.once.Do(b.then)
	return b.ResponseRecorder.Write(p)
}

package storage

import (
	"errors"
	"slices"
	"testing"

	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/vfs"
)

func TestAReservedStoreIsMadeOnceWhereverThatIsInterrupted(t *testing.T) {
	for _, inDatabase := range []bool{false, true} {
		for _, end := range []func(*world){(*world).powerCut, (*world).kill} {
			for n, interrupted := 1, true; interrupted; n++ {
				w := newWorld(uint64(n))
				var announced protocol.StoreID
				found := func() error {
					o := w.options(true)
					o.RandomStore = nil
					switch id, err := Reserve(o); {
					case errors.Is(err, ErrForeign): // the store is complete
					case err != nil:
						return err
					case announced != 0 && id != announced:
						t.Fatalf("operation %d: reserved %s after %s", n, id, announced)
					default:
						announced = id
					}
					o.Bindings = []protocol.StoreBinding{{Acceptor: o.Want.ID, Store: announced}, {Acceptor: 9, Store: 90}}
					s, restored, err := Open(o)
					if err != nil {
						return err
					}
					if _, err := readReserved(Options{FS: o.FS, Dir: o.Dir, Want: s.Identity()}); err == nil || s.Identity().Store != announced || !slices.Equal(restored.Pins, o.Bindings) {
						t.Fatalf("operation %d: %s with %v, want %v; the reservation: %v", n, s.Identity(), restored.Pins, o.Bindings, err)
					}
					return s.Close(nil)
				}
				if inDatabase {
					w.armFaults(vfs.Fault{}, kv.Fault{Kinds: kv.OpChange | kv.OpSync, N: n, Err: errBoom})
				} else {
					w.loseLogAt(n)
				}
				if interrupted = found() != nil; !interrupted && n == 1 {
					t.Fatal("no operation has failed")
				}
				end(w)
				if err := found(); err != nil {
					t.Fatalf("operation %d: the next attempt: %v", n, err)
				}
			}
		}
	}
}

func TestOnlyTheReservedStoreGetsBindings(t *testing.T) {
	o := newWorld(1).options(true)
	o.Bindings = []protocol.StoreBinding{{Acceptor: o.Want.ID, Store: 1}}
	if _, _, err := Open(o); !errors.Is(err, ErrNotFormatted) {
		t.Errorf("without a reservation: %v", err)
	}
	o.RandomStore = func() protocol.StoreID { return 2 }
	if _, err := Reserve(o); err != nil {
		t.Fatal(err)
	}
	if _, _, err := Open(o); !errors.Is(err, ErrForeign) {
		t.Errorf("with another one: %v", err)
	}
}

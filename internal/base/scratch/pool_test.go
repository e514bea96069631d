package scratch

import (
	"runtime"
	"runtime/debug"
	"sync"
	"testing"
	"weak"
)

func TestBorrowersThatTakeTurnsShareOneBufferOnManyProcessors(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(32))
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	var turn sync.Mutex
	var borrowers sync.WaitGroup
	seen := make(map[*Buffer]bool)
	for range 256 {
		borrowers.Go(func() {
			for range 100 {
				turn.Lock()
				b := Borrow()
				seen[b] = true
				b.Return()
				turn.Unlock()
				runtime.Gosched()
			}
		})
	}
	borrowers.Wait()
	if len(seen) != 1 {
		t.Errorf("%d buffers", len(seen))
	}
}

func TestAPoolDropsOnlyItemsThatAreNotUsed(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	var p Pool[Buffer]
	unused, used := p.Get(), p.Get()
	if unused == used {
		t.Fatal("an item is lent twice")
	}
	p.Put(unused)
	p.Put(used)
	for range 3 {
		p.dropUnused()
		if p.Get() != used {
			t.Fatal("the item in use was dropped")
		}
		p.Put(used)
	}
	if len(p.free) != 1 {
		t.Errorf("%d items are kept, want 1", len(p.free))
	}
}

func TestCollectionsFreeTheItemsOfAnIdlePool(t *testing.T) {
	var p Pool[Buffer]
	item := p.Get()
	kept := weak.Make(item)
	p.Put(item)
	for collections := 0; kept.Value() != nil; collections++ {
		if collections == 1000 {
			t.Fatal("the item is still kept")
		}
		runtime.GC()
	}
	runtime.KeepAlive(&p)
}

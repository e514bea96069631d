package pages

import "testing"

func TestABitmapKeepsItsPagesWhenItOutgrowsItsMap(t *testing.T) {
	b := newBitmap(10 * fewShare)
	for i := range uint64(20) {
		if !b.set(100*i) || b.set(100*i) || !b.has(0) || b.has(100*i+1) || (b.words == nil) != (i < 10) {
			t.Fatalf("page %d: %d in the map, %d words", 100*i, len(b.few), len(b.words))
		}
	}
}

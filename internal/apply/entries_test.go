package apply

import "testing"

func BenchmarkApplyABlockOfCommands(b *testing.B) {
	const count = 1000
	block := row(count)
	r := newReader(func(uint64, []byte) any { return nil })
	for first := uint64(0); b.Loop(); first += count {
		if err := r.applyAll(b.Context(), first, block); err != nil {
			b.Fatal(err)
		}
	}
}

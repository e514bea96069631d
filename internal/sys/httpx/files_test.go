package httpx

import "testing"

func TestFewerFilesLeaveRoomForTheStore(t *testing.T) {
	for _, c := range []struct {
		wanted int
		files  uint64
		want   int
	}{
		{4096, 1 << 20, 4096}, {4096, 4096 + 144, 4096}, {4096, 1024, 1024 - 144}, {4096, 256, 112}, {50, 256, 50}, {4096, 64, 16}, {2, 64, 2}, {4096, 1<<64 - 1, 4096},
		{20000, 16383, 16383 - 144}, {20000, 16384, 16384 - 144 - 256}, // the second limit lets a store keep files open
	} {
		if got := within(c.wanted, c.files); got != c.want {
			t.Errorf("%d connections wanted, %d files: %d are allowed, want %d", c.wanted, c.files, got, c.want)
		}
	}
}

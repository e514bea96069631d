package connections

import "testing"

func TestFewerFilesLeaveRoomForTheStore(t *testing.T) {
	for _, c := range []struct {
		wanted int
		files  uint64
		want   int
	}{
		{4096, 1 << 20, 4096}, {4096, 4096 + 144, 4096}, {4096, 1024, 1024 - 144}, {4096, 256, 112}, {50, 256, 50}, {4096, 64, 16}, {2, 64, 2}, {4096, 1<<64 - 1, 4096},
	} {
		if got := within(c.wanted, c.files); got != c.want {
			t.Errorf("%d connections wanted, %d files: %d are allowed, want %d", c.wanted, c.files, got, c.want)
		}
	}
}

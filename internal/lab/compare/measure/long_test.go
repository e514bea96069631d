package measure

import (
	"math"
	"strings"
	"testing"
)

func TestTooLittleFreeSpaceIsAnErrorWithARemedy(t *testing.T) {
	if err := checkFree(t.TempDir(), 0); err != nil {
		t.Error(err)
	}
	if err := checkFree(t.TempDir(), math.MaxInt64); err == nil || !strings.Contains(err.Error(), "--duration") {
		t.Errorf("error %v", err)
	}
}

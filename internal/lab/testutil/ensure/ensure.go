package ensure

import (
	"testing"
	"time"
)

// patience limits how long a test waits. Only a failing test waits that long.
const patience = 3 * time.Minute

// NoError ends the test if err is not nil. It takes the tests of package rapid, too.
func NoError(t interface {
	Helper()
	Fatal(args ...any)
}, err error) {
	if err != nil {
		t.Helper()
		t.Fatal(err)
	}
}

// Soon waits until something holds. It ends the test if that takes minutes.
func Soon(t testing.TB, what string, holds func() bool) {
	for end := time.Now().Add(patience); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Helper()
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

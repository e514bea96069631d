package enginetest_test

import "testing"

// These Examples have no output, so go test would only compile them. They take their test from the variable t.

func TestExampleRun(test *testing.T) {
	t = test
	ExampleRun()
}

func TestExampleStart(test *testing.T) {
	t = test
	ExampleStart()
}

package server

import "testing"

func TestAcceptChoosesTheFormat(t *testing.T) {
	for accept, lines := range map[string]bool{
		"":                                       false,
		"*/*":                                    false,
		"application/json":                       false,
		"application/x-ndjson":                   true,
		"Application/X-NDJSON":                   true,
		"text/html, , x/y;;q=1":                  false,
		"application/x-ndjson-2":                 false,
		"application/x-ndjson, application/json": true,
		"application/x-ndjson, */*;q=0.1":        true,

		"application/x-ndjson;q=0":                                       false,
		"application/x-ndjson ; Q=0.000, */*":                            false,
		"application/x-ndjson;q=0.5, application/json":                   false,
		"application/x-ndjson;q=0.5, application/*":                      false,
		"application/json;q=0, application/x-ndjson;q=0.1, */*":          true,
		"application/json; q=0.2, application/x-ndjson; charset=x;q=0.3": true,
	} {
		if got := prefersNDJSON([]string{accept}); got != lines {
			t.Errorf("%q: lines %v", accept, got)
		}
	}
	if !prefersNDJSON([]string{"text/plain", "application/x-ndjson"}) {
		t.Error("the second of two Accept headers is not read")
	}
}

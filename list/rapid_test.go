package list

import "flag"

// Property tests use a fixed seed. To test more cases:
//
//	go test -rapid.seed=0 -rapid.checks=10000 -run Model
func init() {
	for name, value := range map[string]string{"rapid.seed": "1", "rapid.nofailfile": "true"} {
		if err := flag.Set(name, value); err != nil {
			panic(err)
		}
	}
}

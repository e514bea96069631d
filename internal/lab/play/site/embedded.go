//go:build playwasm

package site

import (
	"context"
	_ "embed"
)

// A release has the program in it; see .ci/release.
var (
	//go:embed paxos.wasm.gz
	wasm []byte
	//go:embed wasm_exec.js
	support []byte
)

func load(context.Context, func(string)) (program, error) { return program{wasm, support}, nil }

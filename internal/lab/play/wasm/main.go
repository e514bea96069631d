//go:build js && wasm

package main

import (
	"syscall/js"

	"paxos/internal/lab/play"
)

func main() {
	player := new(play.Player)
	functions := map[string]any{}
	for _, name := range play.Functions() {
		functions[name] = js.FuncOf(func(_ js.Value, args []js.Value) any {
			in := ""
			if len(args) > 0 {
				in = js.Global().Get("String").Invoke(args[0]).String()
			}
			return player.Call(name, in)
		})
	}
	js.Global().Set("paxos", functions)
	if ready := js.Global().Get("paxosReady"); ready.Type() == js.TypeFunction {
		ready.Invoke()
	}
	select {}
}

package engine

import (
	"fmt"
	"reflect"

	"github.com/hashicorp/go-hclog"
)

// checkMethods looks for methods that have the name of an optional one, but that the engine cannot call. It
// returns an error if a stored state would then get its commands again. Other such methods are
// only logged: the state is right without them, and the program may have its own use for the name.
func checkMethods(m Machine, log hclog.Logger) error {
	if m == nil {
		return nil
	}
	all := withPointerMethods(m)
	// The names are constants at each call. Otherwise the linker keeps all methods of the program.
	applied := all.MethodByName("Applied")
	applyAt := all.MethodByName("ApplyAt")
	applyBatch := all.MethodByName("ApplyBatch")
	resolved := resolve(m)
	_, isDurable := m.(Durable)

	ignoresApplied := applied.IsValid() && resolved.Applied == nil
	// Without ApplyAt, Applied may be a counter of a machine in memory, which is 0 at the start.
	if ignoresApplied && (applyAt.IsValid() || applyBatch.IsValid() && returnsPosition(applied)) {
		return fmt.Errorf("%w: %T has the method Applied, but is not durable, so each start would apply its commands again: "+
			"want Applied() uint64, and ApplyAt(uint64, []byte) any or ApplyBatch([]engine.Entry); pass a pointer if their receiver is one", ErrMachine, m)
	}
	for _, optional := range []struct {
		method reflect.Value
		used   bool
		want   string
	}{
		{applied, resolved.Applied != nil, "Applied() uint64, with ApplyAt or ApplyBatch"},
		{applyAt, isDurable, "ApplyAt(uint64, []byte) any, with Applied"},
		{applyBatch, resolved.Batch != nil, "ApplyBatch([]engine.Entry)"},
		{all.MethodByName("PrepareSnapshot"), resolved.Prepare != nil, "PrepareSnapshot() (engine.Snapshot, error)"},
		{all.MethodByName("ReplicaChecksum"), resolved.Checksum != nil, "ReplicaChecksum() uint64"},
	} {
		if optional.method.IsValid() && !optional.used {
			log.Warn("ignored a method of the state machine; check its type, and pass a pointer if its receiver is one",
				"machine", fmt.Sprintf("%T", m), "want", optional.want, "found", optional.method.Type().String())
		}
	}
	return nil
}

// withPointerMethods returns m if it is a pointer, and otherwise a pointer to a copy.
func withPointerMethods(m Machine) reflect.Value {
	v := reflect.ValueOf(m)
	if v.Kind() == reflect.Pointer {
		return v
	}
	pointer := reflect.New(v.Type())
	pointer.Elem().Set(v)
	return pointer
}

// returnsPosition reports whether a method has no parameters, and its first result is an integer other than 0.
func returnsPosition(method reflect.Value) bool {
	t := method.Type()
	if t.NumIn() > 0 || t.NumOut() == 0 {
		return false
	}
	result := reflect.Zero(t.Out(0))
	return (result.CanInt() || result.CanUint()) && !method.Call(nil)[0].IsZero()
}

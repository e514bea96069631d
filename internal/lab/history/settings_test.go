package history

import "testing"

func TestSettingsMustBeLinearizable(t *testing.T) {
	set := func(t Type, process int, v any) Op {
		return Op{Type: t, F: Set, Process: process, Value: Setting{"s", v}}
	}
	to := func(v any) Op { return Op{Type: Info, F: Change, Process: Nemesis, Value: Setting{"s", v}} }
	get := Op{Type: Invoke, F: Get, Process: 9}
	got := func(v any) Op { return Op{Type: OK, F: Get, Process: 9, Value: []Setting{{"s", v}}} }
	a, b, again := set(Invoke, 1, "a"), set(Invoke, 2, "b"), set(Invoke, 3, "a")
	for name, c := range map[string]struct {
		valid bool
		ops   []Op
	}{
		"overwritten before the answer":  {true, []Op{a, b, to("a"), to("b"), set(OK, 1, "a")}},
		"fulfilled already":              {true, []Op{a, to("a"), again, set(OK, 3, "a")}},
		"late after an unknown outcome":  {true, []Op{a, set(Info, 1, "a"), again, to("a"), set(OK, 3, "a"), to("a")}},
		"one of two equal ones fails":    {true, []Op{a, again, to("a"), set(Fail, 1, "a")}},
		"a concurrent read":              {true, []Op{get, a, to("a"), got(nil)}},
		"a read between two rises":       {true, []Op{to(Rising(2)), get, to(Rising(9)), got(Rising(5))}},
		"success without an effect":      {false, []Op{a, set(OK, 1, "a")}},
		"success with an outdated value": {false, []Op{a, b, to("a"), to("b"), again, set(OK, 3, "a")}},
		"applied twice":                  {false, []Op{a, b, to("a"), to("b"), to("a")}},
		"applied after its success":      {false, []Op{a, to("a"), again, set(OK, 3, "a"), to("a")}},
		"applied, then refused":          {false, []Op{a, to("a"), set(Fail, 1, "a")}},
		"refused, then applied":          {false, []Op{a, set(Fail, 1, "a"), to("a")}},
		"a stale read":                   {false, []Op{a, to("a"), get, got(nil)}},
		"a stale read of a rising value": {false, []Op{to(Rising(2)), get, got(Rising(1))}},
		"a rise that is too small":       {false, []Op{set(Invoke, 1, Rising(3)), to(Rising(2)), set(OK, 1, Rising(3))}},
	} {
		if err := Check(new(Settings), c.ops); (err == nil) != c.valid {
			t.Errorf("%s: %v", name, err)
		}
	}
}

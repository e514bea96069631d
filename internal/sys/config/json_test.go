package config

import (
	"strings"
	"testing"
)

const courseJSON = `{"n": "5",
 "clients": {"ip": "239.0.0.1", "port": 5000}, "proposers": {"ip": "239.0.0.1", "port": 6000},
 "acceptors": {"ip": "239.0.0.1", "port": 7000}, "learners": {"ip": "239.0.0.1", "port": "8000"}}
`

func TestTheJSONOfTheCourseIsRead(t *testing.T) {
	want := usual()
	want.Acceptors = 5
	for _, text := range []string{courseJSON, strings.ReplaceAll(courseJSON, `"ip"`, `"IP"`), "\xef\xbb\xbf\r\n" + strings.ReplaceAll(courseJSON, "\n", "\r\n"), strings.Replace(courseJSON, `"5"`, `5, "ttl": 1`, 1)} {
		if got := parse(t, text); got != want {
			t.Errorf("%q gives %+v", text, got)
		}
	}
}

func TestAnErrorInJSONHasItsLineAndKey(t *testing.T) {
	for _, c := range []struct{ old, new, want string }{
		{`"5"`, `"0"`, `c.json:1: key "acceptor_count": bad value "0"`},
		{`"5"`, `null`, `c.json:1: key "acceptor_count": bad value "null"`},
		{`7000`, `70000`, `c.json:3: key "acceptors": bad value`},
		{`"port": 6000`, `"prot": 6000`, `c.json:2: key "proposers": expected the fields "ip" and "port"`},
		{`"port": 6000`, `"port": 6000, "port": 6001`, `c.json:2: key "proposers": expected the fields "ip" and "port" once each`},
		{`"port": 6000`, `"port": 6000, "Port": 6001`, `c.json:2: key "proposers": expected the fields "ip" and "port" once each`},
		{`"learners"`, `"learner"`, `c.json:3: unknown key "learner"`},
		{`"learners"`, `"clients"`, `c.json:3: key "clients" is already set in line 2`},
		{`5000},`, `5000}`, `c.json:2: invalid character`},
		{"}}\n", "}\n", `c.json:3: unexpected end`},
		{courseJSON, `{}`, `without key "clients"`},
	} {
		_, err := Parse("c.json", strings.NewReader(strings.Replace(courseJSON, c.old, c.new, 1)))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("with %s: %v, want %s", c.new, err, c.want)
		}
	}
}

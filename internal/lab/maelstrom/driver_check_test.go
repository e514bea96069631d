package maelstrom

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/history"
)

// fake returns a function that starts nodes that answer init, and answer
// anything else with the lines that speak returns.
func fake(speak func(name string, m message) []string) func(string) (*testNode, error) {
	return func(name string) (*testNode, error) {
		in, toIn := io.Pipe()
		fromOut, out := io.Pipe()
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			for lines := bufio.NewScanner(in); lines.Scan(); {
				var m message
				_ = json.Unmarshal(lines.Bytes(), &m)
				all := speak(name, m)
				if strings.Contains(string(m.Body), `"init"`) {
					all = []string{answerTo(name, m, `"type":"init_ok"`)}
				}
				for _, line := range all {
					fmt.Fprintln(out, line)
				}
			}
			out.Close()
		}()
		end := func() error { toIn.Close(); <-ended; return nil }
		return &testNode{in: toIn, out: fromOut, kill: func() { _ = end() }, wait: end}, nil
	}
}

// answerTo returns the line that answers m, with additional fields.
func answerTo(name string, m message, fields string) string {
	var body struct {
		MsgID int `json:"msg_id"`
	}
	_ = json.Unmarshal(m.Body, &body)
	return fmt.Sprintf(`{"src":%q,"dest":%q,"body":{"in_reply_to":%d,%s}}`, name, m.Src, body.MsgID, fields)
}

func startedFake(t *testing.T, nodes int, speak func(string, message) []string) *testCluster {
	t.Helper()
	c, err := newTestCluster(nodes, 1, fake(speak))
	must(t, err)
	t.Cleanup(c.killAll)
	return c
}

func TestOutcomesOfAnswers(t *testing.T) {
	var fields string
	c := startedFake(t, 1, func(name string, m message) []string { return []string{answerTo(name, m, fields)} })
	client := c.client()
	defer client.close()
	type outcome struct {
		is     history.Type
		reason string
	}
	unknown := outcome{history.Info, ""}
	for text, want := range map[string]outcome{
		`"type":"write_ok"`: {history.OK, ""}, `"type":"error","code":0`: unknown, `"type":"error","code":13`: unknown,
		`"type":"error","code":11`: {history.Fail, ""}, `"type":"error","code":20`: {history.Fail, history.FoundNothing}, `"type":"error","code":22,"text":"x"`: {history.Fail, history.FoundDifferent},
		`"type":"error","code":1000`: unknown, `"type":"write_ok","surprise":1`: unknown, `"type":7`: unknown,
	} {
		fields = text
		reply, err := client.call("n1", map[string]any{"type": "write"}, 2*time.Minute)
		if is, reason := reply.outcome(err); is != want.is || reason != want.reason {
			t.Errorf("%s: %v %q, want %v", text, is, reason, want)
		}
	}
}

func TestNoAnswerIsAnUnknownOutcome(t *testing.T) {
	c := startedFake(t, 1, func(string, message) []string { return nil })
	client := c.client()
	defer client.close()
	for range 2 {
		reply, err := client.call("n1", map[string]any{"type": "write"}, time.Millisecond)
		if is, _ := reply.outcome(err); is != history.Info || err != errNoAnswer {
			t.Error(reply, err)
		}
		c.kill("n1") // the second call is without the node
	}
}

func TestALineThatIsNoMessageIsReportedAtTheEnd(t *testing.T) {
	for _, line := range []string{`hello`, `{"src":"n2","dest":"c1","body":{}}`, `{"src":"n1","dest":"c1","body":7}`, `{"src":"n1","dest":"c1","body":{},"more":1}`} {
		c := startedFake(t, 1, func(string, message) []string { return []string{line} })
		client := c.client()
		_, _ = client.call("n1", map[string]any{"type": "x"}, 10*time.Millisecond)
		for end := time.Now().Add(2 * time.Minute); c.net.failure() == nil && time.Now().Before(end); {
			time.Sleep(time.Millisecond)
		}
		if err := c.stop(); err == nil {
			t.Errorf("%s: want an error", line)
		}
	}
}

// carried sends messages from n1 to n2 and from n2 to n1, and returns how many
// arrived at n2 and at n1.
func carried(n *driverNetwork, messages int) (there, back int) {
	one, two := n.join("n1"), n.join("n2")
	for range messages {
		n.send(testLink{"n1", "n2"}, nil)
		n.send(testLink{"n2", "n1"}, nil)
	}
	return len(two.lines), len(one.lines)
}

func TestFaultsBefallMessagesBetweenNodes(t *testing.T) {
	n := newDriverNetwork(1)
	if there, back := carried(n, 1000); there != 1000 || back != 1000 {
		t.Errorf("without faults, %d and %d of 1000 arrived", there, back)
	}
	n.part([]string{"n1"}, []string{"n2"})
	if there, back := carried(n, 1000); there != 0 || back != 1000 {
		t.Errorf("cut in one direction, %d and %d of 1000 arrived", there, back)
	}
	n.heal()
	n.setFaults(testFaults{loss: 0.5})
	there, back := carried(n, 1000)
	if there < 400 || there > 600 || back < 400 || back > 600 {
		t.Errorf("with 50 %% loss, %d and %d of 1000 arrived", there, back)
	}
	if n.cuts != 1000 || n.lost != 2000-there-back || n.carried != 3000+there+back {
		t.Error(n)
	}
	n.setFaults(testFaults{loss: 1})
	client := n.join("c1")
	n.send(testLink{"n1", "c1"}, nil)
	if len(client.lines) != 1 {
		t.Error("a client's message was lost")
	}
}

func TestDelayedMessagesArrive(t *testing.T) {
	n := newDriverNetwork(1)
	n.setFaults(testFaults{delay: 5 * time.Millisecond})
	two := n.join("n2")
	for i := range 100 {
		n.send(testLink{"n1", "n2"}, fmt.Append(nil, i))
	}
	inOrder := true
	for i := range 100 {
		select {
		case line := <-two.lines:
			inOrder = inOrder && string(line) == fmt.Sprint(i)
		case <-time.After(2 * time.Minute):
			t.Fatalf("only %d messages arrived", i)
		}
	}
	if inOrder {
		t.Error("no message overtook another")
	}
}

//go:build integration

package chromium

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
)

// object is a JSON object.
type object = map[string]any

// pipe is a connection to the browser. Each message is JSON and ends with a zero byte.
type pipe struct {
	out   io.Writer
	event func(session, method string, params json.RawMessage) // called by the reader

	mu      sync.Mutex
	next    int
	waiting map[int]chan answer
	ended   error // why no more answers come
}

type answer struct {
	Result json.RawMessage
	Error  *struct{ Message string }
}

// call sends a command to a page, or to the browser itself if session is empty, and stores
// the result in into unless it is nil.
func (p *pipe) call(session, method string, params, into any) error {
	got := make(chan answer, 1)
	if err := p.send(session, method, params, got); err != nil {
		return fmt.Errorf("%s: %w", method, err)
	}
	a, ok := <-got
	switch {
	case !ok:
		return fmt.Errorf("%s: the browser ended", method)
	case a.Error != nil:
		return fmt.Errorf("%s: %s", method, a.Error.Message)
	case into == nil:
		return nil
	}
	return json.Unmarshal(a.Result, into)
}

func (p *pipe) send(session, method string, params any, got chan answer) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended != nil {
		return p.ended
	}
	p.next++
	command := object{"id": p.next, "method": method}
	if session != "" {
		command["sessionId"] = session
	}
	if params != nil {
		command["params"] = params
	}
	text, err := json.Marshal(command)
	if err != nil {
		return err
	}
	p.waiting[p.next] = got
	_, err = p.out.Write(append(text, 0))
	return err
}

// read handles the browser's messages until it ends.
func (p *pipe) read(in io.Reader) {
	r := bufio.NewReaderSize(in, 1<<20)
	for {
		text, err := r.ReadBytes(0)
		if err != nil {
			p.end(err)
			return
		}
		var m struct {
			answer
			ID        int
			SessionID string
			Method    string
			Params    json.RawMessage
		}
		if err := json.Unmarshal(text[:len(text)-1], &m); err != nil {
			p.end(err)
			return
		}
		if m.ID == 0 {
			p.event(m.SessionID, m.Method, m.Params)
			continue
		}
		p.mu.Lock()
		got := p.waiting[m.ID]
		delete(p.waiting, m.ID)
		p.mu.Unlock()
		got <- m.answer
	}
}

func (p *pipe) end(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ended = errors.Join(errors.New("the browser ended"), err)
	for _, got := range p.waiting {
		close(got)
	}
	clear(p.waiting)
}

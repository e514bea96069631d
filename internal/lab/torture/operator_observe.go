package torture

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"paxos/internal/sys/terminal"
	"paxos/protocol"
	"paxos/server/listclient"
	"paxos/storage"
)

// askPatience is the time limit of the operator's requests: longer than an election.
const askPatience = 1500 * time.Millisecond

// ask sends a request to a machine, and decodes the JSON of a successful answer, unless into is nil.
func (o *operator) ask(ctx context.Context, m *machine, method, path, body string, into any) error {
	ctx, cancel := context.WithTimeout(ctx, askPatience)
	defer cancel()
	answer, err := send(ctx, o.http, method, "http://"+m.address+path, body)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	switch {
	case answer.StatusCode >= http.StatusMultipleChoices:
		return fmt.Errorf("%s %s at %s: %s: %.300s", method, path, m.name, answer.Status, text)
	case err != nil || into == nil:
		return err
	}
	return json.Unmarshal(text, into)
}

func (o *operator) get(ctx context.Context, m *machine, path string, into any) error {
	return o.ask(ctx, m, http.MethodGet, path, "", into)
}

// refresh sets o.view with a linearizable read at any machine. It fails unless a majority works, and has completed all changes.
func (o *operator) refresh(ctx context.Context) error {
	type answer struct {
		view listclient.Membership
		err  error
	}
	machines := o.machines()
	answers := make(chan answer, len(machines))
	for _, m := range machines {
		go func() {
			var a answer
			if a.err = o.get(ctx, m, "/v1/members", &a.view); a.view.Changing {
				a.err = errors.New("a change of the members is in progress")
			}
			answers <- a
		}()
	}
	var errs []error
	for range machines {
		a := <-answers
		if a.err == nil {
			return o.setView(a.view)
		}
		errs = append(errs, a.err)
	}
	return errors.Join(errs...)
}

func (o *operator) setView(view listclient.Membership) error {
	for _, x := range o.view.Members {
		if _, ok := memberAt(view, x.Address); !ok && !o.mayLeave[x.Address] {
			return fmt.Errorf("%w: no command has named member %d at %s, but the members are %v", errLostMember, x.ID, x.Address, view.Members)
		}
	}
	o.view = view
	return nil
}

func memberAt(view listclient.Membership, address string) (listclient.Member, bool) {
	for _, x := range view.Members {
		if x.Address == address {
			return x, true
		}
	}
	return listclient.Member{}, false
}

func (o *operator) isMember(id protocol.NodeID) bool {
	return slices.ContainsFunc(o.view.Members, func(x listclient.Member) bool { return x.ID == id })
}

// storeID returns the member whose store a machine has, or 0.
func (o *operator) storeID(m *machine) protocol.NodeID {
	identity, err := storage.ReadIdentity(o.store(m))
	if err != nil {
		return 0
	}
	return identity.ID
}

// holds reports whether a machine has the store of the member at its address, according to o.view.
func (o *operator) holds(m *machine) bool {
	x, ok := memberAt(o.view, m.address)
	return ok && !m.lost && x.ID == o.storeID(m)
}

// listAt reads the whole list at a machine: for a program, its ledger.
func (o *operator) listAt(ctx context.Context, m *machine) ([]int64, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	answer, err := send(ctx, o.http, http.MethodGet, "http://"+m.address+"/v1/list?format=ndjson", "")
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("read the list at %s: %s", m.name, answer.Status)
	}
	if err := o.front.check(answer, 0); err != nil {
		return nil, fmt.Errorf("%w at %s: %w", errLostValue, m.name, err)
	}
	values, err := readLines(answer)
	return o.front.complete(answer, values), err
}

// observe reads the list at a member. It must continue all lists that were read before.
func (o *operator) observe(ctx context.Context, m *machine) error {
	list, err := o.listAt(ctx, m)
	if err != nil {
		return err
	}
	if err := continues(list, o.list); err != nil {
		return fmt.Errorf("at %s: %w", m.name, err)
	}
	o.list = list
	return nil
}

// glance is observe at the first member that answers soon, if any does.
func (o *operator) glance(ctx context.Context) error {
	for _, m := range o.machines() {
		soon, cancel := context.WithTimeout(ctx, askPatience/3)
		err := o.observe(soon, m)
		cancel()
		if err == nil || violation(err) != nil {
			return err
		}
	}
	return nil
}

// agrees returns an error if two lists differ at an index that both have.
func agrees(list, known []int64) error {
	for i := range min(len(list), len(known)) {
		if list[i] != known[i] {
			return fmt.Errorf("%w: index %d has %d, and had %d", errSplit, i, list[i], known[i])
		}
	}
	return nil
}

// continues returns an error unless list begins with all of known.
func continues(list, known []int64) error {
	if err := agrees(list, known); err != nil || len(list) >= len(known) {
		return err
	}
	return fmt.Errorf("%w: the list has %s, and had %d", errLostValue, terminal.Count(len(list), "value", "values"), len(known))
}

// checkNotDismissed returns an error if the machine of a member reports that the member was removed.
func (o *operator) checkNotDismissed(ctx context.Context, m *machine) error {
	var s listclient.Status
	if o.get(ctx, m, "/v1/status", &s) == nil && s.Removed && o.holds(m) && !o.mayLeave[m.address] {
		return fmt.Errorf("%w: %s reports that it was removed, but no command has named it", errLostMember, m.name)
	}
	return nil
}

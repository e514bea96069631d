package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"

	"paxos/storage"
)

// remedy is advice that the operator understands.
type remedy struct {
	name  string
	words *regexp.Regexp // with which the product gives it
	// apply returns errImpossible if the operator sees that the advice does not fit.
	apply func(l *lifecycle, ctx context.Context, r *rand.Rand, c condition, h *host) error
}

var errImpossible = errors.New("the remedy does not fit")

// errNothingLeft ends a sequence in which the operator has destroyed or taken away all stores.
var errNothingLeft = errors.New("no store is left")

// A command that refuses a folder may name the next step.
var (
	moveAside = regexp.MustCompile(`move this folder aside`)
	leaveOut  = regexp.MustCompile(`leave [a-z ]+ out`)
	oneOnly   = regexp.MustCompile(`those of one cluster only`)
	twoStores = regexp.MustCompile(`server \d+ has store \w+, by`)
	makeRoom  = regexp.MustCompile(`free space|larger volume`)
)

// remedies are in the order of their cost.
var remedies = []remedy{
	{name: "mount the disk", words: regexp.MustCompile(`folders? back|(right|own|original) folder|folder of that member|mount`), apply: (*lifecycle).mountOriginal},
	{name: "free space", words: makeRoom, apply: (*lifecycle).freeSpace},
	{name: "correct the cluster file", words: regexp.MustCompile(`cluster file`), apply: (*lifecycle).correctClusterFile},
	{name: "add it", words: regexp.MustCompile(`member add`), apply: (*lifecycle).addMember},
	{name: "rebuild in a new folder", words: moveAside, apply: (*lifecycle).rebuildAside},
	{name: "rebuild", words: regexp.MustCompile(`repair (rebuild|cut-tail)|rebuild (the store|its store|it\b)`), apply: (*lifecycle).rebuild},
	{name: "join again", words: regexp.MustCompile(`--join|member remove|empty (the )?folder`), apply: (*lifecycle).joinAgain},
	{name: "keep the second cluster", words: regexp.MustCompile(`belongs to another cluster.*Wiped stores`), apply: (*lifecycle).joinRival},
	{name: "new cluster", words: regexp.MustCompile(`new-cluster|Wiped stores`), apply: (*lifecycle).beginAnew},
}

// treat applies the cheapest remedy that the product names for a standstill, to all hosts that it fits.
func (l *lifecycle) treat(ctx context.Context, r *rand.Rand, c condition) error {
	if wrong := filter(l.deployed(), func(h *host) bool { return h.foreign }); len(wrong) > 0 {
		return l.remount(r, wrong[0]) // a lone server cannot know that it is not the one that was meant
	}
	file, err := l.clusterFile(addressesOf(l.deployed()))
	if err != nil {
		return err
	}
	status, err := l.run(ctx, r, nil, "status", file, "--timeout", "2")
	if err != nil {
		return err
	}
	overview := fmt.Sprintf("%s%v", status.stdout, status.err)
	l.log.Printf("standstill:\n%s", status.stdout)
	if rivals := filter(c.serving, func(s serving) bool { return !c.main.sameList(s) }); len(rivals) > 0 {
		if status.ok() {
			return fmt.Errorf("%w: paxos status accepts two lists", errFalseSuccess)
		}
		for _, s := range rivals { // only the operator knows which list is wanted
			err = errors.Join(err, l.setAside(s.host))
			l.deploy(s.host, addressesOf(l.deployed()), "--join")
		}
		return errors.Join(err, l.startAll(ctx, r))
	}
	patients := filter(l.deployed(), func(h *host) bool { return c.ailing[h] != nil })
	messages := make([]string, len(patients))
	for i, h := range patients {
		messages[i] = fmt.Sprintf("%s: %v\n%s", h.name, c.ailing[h], l.complaints(h))
	}
	var failure error
	for _, remedy := range remedies {
		applied := false
		for i, h := range patients {
			if !remedy.words.MatchString(messages[i]) && !remedy.words.MatchString(overview) {
				continue
			}
			switch err := remedy.apply(l, ctx, r, c, h); {
			case err == nil:
				l.log.Printf("applied to %s: %s", h.name, remedy.name)
				applied = true
			case violation(err) != nil:
				return err
			case !errors.Is(err, errImpossible):
				failure = fmt.Errorf("%w: %s, for %s: %w", errBadRemedy, remedy.name, h.name, err)
			}
			if applied && c.main.host == nil { // that may be all that a majority needs
				break
			}
		}
		if err := l.startAll(ctx, r); err != nil || applied {
			return err
		} else if failure != nil {
			return failure
		}
	}
	if c.main.host == nil && !slices.ContainsFunc(patients, func(h *host) bool { return h.sound }) {
		return errNothingLeft
	}
	return fmt.Errorf("%w:\n%s%s", errNoRemedy, strings.Join(messages, ""), overview)
}

// lastComplaints is how many warnings and errors the operator reads at the end of a log.
const lastComplaints = 4

func (l *lifecycle) complaints(h *host) string {
	text, _ := os.ReadFile(h.spec.Log) // a missing log names no remedy
	lines := filter(slices.Collect(strings.Lines(string(text))), func(line string) bool { return !strings.Contains(line, "[INFO]") })
	return strings.Join(lines[max(len(lines)-lastComplaints, 0):], "")
}

func (l *lifecycle) mountOriginal(_ context.Context, r *rand.Rand, c condition, h *host) error {
	if unmounted := filter(l.deployed(), func(h *host) bool { return h.original != "" }); c.main.host == nil && len(unmounted) > 0 {
		h = unmounted[0] // a server without a majority complains about the others
	}
	if h.original == "" {
		return errImpossible
	}
	return l.remount(r, h)
}

func (l *lifecycle) freeSpace(_ context.Context, _ *rand.Rand, _ condition, h *host) error {
	if !h.cramped && !h.lowOnSpace() {
		return errImpossible
	}
	h.enlarge()
	return nil
}

func (l *lifecycle) correctClusterFile(context.Context, *rand.Rand, condition, *host) (err error) {
	right := addressesOf(l.deployed())
	stale := filter(l.deployed(), func(h *host) bool { return !slices.Equal(h.listed, right) })
	if len(stale) == 0 {
		return errImpossible
	}
	for _, h := range stale {
		h.listed = right
		err = errors.Join(err, l.stop(h.machine))
	}
	return err
}

func (l *lifecycle) addMember(ctx context.Context, r *rand.Rand, c condition, h *host) error {
	if c.main.host == nil || c.main.hasMember(h) {
		return errImpossible
	}
	return l.command(ctx, r, c.cluster(), "member", "add", theCluster, h.address)
}

// mayReplace reports whether a majority works without a host.
func (c *condition) mayReplace(h *host) bool {
	return c.main.host != nil && !slices.Contains(c.cluster(), h)
}

func (l *lifecycle) rebuild(ctx context.Context, r *rand.Rand, c condition, h *host) error {
	if !c.mayReplace(h) {
		return errImpossible
	}
	err := errors.Join(l.stop(h.machine),
		l.command(ctx, r, c.cluster(), "repair", "rebuild", h.spec.Store, "--cluster", theCluster, "--node", h.address, "--yes"))
	if err != nil && makeRoom.MatchString(err.Error()) && h.lowOnSpace() {
		h.cure()
		return l.rebuild(ctx, r, c, h)
	}
	if err != nil && moveAside.MatchString(err.Error()) && l.storeID(h.machine) != 0 {
		return l.rebuildAside(ctx, r, c, h)
	}
	return err
}

func (l *lifecycle) rebuildAside(ctx context.Context, r *rand.Rand, c condition, h *host) error {
	if !c.mayReplace(h) {
		return errImpossible
	}
	return errors.Join(l.setAside(h), l.rebuild(ctx, r, c, h))
}

// joinRival gives up a store of the first cluster. Only a round that may have founded a second one explains that advice.
func (l *lifecycle) joinRival(ctx context.Context, r *rand.Rand, c condition, h *host) error {
	if !l.round.rival {
		return errImpossible
	}
	return l.rebuildAside(ctx, r, c, h)
}

func (l *lifecycle) joinAgain(ctx context.Context, r *rand.Rand, c condition, h *host) error {
	if !c.mayReplace(h) {
		return errImpossible
	}
	err := l.setAside(h)
	l.deploy(h, addressesOf(l.deployed()), "--join")
	if x, found := memberAt(c.main.view, h.address); found {
		err = errors.Join(err, l.command(ctx, r, c.cluster(), "member", "remove", theCluster, x.ID.String()))
	}
	return errors.Join(err, l.command(ctx, r, c.cluster(), "member", "add", theCluster, h.address))
}

// beginAnew makes a new cluster from the stores that are left, and adds the other hosts with empty folders.
func (l *lifecycle) beginAnew(ctx context.Context, r *rand.Rand, c condition, _ *host) (err error) {
	if c.main.host != nil {
		return errImpossible
	}
	hosts := l.deployed()
	for _, h := range hosts {
		err = errors.Join(err, l.stop(h.machine))
	}
	if err != nil {
		return err
	}
	survivors := filter(hosts, func(h *host) bool { return l.storeID(h.machine) != 0 })
	sound := filter(survivors, func(h *host) bool { return h.sound })
	if len(sound) == 0 {
		return errImpossible
	}
	first, err := l.unite(ctx, r, survivors)
	if err != nil && leaveOut.MatchString(err.Error()) {
		first, err = l.unite(ctx, r, sound)
	}
	if err != nil && l.round.explainsTwoHistories(err) {
		first, err = l.unite(ctx, r, slices.Concat(l.round.unhurt(), sound)[:1])
	}
	if err != nil {
		return err
	}
	l.name = ""
	for _, h := range hosts {
		h.original = ""
		h.enlarge()
		l.deploy(h, addressesOf(hosts), "--join")
	}
	if err := l.startNewCluster(ctx, first.machine); err != nil {
		return err
	}
	for _, h := range hosts {
		if h != first {
			err = errors.Join(err, l.setAside(h), l.command(ctx, r, []*host{first}, "member", "add", theCluster, h.address))
		}
	}
	return err
}

// explainsTwoHistories reports whether a snapshot explains why `paxos repair new-cluster` has found two histories
// in sound stores: it may have values or members that an earlier round discarded.
func (h *harm) explainsTwoHistories(refusal error) bool {
	return h.olderCopy && oneOnly.MatchString(refusal.Error()) || h.otherBranch && twoStores.MatchString(refusal.Error())
}

// unite runs `paxos repair new-cluster`, and returns the host that has the new store.
func (l *lifecycle) unite(ctx context.Context, r *rand.Rand, survivors []*host) (*host, error) {
	first := survivors[0]
	old, err := storage.ReadIdentity(first.spec.Store)
	command := []string{"repair", "new-cluster", "--node", first.address, "--yes", "--i-accept-data-loss"}
	for _, h := range survivors {
		command = append(command, h.spec.Store)
	}
	if err := errors.Join(err, l.must(ctx, r, command...)); err != nil {
		return l.uniteAsAdvised(ctx, r, survivors, err)
	}
	for _, h := range survivors[1:] { // the command chooses the folder
		if made, err := storage.ReadIdentity(h.spec.Store); err == nil && made.Cluster != old.Cluster {
			return first, l.tamper(func() error {
				return errors.Join(os.RemoveAll(first.spec.Store), os.Rename(h.spec.Store, first.spec.Store))
			})
		}
	}
	return first, nil
}

// uniteAsAdvised runs `paxos repair new-cluster` again if its refusal names an empty store or a full disk.
func (l *lifecycle) uniteAsAdvised(ctx context.Context, r *rand.Rand, survivors []*host, refusal error) (*host, error) {
	if violation(refusal) != nil {
		return nil, refusal
	}
	text := refusal.Error()
	for _, h := range survivors {
		switch {
		case strings.Contains(text, h.spec.Store+" has no values or votes"):
			return l.unite(ctx, r, filter(survivors, func(other *host) bool { return other != h }))
		case makeRoom.MatchString(text) && strings.Contains(text, h.spec.Store+"/") && h.lowOnSpace():
			h.cure()
			return l.unite(ctx, r, survivors)
		}
	}
	return nil, refusal
}

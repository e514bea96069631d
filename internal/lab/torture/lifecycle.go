package torture

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"paxos/internal/lab/local/process"
	"paxos/internal/sys/system"
	"paxos/server/listclient"
)

// Site has machines and a network in simulated time. Their folders are in the working folder, which must be empty.
type Site interface {
	process.Simulation
	// AddMachine adds a machine whose volume is the folder name. Its process has
	// that name too, listens at address, and dials the addresses that resolve returns.
	AddMachine(name, address string, resolve func(string) string) Volume
	// DialContext connects a client to a machine.
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
	// Partition cuts the links between some addresses and all others, and heals the rest. Clients are not affected.
	Partition(addresses ...string)
	// Afflict gives a machine a random ailment. A hang also ends with the machine's process.
	Afflict(name string, r *rand.Rand) Ailment
	// Freeze returns when all processes wait. They change no file until the caller waits, too.
	Freeze()
}

// Volume is the disk of a machine of a Site.
type Volume interface {
	Resize(bytes int64)
	// Occupy sets how many bytes other files take.
	Occupy(bytes int64)
}

// deployment is a way to run list servers.
type deployment struct {
	founding string   // the flag that founds a cluster
	standing []string // the flags of every start
}

var (
	manifest    = deployment{founding: "--init-all", standing: []string{"--init-all", "--auto-rebuild"}}
	deployments = []deployment{
		manifest, manifest, manifest,
		{founding: "--init-all", standing: []string{"--init-all"}},
		{founding: "--init", standing: []string{"--init", "--auto-rebuild"}},
		{founding: "--init", standing: []string{"--auto-rebuild"}},
		{founding: "--init", standing: []string{"--auto-rebuild"}},
		{founding: "--init"},
	}
)

// host is a machine of a Site.
type host struct {
	*machine
	volume    Volume
	ailment   Ailment // zero: none
	deployed  bool    // the operator wants it to be a member, and a service manager restarts its server
	cramped   bool    // its volume is small or nearly full
	sound     bool    // it has an undamaged store of the cluster, perhaps an older copy
	foreign   bool    // it has a volume of the twin
	snapshots []snapshot
	original  string // the folder with its store while its disk is not mounted
}

// lifecycle is the operator of one sequence. Unlike the nemesis, it loses any number of
// stores, and it makes the cluster whole only by doing what the product's messages advise.
type lifecycle struct {
	*operator
	deployment
	site    Site
	hosts   []*host  // of operator.machines
	staging []*host  // run a second cluster from the same cluster file
	swapped sync.Map // addresses that lead to other ones
	ledger  ledger
	round   harm
	era     string       // the founding id of the cluster when it was last whole
	stores  memberStores // at the same time
	// wentBack is set if an earlier round may have gone back in the history, so that a member's id may have been given out twice.
	wentBack bool
}

// harm records what has happened since the cluster was whole, and thus what the product still promises.
type harm struct {
	voters  []*host // of the whole cluster
	hurt    []*host // their stores were lost, damaged or exchanged
	acked   []int64
	outage  bool // a server was down, sick or cut off
	treated bool // the operator has tried a remedy
	// amnesia is set if a server may vote without its earlier votes, so that acked may be lost.
	amnesia bool
	// olderCopy is set if a store was put back to a snapshot of this cluster, so that an instance may be decided twice.
	olderCopy bool
	// otherBranch is set if that snapshot is from a history in which a member's id belonged to another store.
	otherBranch bool
	// rival is set if a second cluster may have begun in a way that no server can prevent.
	rival bool
}

// unhurt returns the voters that have kept their stores.
func (h *harm) unhurt() []*host {
	return filter(h.voters, func(v *host) bool { return !slices.Contains(h.hurt, v) })
}

// healthy returns those voters, or nil unless they are a majority.
func (h *harm) healthy() []*host {
	left := h.unhurt()
	lost := map[*host]bool{} // also newcomers, which may have had their votes
	for _, v := range h.hurt {
		lost[v] = true
	}
	if len(left) <= len(lost) {
		return nil
	}
	return left
}

// mayGoBack reports whether the cluster may continue from an older copy or a rival, because no majority has kept its history.
func (h *harm) mayGoBack() bool {
	return h.healthy() == nil && (h.olderCopy || h.rival)
}

const (
	siteHosts    = 5
	rounds       = 4 // after the founding
	maxIncidents = 3 // in a round
)

// Lifecycle plays one random sequence of events in the life of a cluster of list servers, and returns the first broken
// promise. The seed determines the operator's draws, but not the order of goroutines or the servers' random choices.
func Lifecycle(ctx context.Context, site Site, seed uint64, transcript io.Writer) error {
	r := rand.New(rand.NewPCG(seed, 0))
	l, err := newLifecycle(site, r, transcript)
	if err != nil {
		return err
	}
	defer l.http.CloseIdleConnections()
	defer l.own.Close()
	defer l.log.Print("end of the sequence")
	err = l.playFounding(ctx, r)
	for round := 0; round < rounds && err == nil; round++ {
		events := drawEvents(r, slices.Concat(mishaps, outages), 1+r.IntN(1+r.IntN(maxIncidents)))
		switch {
		case len(l.deployed()) < 3 && r.IntN(3) > 0:
			events = append([]event{growth}, events[1:]...)
		case r.IntN(3) == 0:
			events[0] = drawTask(r, projects)
		case r.IntN(3) == 0:
			events = append([]event{sickness, pick(r, growth, removal, drawTask(r, mishaps))}, events[1:]...)
		}
		if r.IntN(2) == 0 {
			events = append(events, haste)
		}
		err = l.play(ctx, fork(r), events)
	}
	if errors.Is(err, errNothingLeft) {
		return nil
	}
	return err
}

// playFounding plays the first round, beside a consumer.
func (l *lifecycle) playFounding(ctx context.Context, r *rand.Rand) error {
	c, err := startConsumer(ctx, l.site, addressesOf(l.hosts))
	if err != nil {
		return err
	}
	defer c.stop()
	events := append([]event{{name: "founding", do: (*lifecycle).foundCluster}}, drawEvents(r, outages, r.IntN(2))...)
	if err := l.play(ctx, fork(r), events); err != nil {
		return err
	}
	return l.checkConsumer(ctx, c)
}

func drawEvents(r *rand.Rand, from []event, count int) (events []event) {
	for range count {
		events = append(events, drawTask(r, from))
	}
	return events
}

func newLifecycle(site Site, r *rand.Rand, transcript io.Writer) (*lifecycle, error) {
	set := process.NewSimulatedSet(site)
	w := &world{fleet: &fleet{Set: set}, servers: &serverWorkload{goConfig: listclient.Config{Dial: site.DialContext}}}
	w.schedule = newSchedule(w, nil, 0, r, nil)
	l := &lifecycle{site: site, deployment: pick(r, deployments...)}
	l.operator = &operator{
		world:    w,
		options:  new(Options),
		dir:      "operator",
		log:      log.New(transcript, "", log.Ltime|log.Lmicroseconds),
		http:     &http.Client{Transport: &http.Transport{DialContext: site.DialContext}},
		own:      set,
		front:    new(front),
		name:     pick(r, "", "torture"),
		mayLeave: map[string]bool{},
	}
	for n := 1; n <= siteHosts; n++ {
		h := l.addHost(fmt.Sprint("n", n), productionNet, n)
		l.hosts = append(l.hosts, h)
		l.staging = append(l.staging, l.addHost(fmt.Sprint("staging", n), stagingNet, n))
		if n < siteHosts {
			l.homes = append(l.homes, h.machine)
		} else {
			l.spare = h.machine
		}
	}
	l.twin = l.addHost("twin", productionNet, siteHosts+1).machine
	l.scratch = l.addHost("scratch", productionNet, siteHosts+2).machine
	err := os.Mkdir(l.dir, 0o755)
	for _, h := range l.hosts {
		err = errors.Join(err, os.Mkdir(h.name, 0o755))
	}
	return l, err
}

// All servers know addresses in productionNet. For those in stagingNet, these lead to their
// own net, as the names of a manifest do in another namespace.
const (
	productionNet = "127.0.0."
	stagingNet    = "127.0.1."
)

func (l *lifecycle) addHost(name, net string, n int) *host {
	m := &machine{
		name:     name,
		address:  fmt.Sprintf("%s%d:5000", net, n),
		spec:     process.Spec{Name: name, Store: filepath.Join(name, "store"), Log: name + ".log"},
		takeBack: func() {}, // there is no supervisor to borrow it from
	}
	resolve := func(address string) string {
		address = net + address[len(productionNet):]
		if other, found := l.swapped.Load(address); found {
			return other.(string)
		}
		return address
	}
	return &host{machine: m, volume: l.site.AddMachine(name, m.address, resolve)}
}

// play plays a round: some events, whatever state each has left, and the way back to a whole cluster.
func (l *lifecycle) play(ctx context.Context, r *rand.Rand, events []event) error {
	var names []string
	for _, e := range append(events, event{name: "recovery", do: (*lifecycle).recover}) {
		names = append(names, e.name)
		l.log.Printf("== %s; members %v", e.name, l.view.Members)
		err := e.do(l, ctx, fork(r))
		if err == nil && len(names) <= len(events) {
			err = l.pass(ctx, drawPause(r))
		}
		if err != nil {
			return fmt.Errorf("%v with %d voters, after %q: %w", l.standing, len(l.round.voters), names, err)
		}
	}
	return nil
}

// drawPause returns a time that is as likely to end within a handshake as within an election or a rebuild.
func drawPause(r *rand.Rand) time.Duration {
	return time.Duration(r.Int64N(int64(pick(r, 20*time.Millisecond, time.Second, 2*time.Second, 6*time.Second))))
}

const (
	appendEvery  = time.Second
	restartEvery = 5 * time.Second // at most, as by the shipped units
)

// pass lets time pass. Clients append at each server, and service managers restart those that exit.
func (l *lifecycle) pass(ctx context.Context, d time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	for ; ctx.Err() == nil; system.Sleep(ctx, appendEvery) {
		for _, h := range l.deployed() {
			if !h.stopped && !l.running(h.machine) && time.Since(l.process(h.machine).Began()) > restartEvery {
				if err := l.start(h.machine); err != nil {
					return err
				}
			}
		}
		l.appendAt(ctx, l.deployed())
	}
	return nil
}

func (l *lifecycle) deployed() []*host {
	return filter(l.hosts, func(h *host) bool { return h.deployed })
}

// deploy gives a host a cluster file, and a flag that stays until the cluster is whole.
func (l *lifecycle) deploy(h *host, listed []string, flag string) {
	h.deployed = true
	h.listed = listed
	h.standing = l.standing
	if !slices.Contains(l.standing, "--init-all") { // that flag also joins
		h.standing = append(filter(l.standing, func(f string) bool { return f != "--init" }), flag)
	}
}

// retire takes a host out of service.
func (l *lifecycle) retire(h *host) error {
	h.deployed = false
	h.listed = nil
	h.standing = nil
	return l.setAside(h)
}

// setAside stops a host, and empties its folder.
func (l *lifecycle) setAside(h *host) error {
	return errors.Join(l.stop(h.machine), l.tamper(func() error { return l.erase(h.machine) }))
}

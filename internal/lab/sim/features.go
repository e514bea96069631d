package sim

import "math/rand/v2"

// features are the parts of the product that a run uses. Many faults need two features at once, and
// others hide while a third is on. So each run switches each feature on or off (swarm testing, Groce et al. 2012).
type features struct {
	servers  bool // list servers over streams, not multicast roles
	machine  bool // each has a state machine with images (images.go)
	notes    bool // the machines use terms, time and metadata (notes.go)
	watched  bool // the servers compare their states, have priorities, and hand over if they hang (unhealthy.go)
	kinds    bool // there are a witness and learners (kinds.go)
	hosts    bool // the servers sleep while they are idle, and share a journal with further groups (hosts.go)
	values   bool // some values are large (values.go)
	batches  bool // some appends are atomic (batches.go)
	trims    bool // the list is trimmed on request and by policies (trims.go)
	shortLog bool // values move to the database, and power failures aim at durable steps (crashpoints.go)
	bursts   bool // network and disks are fast, and a client writes one value after the other (bursts.go)
	hiccup   bool // the load is steady, links are narrow, and one fault passes (hiccup.go)
	limp     bool // the load is steady, and servers stay slow (limp.go)
}

// drawFeatures draws a valid combination of features for a shape. Without a shape, it may be any.
func drawFeatures(r *rand.Rand, shape string) (f features) {
	oneIn := func(n int) bool { return r.IntN(n) == 0 }
	switch shape {
	case "":
		f = features{servers: !oneIn(4), machine: oneIn(2), watched: !oneIn(3), kinds: oneIn(3),
			hosts: oneIn(4), values: oneIn(2), trims: oneIn(2), shortLog: oneIn(8)}
	case ShapeTrims:
		f = presets[pick(r, ShapeRoles, ShapeRoles, ShapeServers, ShapeValues, ShapeValues, ShapeKinds)]
		f.trims = true
	default:
		f = presets[shape]
	}
	f.batches = oneIn(2)
	f.notes = oneIn(2)
	return f.valid()
}

// presets are the features of the shapes.
var presets = map[string]features{
	ShapeRoles:     {},
	ShapeServers:   {servers: true},
	ShapeImages:    {servers: true, machine: true},
	ShapeWatched:   {servers: true, watched: true, machine: true},
	ShapeUnhealthy: {servers: true, watched: true, machine: true},
	ShapeStorage:   {servers: true, watched: true, machine: true, shortLog: true},
	ShapeKinds:     {servers: true, watched: true, kinds: true},
	ShapeHosts:     {servers: true, watched: true, hosts: true},
	ShapeValues:    {servers: true, watched: true, values: true},
}

// valid returns f without the features that the product does not offer in that combination.
func (f features) valid() features {
	switch {
	case !f.servers:
		return features{trims: f.trims, shortLog: f.shortLog}
	case f.machine: // its list holds commands, and only images trim it
		f.values = false
		f.batches = false
		f.trims = false
	default:
		f.notes = false
	}
	return f
}

// basicShape returns the simplest shape with the same interface.
func (f features) basicShape() string {
	switch {
	case f.machine:
		return ShapeImages
	case f.servers:
		return ShapeServers
	}
	return ShapeRoles
}

// names returns the features beyond those of the basic shape.
func (f features) names() (names []string) {
	for _, x := range []struct {
		name string
		on   bool
	}{
		{ShapeWatched, f.watched}, {ShapeKinds, f.kinds}, {ShapeHosts, f.hosts}, {ShapeValues, f.values},
		{ShapeStorage, f.shortLog}, {ShapeTrims, f.trims}, {"batches", f.batches}, {"notes", f.notes},
		{"bursts", f.bursts}, {ShapeHiccup, f.hiccup}, {ShapeLimp, f.limp},
	} {
		if x.on {
			names = append(names, x.name)
		}
	}
	return names
}

package system

import (
	"context"

	"paxos/internal/lab/compare/replica"
	"paxos/internal/lab/local/process"
	"paxos/internal/lab/local/servers"
)

const replicas = 3

// startLibrary starts processes that embed a library, each of which can generate load.
func startLibrary(ctx context.Context, r *Running, h Host) error {
	addresses, err := servers.FreeAddresses(replicas)
	if err != nil {
		return err
	}
	if err := r.startReplicas(h, r.programs[0], replica.Spec{System: r.Name, Addresses: addresses}); err != nil {
		return err
	}
	return r.loads(ctx, r.Replicas...)
}

// startEmbedded starts three etcd servers, each of which can generate load.
func startEmbedded(ctx context.Context, r *Running, h Host) error {
	spec, err := serverSpec(r)
	if err != nil {
		return err
	}
	if err := r.startReplicas(h, etcdServer, spec); err != nil {
		return err
	}
	return r.loads(ctx, r.Replicas...)
}

// startPeerServers starts three servers with the system's first program, and a client with its last.
func startPeerServers(ctx context.Context, r *Running, h Host) error {
	spec, err := serverSpec(r)
	if err != nil {
		return err
	}
	if err := r.startReplicas(h, r.programs[0], spec); err != nil {
		return err
	}
	servers, err := r.connect(ctx, r.Replicas...)
	if err != nil {
		return err
	}
	r.members = peerMembers{running: r, host: h, spec: spec, servers: servers}
	r.leader = func(ctx context.Context) (*process.Process, error) {
		l, err := r.ready(ctx, servers)
		return l.process, err
	}
	return r.client(ctx, h, r.programs[len(r.programs)-1], replica.Spec{System: r.Name + "-client", Clients: spec.Clients})
}

// serverSpec returns free addresses for the servers' peers and clients.
func serverSpec(r *Running) (replica.Spec, error) {
	all, err := servers.FreeAddresses(2 * replicas)
	if err != nil {
		return replica.Spec{}, err
	}
	return replica.Spec{System: r.Name, Addresses: all[:replicas], Clients: all[replicas:]}, nil
}

// startReplicas starts a replica for each address.
func (r *Running) startReplicas(h Host, program string, spec replica.Spec) error {
	for spec.ID = 1; spec.ID <= len(spec.Addresses); spec.ID++ {
		p, err := r.child(h, program, spec)
		if err != nil {
			return err
		}
		r.Replicas = append(r.Replicas, p)
	}
	return nil
}

// client starts a process that only generates load, and a second one if h.Spare is set.
func (r *Running) client(ctx context.Context, h Host, program string, spec replica.Spec) error {
	p, err := r.child(h, program, spec)
	if err != nil {
		return err
	}
	r.clients = append(r.clients, p)
	r.addresses = spec.Clients
	if h.Spare && spec.ID == 0 {
		spec.ID = 1
		if err := r.client(ctx, h, program, spec); err != nil {
			return err
		}
	}
	return r.loads(ctx, p)
}

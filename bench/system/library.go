package system

import (
	"context"

	"paxos/bench/replica"
	"paxos/internal/local/process"
	"paxos/internal/local/servers"
)

const (
	replicas      = 3
	roleProcesses = replicas + 2 // with a proposer and a learner
)

// startLibrary returns a function that starts processes that embed a library, each of which can generate load.
func startLibrary(processes int) func(context.Context, *Running, Host) error {
	return func(ctx context.Context, r *Running, h Host) error {
		if _, err := r.startProcesses(h, processes); err != nil {
			return err
		}
		return r.loads(ctx, r.Replicas...)
	}
}

// startBare returns a function that starts processes without a protocol, and a client for them.
func startBare(processes int) func(context.Context, *Running, Host) error {
	return func(ctx context.Context, r *Running, h Host) error {
		spec, err := r.startProcesses(h, processes)
		if err != nil {
			return err
		}
		return r.client(ctx, h, bareProgram, spec)
	}
}

// startBareHTTP starts three processes without a protocol, and a client of the list servers for them.
func startBareHTTP(ctx context.Context, r *Running, h Host) error {
	spec, err := r.startProcesses(h, replicas)
	if err != nil {
		return err
	}
	return r.client(ctx, h, paxosClient, replica.Spec{System: "list-client", Clients: spec.Addresses[:1]})
}

// startProcesses starts replicas of the system's first program, on free addresses.
func (r *Running) startProcesses(h Host, processes int) (replica.Spec, error) {
	addresses, err := servers.FreeAddresses(processes)
	if err != nil {
		return replica.Spec{}, err
	}
	spec := replica.Spec{System: r.Name, Addresses: addresses}
	return spec, r.startReplicas(h, r.programs[0], spec)
}

// startEmbedded starts three etcd servers, each of which can generate load.
func startEmbedded(ctx context.Context, r *Running, h Host) error {
	spec, err := etcdSpec(r)
	if err != nil {
		return err
	}
	if err := r.startReplicas(h, etcdServer, spec); err != nil {
		return err
	}
	return r.loads(ctx, r.Replicas...)
}

// startEtcd starts three etcd servers and a client.
func startEtcd(ctx context.Context, r *Running, h Host) error {
	spec, err := etcdSpec(r)
	if err != nil {
		return err
	}
	if err := r.startReplicas(h, etcdServer, spec); err != nil {
		return err
	}
	servers, err := r.connect(ctx, r.Replicas...)
	if err != nil {
		return err
	}
	r.leader = func(ctx context.Context) (*process.Process, error) {
		l, err := r.ready(ctx, servers)
		return l.process, err
	}
	return r.client(ctx, h, etcdClient, replica.Spec{System: "etcd-client", Clients: spec.Clients})
}

func etcdSpec(r *Running) (replica.Spec, error) {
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
	if h.Spare && spec.ID == 0 {
		spec.ID = 1
		if err := r.client(ctx, h, program, spec); err != nil {
			return err
		}
	}
	return r.loads(ctx, p)
}

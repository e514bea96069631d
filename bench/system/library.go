package system

import (
	"context"

	"paxos/bench/replica"
	"paxos/internal/process"
	"paxos/internal/servers"
)

const replicas = 3

// library starts three processes that embed a library, each of which can generate load.
func library(ctx context.Context, r *Running, h Host) error {
	addresses, err := servers.FreeAddresses(replicas)
	if err != nil {
		return err
	}
	return r.startLoaders(ctx, h, r.programs[0], replica.Spec{System: r.Name, Addresses: addresses})
}

// startEmbedded starts three etcd servers, each of which can generate load.
func startEmbedded(ctx context.Context, r *Running, h Host) error {
	spec, err := etcdSpec(r)
	if err != nil {
		return err
	}
	return r.startLoaders(ctx, h, etcdServer, spec)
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

// startLoaders starts three replicas, each of which can generate load.
func (r *Running) startLoaders(ctx context.Context, h Host, program string, spec replica.Spec) error {
	if err := r.startReplicas(h, program, spec); err != nil {
		return err
	}
	return r.loads(ctx, r.Replicas...)
}

// startReplicas starts three replicas.
func (r *Running) startReplicas(h Host, program string, spec replica.Spec) error {
	for spec.ID = 1; spec.ID <= replicas; spec.ID++ {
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

package main

import (
	"context"
	"fmt"
	"net/url"
	"path/filepath"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"

	"paxos/internal/lab/bench/load"
	"paxos/internal/lab/compare/peer/etcdput"
	"paxos/internal/lab/compare/replica"
)

func main() {
	replica.Main(map[string]replica.Open{"etcd": openServer, "etcd-embedded": openServer})
}

// etcdServer is one etcd server.
type etcdServer struct {
	*embed.Etcd
	client    *clientv3.Client // in this process, without a connection
	addresses []string         // of all members, for their peers
}

func openServer(ctx context.Context, s replica.Spec) (replica.Driver, error) {
	e, err := embed.StartEtcd(etcdConfig(s))
	if err != nil {
		return nil, err
	}
	server := etcdServer{Etcd: e, client: v3client.New(e.Server), addresses: s.Addresses}
	if s.Replacement {
		// It is often ready only when its first request has timed out, after 7 s. That is not time spent catching up.
		return server, nil
	}
	select {
	case <-e.Server.ReadyNotify():
		return server, nil
	case err := <-e.Err():
		return nil, err
	case <-ctx.Done():
		e.Close()
		return nil, ctx.Err()
	}
}

// etcdConfig returns etcd's defaults except for names, addresses, log level and quota.
func etcdConfig(s replica.Spec) *embed.Config {
	c := embed.NewConfig()
	c.Name = etcdName(s.ID)
	c.Dir = filepath.Join(s.Dir, "etcd")
	c.LogLevel = "error"
	c.QuotaBackendBytes = 8 << 30 // the default of 2 GiB could be reached: etcd keeps every version
	peer, client := etcdURL(s.Addresses[s.ID-1]), etcdURL(s.Clients[s.ID-1])
	c.ListenPeerUrls, c.AdvertisePeerUrls = peer, peer
	c.ListenClientUrls, c.AdvertiseClientUrls = client, client
	var all []string
	for i, address := range s.Addresses {
		all = append(all, fmt.Sprintf("%s=http://%s", etcdName(i+1), address))
	}
	c.InitialCluster = strings.Join(all, ",")
	if s.Replacement {
		c.ClusterState = embed.ClusterStateFlagExisting
	}
	return c
}

func etcdName(id int) string { return fmt.Sprintf("etcd-%d", id) }

func etcdURL(address string) []url.URL { return []url.URL{{Scheme: "http", Host: address}} }

func (e etcdServer) Ready(context.Context) bool { return e.Server.Leader() == e.Server.MemberID() }

func (e etcdServer) Run(ctx context.Context, p load.Phase) (load.Result, error) {
	return etcdput.Run(ctx, p, e.client)
}

// Replace does what `etcdctl member remove` and `etcdctl member add` do.
func (e etcdServer) Replace(ctx context.Context, lost int) error {
	for _, m := range e.Server.Cluster().Members() {
		if m.Name == etcdName(lost) {
			if _, err := e.client.MemberRemove(ctx, uint64(m.ID)); err != nil {
				return err
			}
		}
	}
	_, err := e.client.MemberAdd(ctx, []string{"http://" + e.addresses[lost-1]})
	return err
}

// Progress returns the revision of this member's database.
func (e etcdServer) Progress() (uint64, error) { return uint64(e.Server.KV().Rev()), nil }

func (e etcdServer) Close() error {
	err := e.client.Close()
	e.Etcd.Close()
	return err
}

package cli

import (
	"github.com/spf13/cobra"
)

// HelpTopics returns the pages of 'paxos help' that belong to no single command.
func HelpTopics() []*cobra.Command {
	return []*cobra.Command{
		{
			Use:   "cluster-file",
			Short: "The list servers, one per line",
			Long: `The list servers, one per line.

  # one host:port or host per line; the default port is 5000
  n1
  n2:5001
  [2001:db8::7]:5000

The file is the same for all servers and for the commands that query them. The id of a
server is the number of its line when the cluster starts. Later 'paxos member' changes the
members, which the list itself records.

A file in JSON is read too: {"nodes": ["n1:5000", "n2:5001"]}

Commands that send requests also take addresses in place of the file, each with its port.
The flag --cluster always names a file.

  paxos status n1:5000
  paxos append n1:5000,n2:5001 7
  paxos list https://n1:5000`,
		},
		{
			Use:   "config-file",
			Short: "The multicast groups and settings of the roles",
			Long: `The multicast groups and settings of the roles.

The acceptors, proposers, learners and clients of a cluster communicate through four
groups. These are the defaults:

  clients   239.0.0.1 5000
  proposers 239.0.0.1 6000
  acceptors 239.0.0.1 7000
  learners  239.0.0.1 8000

Most clouds, container networks and VPNs drop multicast. There, list the IPv4 address
and port of each proposer and acceptor instead, in the order of their ids, and name the
cluster. Clients and learners need no address:

  cluster   my-cluster
  proposers 10.0.0.1:6000 10.0.0.2:6000
  acceptors 10.0.0.1:7000 10.0.0.2:7000 10.0.0.3:7000

Without a key, all processes stay on the loopback interface, and refuse to start if their
settings name another interface, or addresses beyond loopback. For several hosts, generate a
key once and copy it to each of them (see 'paxos keygen --help'). The flag --insecure lets
every host in without a key; the file has no such setting.

The file may also be a JSON object with the same keys, as in the course's harness of 2026:
{"n": "3", "clients": {"ip": "239.0.0.1", "port": 5000}, ...}; "n" is acceptor_count.

"#" begins a comment. An unknown key is an error. These keys are optional:

  timeout          seconds between two values of a client; default 0
  acceptor_count   number of acceptors at the first start, 1 to 63; default 3; never
                   change it
  interface        for multicast: network interface; default: lo, or with a key or
                   --insecure chosen by the routes
  ttl              for multicast: maximum number of networks that a datagram crosses;
                   default 1
  cluster          name that separates clusters on one network; required without
                   multicast
  key_file         file with the key that authenticates datagrams, relative to the config
                   file, without white space; default: none
  clock_tolerance  with a key: seconds that the clocks of two hosts may differ, 1 to
                   86400; default 60
  port_check       on or off: when a heartbeat is late, send an empty unicast datagram to
                   the leader's port, to replace a dead leader without a timeout;
                   default: off with multicast, otherwise on

All processes that reach each other, and have the same settings and key, are one cluster.
Give each cluster its own name from the first start, because a store belongs to the cluster
that it was created for. A role refuses to start while the same role and id runs in its
cluster from another folder of this host. With default settings, a client refuses while only
other users run the cluster; to join it on purpose, name a config file with its groups.`,
		},
		{
			Use:   "conventions",
			Short: "How all commands read files and numbers, and print JSON",
			Long: `How all commands read files and numbers, and print JSON.

Wherever a command takes a file, "-" is standard input or output, and "./-" a file of
that name. Folders, journals, and the token and certificates of 'start-servers' need real
names. Text files are UTF-8, or UTF-16 with a byte-order mark, with any line ends.

Numbers are decimal, even with leading zeros: 0100 is one hundred. A flag with one
number of BYTES or SECONDS also takes a unit, as in 32MiB or 500ms.

Wherever a command takes --json, it also takes --output json and -o json.`,
		},
		{
			Use:   "environment",
			Short: "Environment variables",
			Long: `Environment variables.

  PAXOS_INTERFACE  like --interface
  PAXOS_CLUSTER    like --cluster
  PAXOS_KEY_FILE   like --key-file
  PAXOS_INSECURE   like --insecure, if it is true or 1
  PAXOS_METRICS    like --metrics
  PAXOS_LOG_LEVEL  like --log-level
  PAXOS_LOG_BYTES  like --log-bytes
  PAXOS_WINDOW     like --window of 'paxos client'

'paxos server' has a variable for each flag except --init and --join: PAXOS_DATA_DIR is like
--data-dir, and PAXOS_CLUSTER names the cluster file. 'demo', 'bench' and 'torture' ignore
all of these. 'start-servers' reads PAXOS_INSECURE, PAXOS_LOG_BYTES and the variables for
tokens and certificates, and passes on PAXOS_LOG_LEVEL and PAXOS_METRICS.

  TMPDIR           folder for the temporary stores of 'demo', 'bench' and
                   'start-servers --temporary', and for a backup that is read from stdin
  GOGC             with GOMEMLIMIT: tune Go's garbage collector; by default the heap may grow
                   to twice the live memory
  GOTRACEBACK      crash: write a core dump after a panic; it contains keys and values

A flag overrides its variable, which overrides the config file. An empty variable counts
as not set; one for a token, key or certificate is an error.`,
		},
	}
}

// Command bare measures what replication costs without a protocol. A leader streams payloads to
// its followers, each replica appends them to a file and syncs it, and a payload is acknowledged when
// two have done so. There are no ballots, checksums, elections or recovery, so a replicated log
// with the same processes on the same machine can hardly be faster. There are three arrangements:
//
//   - bare, like a library: three replicas, with the load in the leader's process;
//   - bare-servers, like the list servers: the load comes from a client in another process;
//   - bare-roles, like the multicast roles: a client, a leader that stores nothing, three
//     replicas that acknowledge, and a fourth one that only stores. It sends four copies over TCP
//     in place of one multicast datagram, so with few payloads in flight the roles can be faster.
package main

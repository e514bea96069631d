// Command bare measures what replication costs without a protocol. A leader streams payloads to
// its followers, each replica appends them to a file and syncs it, and a payload is acknowledged when
// two have done so. There are no ballots, checksums, elections or recovery, so a replicated log
// with the same processes on the same machine can hardly be faster. There are five arrangements:
//
//   - bare, like a library: three replicas, with the load in the leader's process;
//   - bare-servers, like the list servers: the load comes from a client in another process;
//   - bare-http is the same with the list servers' interface: HTTP, JSON and their Go client,
//     so it is a bound for servers behind that client only;
//   - bare-roles, like the multicast roles: a client, a leader that stores nothing, three
//     replicas that acknowledge, and a fourth one that only stores. It sends four copies over TCP
//     in place of one multicast datagram, so with few or small payloads the roles can be faster;
//   - bare-proposer is the same with the load in the leader's process.
package main

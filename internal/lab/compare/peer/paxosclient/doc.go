// Command paxosclient generates load for this project's systems through
// their clients: the multicast roles over UDP, the list servers over HTTP.
// The list servers also get plain HTTP requests, without their Go client.
package main

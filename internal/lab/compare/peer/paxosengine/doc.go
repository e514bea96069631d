// Command paxosengine runs a node of this project's
// engine as a library. Each node can generate load.
package main

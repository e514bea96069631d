// Package page has the files of the web page on which people see Paxos work: plain HTML, CSS
// and JavaScript without a build step. Package play serves them, together with the simulator.
package page

// Package lines reads the values of a client from stdin and
// prints the values of a learner to stdout, one per line.
//
// [Reader] is the client's side. A line ends with "\n" or "\r\n", which are not part
// of the value; the last line may lack its end. An empty line is an empty value.
//
// [Printer] is the learner's side. It writes in the background all values that have
// accumulated since its last write. Values are therefore printed without delay, a
// busy learner makes few system calls, and a slow reader costs bounded memory.
// [File] takes its place if the values go to a file that each run continues, also across rotations.
package lines

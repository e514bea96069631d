// Command dragonboat runs a replica of lni/dragonboat, with
// its default log or with tan. The leader generates the load.
package main

// Package lab has the commands that show, measure or test the system: demo, play, bench, sim,
// torture and maelstrom. No other group of commands imports the tooling behind them.
package lab

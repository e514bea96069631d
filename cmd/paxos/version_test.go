package main

import (
	"testing"
)

func TestVersionPrintsTheNameOfTheProgram(t *testing.T) {
	prints(t, []string{"version"}, "paxos ")
}

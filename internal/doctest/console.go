package doctest

import "strings"

// Step is one command of a console block, with the output that the page shows below it.
type Step struct {
	Command string // may contain several lines
	Output  string
}

// Steps returns the commands of a console block. A command begins after "$ " and
// continues on lines that begin with "> ". Text above the first command is ignored.
func (b *Block) Steps() []Step {
	var steps []Step
	for line := range strings.Lines(b.Text) {
		last := len(steps) - 1
		command, begins := strings.CutPrefix(line, "$ ")
		more, continued := strings.CutPrefix(line, "> ")
		switch {
		case begins:
			steps = append(steps, Step{Command: strings.TrimSuffix(command, "\n")})
		case last < 0:
		case continued && steps[last].Output == "":
			steps[last].Command += "\n" + strings.TrimSuffix(more, "\n")
		default:
			steps[last].Output += line
		}
	}
	return steps
}

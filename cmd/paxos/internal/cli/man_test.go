package cli

import (
	"testing"
)

func TestRoffKeepsTheTextOfAHelp(t *testing.T) {
	const help = "Say 'yes':\n\n  a  --b\n    \\c\n\nor\n.conf\n"
	const want = "Say \\(aqyes\\(aq:\n\n.nf\n  a  \\-\\-b\n    \\ec\n\n.fi\nor\n\\&.conf\n.fi\n"
	if got := roff(help); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

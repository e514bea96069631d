package main

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestEveryCommandHasAManualPage(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "man1")
	given(t, "", "man", dir)
	for _, cmd := range allCommands(newRoot()) {
		name := strings.ReplaceAll(cmd.CommandPath(), " ", "-")
		page := readFile(t, filepath.Join(dir, name+".1"))
		for _, want := range []string{
			".SH NAME\n" + strings.ReplaceAll(name, "-", `\-`) + ` \- `, ".SH DESCRIPTION\n", ".SH USAGE\n", ".SH EXAMPLES\n", ".SH FLAGS\n", ".SH EXIT CODES\n",
		} {
			if !strings.Contains(page, want) {
				t.Errorf("%s.1 does not contain %q:\n%s", name, want, page)
			}
		}
	}
}

package terminal

import (
	"path/filepath"
	"strings"
	"unicode"
)

// ShellWords formats the arguments of a command that a user may paste into a shell.
// It quotes those that the shell would split or expand, such as a path with a space.
func ShellWords(arguments ...string) string {
	words := make([]string, len(arguments))
	for i, word := range arguments {
		if word == "" || strings.ContainsFunc(word, needsQuotes) {
			word = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
		words[i] = word
	}
	return strings.Join(words, " ")
}

func needsQuotes(r rune) bool {
	plain := unicode.IsLetter(r) || unicode.IsDigit(r) || r == filepath.Separator || strings.ContainsRune("/._-+,:@", r)
	return !plain
}

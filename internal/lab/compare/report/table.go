package report

import (
	"strings"
	"unicode/utf8"
)

// table is a Markdown table that is also readable as plain text.
type table struct {
	head  []string
	rows  [][]string
	words int // number of leading columns that are words, not figures
}

func newTable(head ...string) *table { return &table{head: head, words: 1} }

// newWords returns a table whose columns are words.
func newWords(head ...string) *table { return &table{head: head, words: len(head)} }

func (t *table) row(cells ...string) { t.rows = append(t.rows, cells) }

// String returns the table, or nothing if it has no rows.
func (t *table) String() string {
	if len(t.rows) == 0 {
		return ""
	}
	var b strings.Builder
	width := make([]int, len(t.head))
	line := make([]string, len(t.head))
	for i := range width {
		for _, row := range append(t.rows, t.head) {
			width[i] = max(width[i], utf8.RuneCountInString(row[i]))
		}
		line[i] = strings.Repeat("-", width[i])
		if i >= t.words {
			line[i] = line[i][1:] + ":"
		}
	}
	for _, row := range append([][]string{t.head, line}, t.rows...) {
		for i, cell := range row {
			gap := strings.Repeat(" ", width[i]-utf8.RuneCountInString(cell))
			if i < t.words {
				cell += gap
			} else {
				cell = gap + cell
			}
			b.WriteString("| " + cell + " ")
		}
		b.WriteString("|\n")
	}
	return b.String()
}

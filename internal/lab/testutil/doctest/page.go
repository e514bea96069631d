package doctest

import (
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strings"
)

// Page is a Markdown page.
type Page struct {
	Path   string // relative to the root of the source, with slashes
	Lines  []string
	Blocks []Block // blocks of code, in the order of the page
}

// Block is a fenced block of code, or the commands of a `<!-- run: ... -->` comment.
type Block struct {
	Line     int    // line number of the fence, starting at 1
	Language string // words after the fence, like "sh" or "json shape"
	Text     string // including the final newline
	Hidden   bool   // commands in a comment: tests run them, readers do not see them
	NotRun   string // why no test runs the block; set by `<!-- not run: REASON -->` before it
	Repeated bool   // run until the output is as shown: `<!-- repeated until it is so -->`
	Source   string // file that the block was copied from; set by `<!-- from FILE -->` before it
	Answer   *Block // of "sh": the "json" or "text" block directly below, its expected output
}

// Shell reports whether the block contains shell commands.
func (b *Block) Shell() bool { return b.Language == "sh" || b.Language == "console" }

// Commands returns what a reader types: all of a "sh" block, or the commands of a "console" block.
func (b *Block) Commands() string {
	if b.Language != "console" {
		return b.Text
	}
	var text strings.Builder
	for _, s := range b.Steps() {
		text.WriteString(s.Command + "\n")
	}
	return text.String()
}

// Pages reads the README, the changelog, CONTRIBUTING, and all pages in
// docs and the examples, below the root of the source.
func Pages(root string) ([]*Page, error) {
	source := os.DirFS(root)
	var files []string
	for _, pattern := range []string{"README.md", "CHANGELOG.md", "CONTRIBUTING.md", "docs/*.md", "docs/*/*.md", "internal/lab/sim/planted/*.md", "examples/*/*.md"} {
		found, err := fs.Glob(source, pattern)
		if err != nil {
			return nil, fmt.Errorf("find the pages: %w", err)
		}
		files = append(files, found...)
	}
	pages := make([]*Page, 0, len(files))
	for _, name := range files {
		text, err := fs.ReadFile(source, name)
		if err != nil {
			return nil, fmt.Errorf("read a page: %w", err)
		}
		p, err := Parse(name, string(text))
		if err != nil {
			return nil, err
		}
		pages = append(pages, p)
	}
	return pages, nil
}

// Parse parses a page. Errors name the line that violates the rules in CONTRIBUTING.md.
func Parse(name, text string) (*Page, error) {
	r := reader{page: &Page{Path: name, Lines: strings.Split(text, "\n")}}
	for r.at < len(r.page.Lines) {
		if err := r.next(); err != nil {
			return nil, fmt.Errorf("%s:%d: %w", name, r.at+1, err)
		}
	}
	if r.annotation != "" {
		return nil, fmt.Errorf("%s: <!-- %s --> stands before no block", name, r.annotation)
	}
	return r.page, nil
}

// reader is the state of parsing a page.
type reader struct {
	page       *Page
	at         int    // index of the current line
	annotation string // annotation of the next block, from a comment
	gap        int    // non-blank lines since the last block
}

// next parses the current line, or the block or comment that begins there.
func (r *reader) next() error {
	line := r.page.Lines[r.at]
	if fence.MatchString(line) {
		return r.block()
	}
	if strings.HasPrefix(line, "<!--") {
		return r.comment()
	}
	indented := strings.HasPrefix(line, "    ") || strings.HasPrefix(line, "\t")
	if indented && (r.at == 0 || strings.TrimSpace(r.page.Lines[r.at-1]) == "") {
		return fmt.Errorf("code by indentation, which no test looks at; put it between ``` and a language: %q", line)
	}
	if strings.TrimSpace(line) != "" {
		r.gap++
		if r.annotation != "" {
			return fmt.Errorf("<!-- %s --> stands before no block", r.annotation)
		}
	}
	r.at++
	return nil
}

var fence = regexp.MustCompile("^(```+|~~~+)")

// block parses a fenced block.
func (r *reader) block() error {
	mark := fence.FindString(r.page.Lines[r.at])
	b := Block{Line: r.at + 1, Language: strings.TrimSpace(strings.TrimPrefix(r.page.Lines[r.at], mark))}
	if word, more, _ := strings.Cut(b.Language, " "); !languages[word] || more != "" && word != "json" {
		return fmt.Errorf("a block in the language %q, which CONTRIBUTING.md does not name", b.Language)
	}
	for r.at++; ; r.at++ {
		if r.at == len(r.page.Lines) {
			return fmt.Errorf("the block of line %d has no end", b.Line)
		}
		if r.page.Lines[r.at] == mark {
			break
		}
		b.Text += r.page.Lines[r.at] + "\n"
	}
	r.at++
	b.NotRun, _ = strings.CutPrefix(r.take("not run: "), "not run: ")
	b.Source, _ = strings.CutPrefix(r.take("from "), "from ")
	b.Repeated = r.take(repeated) != ""
	if r.annotation != "" || b.NotRun != "" && !b.Shell() || b.Repeated && b.Language != "console" {
		return fmt.Errorf("the comment before the block in line %d does not fit that kind of block", b.Line)
	}
	r.add(b)
	return nil
}

// languages are the words allowed after a fence.
var languages = map[string]bool{
	"sh": true, "console": true, "go": true, "text": true, "json": true, "yaml": true, "mermaid": true, "python": true, "js": true,
}

const repeated = "repeated until it is so"

// take removes and returns the annotation of the current block if it begins with prefix.
func (r *reader) take(prefix string) string {
	said := r.annotation
	if !strings.HasPrefix(said, prefix) {
		return ""
	}
	r.annotation = ""
	return said
}

// add appends a block, or makes it the answer of the block directly above.
func (r *reader) add(b Block) {
	answer := b.Language == "text" || strings.HasPrefix(b.Language, "json")
	if last := len(r.page.Blocks) - 1; last >= 0 && r.gap == 0 && answer {
		if before := &r.page.Blocks[last]; before.Language == "sh" && !before.Hidden {
			before.Answer = &b
			return
		}
	}
	r.page.Blocks = append(r.page.Blocks, b)
	r.gap = 0
}

// comment parses a comment. Comments that have no meaning for tests are skipped.
func (r *reader) comment() error {
	first := r.at
	text := strings.TrimPrefix(r.page.Lines[r.at], "<!--")
	for !strings.Contains(text, "-->") {
		if r.at++; r.at == len(r.page.Lines) {
			return fmt.Errorf("the comment of line %d has no end", first+1)
		}
		text += "\n" + r.page.Lines[r.at]
	}
	r.at++
	text, _, _ = strings.Cut(text, "-->")
	text = strings.TrimSpace(text)
	switch {
	case strings.HasPrefix(text, "not run: "), strings.HasPrefix(text, "from "), text == repeated:
		r.annotation = text
	case strings.HasPrefix(text, "run:"):
		commands := strings.TrimSpace(strings.TrimPrefix(text, "run:"))
		r.add(Block{Line: first + 1, Language: "sh", Text: commands + "\n", Hidden: true})
	}
	return nil
}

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

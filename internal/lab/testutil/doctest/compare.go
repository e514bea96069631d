package doctest

import (
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// Differs describes the difference between an output and the one that a
// page shows, or returns "". kind is the language of the block in the page:
//
//   - "text" or "console": the same text; the number of spaces between or before words does
//     not matter; "..." matches any text within a line or, alone on a line, any lines;
//   - "json": the same value;
//   - "json except NAME...": the same value, but only the
//     types of members with these names are compared;
//   - "json shape": the same names and types, with any values.
func Differs(kind, got, want string) string {
	if kind == "json" || strings.HasPrefix(kind, "json ") {
		return differsInJSON(strings.Fields(kind)[1:], got, want)
	}
	if !pattern(want).MatchString(withEnd(got)) {
		return fmt.Sprintf("it gives\n%sand the page shows\n%s", got, want)
	}
	return ""
}

// withEnd makes a text end with exactly one newline, unless it is empty.
func withEnd(text string) string {
	if text = strings.TrimRight(text, "\n"); text == "" {
		return ""
	}
	return text + "\n"
}

var spaces = regexp.MustCompile(" +")

// pattern returns an expression that matches the outputs for which a page may show want.
func pattern(want string) *regexp.Regexp {
	var p strings.Builder
	p.WriteString(`\A`)
	for line := range strings.Lines(want) {
		line = strings.TrimSuffix(line, "\n")
		if strings.TrimSpace(line) == "..." {
			p.WriteString(`(?:[^\n]*\n)*`)
			continue
		}
		parts := strings.Split(strings.TrimLeft(line, " "), "...")
		for i := range parts {
			parts[i] = spaces.ReplaceAllString(regexp.QuoteMeta(parts[i]), " +")
		}
		p.WriteString(" *" + strings.Join(parts, `[^\n]*`) + `[ \t]*\n`)
	}
	return regexp.MustCompile(p.String() + `\z`)
}

func differsInJSON(how []string, got, want string) string {
	g, err := parsed(got)
	if err != nil {
		return fmt.Sprintf("it gives no JSON (%v):\n%s", err, got)
	}
	w, err := parsed(want)
	if err != nil {
		return fmt.Sprintf("the page shows no JSON: %v", err)
	}
	if slices.Equal(how, []string{"shape"}) {
		g, w = shape(g), shape(w)
	} else {
		except(g, how)
		except(w, how)
	}
	if !reflect.DeepEqual(g, w) {
		return fmt.Sprintf("it gives        %v\nthe page shows  %v\n", g, w)
	}
	return ""
}

// parsed decodes JSON and keeps numbers as written.
func parsed(text string) (v any, err error) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	err = d.Decode(&v)
	return v, err
}

// except replaces the members with these names by their shapes.
func except(v any, names []string) {
	switch v := v.(type) {
	case map[string]any:
		for name := range v {
			if slices.Contains(names, name) {
				v[name] = shape(v[name])
			}
			except(v[name], names)
		}
	case []any:
		for i := range v {
			except(v[i], names)
		}
	}
}

// shape replaces the numbers and strings in a JSON value by the names of their types.
func shape(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for name := range v {
			v[name] = shape(v[name])
		}
		return v
	case []any:
		for i := range v {
			v[i] = shape(v[i])
		}
		return v
	}
	return fmt.Sprintf("%T", v)
}

package compat

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// Each struct with JSON names is represented by a line with its sorted names. A
// type may therefore be moved, renamed and extended, but must not lose a field.
func TestNoJSONFieldIsGone(t *testing.T) {
	now := jsonStructs(t, "../../../..")
	if len(now) < 50 {
		t.Fatalf("only %d structs with JSON names were found", len(now))
	}
	compare(t, "json", now, func(promised string) bool {
		return slices.ContainsFunc(now, func(have string) bool { return coversAll(have, promised) })
	})
}

func coversAll(have, promised string) bool {
	names := strings.Split(have, ",")
	for name := range strings.SplitSeq(promised, ",") {
		if !slices.Contains(names, name) {
			return false
		}
	}
	return true
}

func TestAFieldThatIsGoneIsNoticed(t *testing.T) {
	for have, want := range map[string]bool{"a,b": true, "a,b,c": true, "a,c": false, "": false} {
		if coversAll(have, "a,b") != want {
			t.Errorf("coversAll(%q, \"a,b\") is not %v", have, want)
		}
	}
}

// notOurs are folders whose JSON is defined by other programs or read only by tests.
var notOurs = []string{"internal/lab/compare", "internal/lab/maelstrom", "internal/lab/local/servers", "internal/lab/sim/planted"}

// jsonStructs returns the JSON names of all structs in the module, one string for each struct.
func jsonStructs(t *testing.T, root string) (structs []string) {
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		switch rel, _ := filepath.Rel(root, path); {
		case err != nil:
			return err
		case entry.IsDir() && (slices.Contains(notOurs, filepath.ToSlash(rel)) || entry.Name() == "testdata"):
			return filepath.SkipDir
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if s, ok := n.(*ast.StructType); ok {
				if names := jsonNames(s); len(names) > 0 {
					structs = append(structs, strings.Join(names, ","))
				}
			}
			return true
		})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return structs
}

func jsonNames(s *ast.StructType) (names []string) {
	for _, field := range s.Fields.List {
		if field.Tag == nil {
			continue
		}
		tag, err := strconv.Unquote(field.Tag.Value)
		if err != nil {
			continue // the compiler rejects it
		}
		name, _, _ := strings.Cut(reflect.StructTag(tag).Get("json"), ",")
		if name != "" && name != "-" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

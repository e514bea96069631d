package manual

import (
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paxos/internal/lab/testutil/ensure"
)

// publicPackages are all that users can import, apart from programs and folders that have only tests.
var publicPackages = []string{
	"acceptor", "client", "engine", "engine/metrics", "enginetest", "inspect", "learner", "list",
	"proposer", "protocol", "server/listclient", "server/value", "storage", "storage/kv", "vfs", "wal",
}

func isInternal(path string) bool {
	return slices.Contains(strings.Split(path, "/"), "internal")
}

// A new public package is a promise to users, and must be intended.
func TestOnlyTheListedPackagesArePublic(t *testing.T) {
	var found []string
	for _, path := range strings.Fields(goList(t, "-f", `{{if and .GoFiles (ne .Name "main")}}{{.ImportPath}}{{end}}`, "./...")) {
		if !isInternal(path) {
			found = append(found, strings.TrimPrefix(path, "paxos/"))
		}
	}
	if !slices.Equal(found, publicPackages) {
		t.Errorf("the public packages are\n%v, want\n%v", found, publicPackages)
	}
}

// internalImport matches the import of a package that users cannot import.
var internalImport = regexp.MustCompile(`"paxos/(?:\w+/)*internal/[\w/]+"`)

func TestExamplesImportOnlyPublicPackages(t *testing.T) {
	var files []string
	for _, name := range publicPackages {
		tests, err := fs.Glob(os.DirFS(root(t)), name+"/*_test.go")
		ensure.NoError(t, err)
		files = append(files, tests...)
	}
	found := 0
	for _, file := range files {
		text := read(t, file)
		if !strings.Contains(text, "\nfunc Example") {
			continue
		}
		found++
		if path := internalImport.FindString(text); path != "" {
			t.Errorf("%s has an Example, and imports %s: move the set-up to another file", file, path)
		}
	}
	if found == 0 {
		t.Error("no file has an Example")
	}
}

// A user must be able to declare a variable of each type that a public name leads to.
func TestUsersCanNameEachTypeInAPublicSignature(t *testing.T) {
	s := surface{t: t, aliased: map[*types.TypeName]bool{}, seen: map[*types.Named]bool{}}
	var exported []types.Object
	for _, p := range importPublicPackages(t) {
		for _, name := range p.Scope().Names() {
			if token.IsExported(name) {
				exported = append(exported, p.Scope().Lookup(name))
			}
		}
	}
	for _, o := range exported {
		if _, isType := o.(*types.TypeName); isType {
			if named, ok := types.Unalias(o.Type()).(*types.Named); ok {
				s.aliased[named.Obj()] = true
			}
		}
	}
	for _, o := range exported {
		s.check(o.Pkg().Name()+"."+o.Name(), o.Type())
	}
	if len(s.seen) < 100 {
		t.Errorf("found only %d types", len(s.seen))
	}
}

// importPublicPackages reads the types that the compiler has exported.
func importPublicPackages(t *testing.T) (all []*types.Package) {
	t.Helper()
	args := []string{"-deps", "-export", "-f", "{{.ImportPath}} {{.Export}}"}
	for _, name := range publicPackages {
		args = append(args, "./"+name)
	}
	files := map[string]string{}
	for line := range strings.Lines(goList(t, args...)) {
		path, file, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		files[path] = file
	}
	compiled := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(files[path]) })
	for _, name := range publicPackages {
		p, err := compiled.Import("paxos/" + name)
		ensure.NoError(t, err)
		all = append(all, p)
	}
	return all
}

// surface walks from the public names to all types that their signatures contain.
type surface struct {
	t       *testing.T
	aliased map[*types.TypeName]bool // a public package declares the type, or an alias of it
	seen    map[*types.Named]bool
}

// check follows a type, which users reach through the names in way.
func (s *surface) check(way string, typ types.Type) {
	switch typ := types.Unalias(typ).(type) {
	case *types.Named:
		s.checkNamed(way, typ)
	case *types.Struct:
		for f := range typ.Fields() {
			if f.Exported() {
				s.check(way+"."+f.Name(), f.Type())
			} else if f.Embedded() { // its own name is hidden, but its fields and methods are not
				s.checkMembers(way, f.Type())
			}
		}
	case *types.Signature:
		for _, v := range slices.AppendSeq(slices.Collect(typ.Params().Variables()), typ.Results().Variables()) {
			s.check(way, v.Type())
		}
	case *types.Interface:
		s.checkMethods(way, typ)
	case *types.Map:
		s.check(way, typ.Key())
		s.check(way, typ.Elem())
	case interface{ Elem() types.Type }:
		s.check(way, typ.Elem())
	}
}

func (s *surface) checkNamed(way string, typ *types.Named) {
	for argument := range typ.TypeArgs().Types() {
		s.check(way, argument)
	}
	p := typ.Obj().Pkg()
	if p == nil || !hasPathPrefix(p.Path(), "paxos") || s.seen[typ] {
		return
	}
	s.seen[typ] = true
	if !s.aliased[typ.Obj()] {
		s.t.Errorf("%s has the type %s, which users cannot name: add an alias, or take it out of the signature", way, typ)
		return
	}
	s.checkMembers(way, typ)
}

func (s *surface) checkMembers(way string, typ types.Type) {
	if pointer, ok := typ.(*types.Pointer); ok {
		typ = pointer.Elem()
	}
	s.check(way, typ.Underlying())
	s.checkMethods(way, types.NewPointer(typ))
}

func (s *surface) checkMethods(way string, typ types.Type) {
	for m := range types.NewMethodSet(typ).Methods() {
		if m.Obj().Exported() {
			s.check(way+"."+m.Obj().Name(), m.Type())
		}
	}
}

// goList returns the output of go list in the module's root.
func goList(t *testing.T, args ...string) string {
	t.Helper()
	cmd := exec.Command("go", append([]string{"list", "-buildvcs=false"}, args...)...)
	cmd.Dir = root(t)
	var problems strings.Builder
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, &problems)
	}
	return string(out)
}

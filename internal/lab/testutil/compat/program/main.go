package main

import (
	"bufio"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"log"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
)

const module = "paxos"

func main() {
	log.SetFlags(0)
	exports := map[string]string{}
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		path, file, _ := strings.Cut(in.Text(), " ")
		exports[path] = file
	}
	from := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	p := program{imports: map[string]string{}}
	for path := range exports {
		if !promised(path) {
			continue
		}
		pkg, err := from.Import(path)
		if err != nil {
			log.Fatalf("read the API of %s: %v", path, err)
		}
		if pkg.Name() != "main" {
			p.packages = append(p.packages, pkg)
		}
	}
	slices.SortFunc(p.packages, func(a, b *types.Package) int { return strings.Compare(a.Path(), b.Path()) })
	if _, err := os.Stdout.WriteString(p.source()); err != nil {
		log.Fatal(err)
	}
}

// promised reports whether the compatibility promise covers a package.
func promised(path string) bool {
	return strings.HasPrefix(path, module+"/") && !slices.Contains(strings.Split(path, "/"), "internal")
}

type program struct {
	packages []*types.Package
	imports  map[string]string // import path to name
	body     strings.Builder
}

func (p *program) source() string {
	for _, pkg := range p.packages {
		fmt.Fprintf(&p.body, "\n// %s\n", pkg.Path())
		for _, name := range pkg.Scope().Names() {
			if o := pkg.Scope().Lookup(name); o.Exported() {
				p.use(o)
			}
		}
	}
	imports := ""
	for _, path := range slices.Sorted(maps.Keys(p.imports)) {
		imports += fmt.Sprintf("import %s %q\n", p.imports[path], path)
	}
	return "package main\n\n" + imports + "\nfunc main() {}\n" + p.body.String()
}

// qualify returns the name of a package in the program, and imports it.
func (p *program) qualify(pkg *types.Package) string {
	if p.imports[pkg.Path()] == "" {
		p.imports[pkg.Path()] = fmt.Sprintf("%s%d", pkg.Name(), len(p.imports))
	}
	return p.imports[pkg.Path()]
}

func (p *program) typ(t types.Type) string { return types.TypeString(t, p.qualify) }

// line writes a line, unless it contains an unexported type, which users cannot name either.
func (p *program) line(format string, args ...any) {
	if line := fmt.Sprintf(format+"\n", args...); !unexported.MatchString(line) {
		p.body.WriteString(line)
	}
}

var unexported = regexp.MustCompile(`\b[a-z]+[0-9]+\.[a-z]`)

// use writes one or more declarations that use an exported object.
func (p *program) use(o types.Object) {
	name := p.qualify(o.Pkg()) + "." + o.Name()
	switch o := o.(type) {
	case *types.Const: // does not compile if the value changed: two equal keys
		p.line("var _ = map[bool]int{false: 0, %s == %s: 1}", name, o.Val().ExactString())
		if b, ok := o.Type().(*types.Basic); !ok || b.Info()&types.IsUntyped == 0 {
			p.line("var _ %s = %s", p.typ(o.Type()), name)
		}
	case *types.Var:
		p.line("func _() { var x %s = %s; %s = x }", p.typ(o.Type()), name, name)
	case *types.Func:
		p.line("var _ %s = %s", p.typ(o.Type()), name)
	case *types.TypeName:
		p.useType(name, o.Type())
	}
}

func (p *program) useType(name string, t types.Type) {
	if types.Comparable(t) {
		p.line("func _(a, b %s) bool { return a == b }", name)
	}
	switch u := t.Underlying().(type) {
	case *types.Struct:
		for f := range u.Fields() {
			if f.Exported() {
				p.line("func _(x %s) { var f %s = x.%s; x.%s = f }", name, p.typ(f.Type()), f.Name(), f.Name())
			}
		}
	case *types.Interface:
		p.implement(name, u)
	default:
		p.line("func _(x %s) %s { return %s(x) }", name, p.typ(u), p.typ(u))
		p.line("func _(x %s) %s { return %s(x) }", p.typ(u), name, name)
	}
	if types.IsInterface(t) {
		return
	}
	for _, receiver := range []types.Type{t, types.NewPointer(t)} {
		for m := range types.NewMethodSet(receiver).Methods() {
			if m.Obj().Exported() {
				p.line("func _(x %s) { var _ %s = x.%s }", p.typ(receiver), p.typ(m.Type()), m.Obj().Name())
			}
		}
	}
}

// implement writes a type with exactly the methods of an interface and
// uses it as one: an interface may neither lose nor gain a method.
func (p *program) implement(name string, t *types.Interface) {
	impl := fmt.Sprintf("implementation%d", p.body.Len())
	for m := range t.Methods() {
		if !m.Exported() { // only its own package can implement it
			return
		}
	}
	p.line("type %s struct{}", impl)
	for m := range t.Methods() {
		p.line("func (%s) %s%s { panic(0) }", impl, m.Name(), strings.TrimPrefix(p.typ(m.Type()), "func"))
		p.line("func _(x %s) { var _ %s = x.%s }", name, p.typ(m.Type()), m.Name())
	}
	p.line("var _ %s = %s{}", name, impl)
}

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// target is a system, and what has to compile for it.
type target struct {
	system, machine string
	packages        []string // arguments of 'go list'
}

var (
	everything = []string{"-test", "-tags=integration", "./..."}
	targets    = []target{
		{"darwin", "amd64", everything},
		{"freebsd", "amd64", everything},
		{"openbsd", "amd64", everything},
		{"netbsd", "amd64", everything},
		{"windows", "amd64", []string{"./server/listclient", "./cmd/paxos"}},
		{"js", "wasm", []string{"./internal/lab/sim"}},
	}
)

func main() {
	failed := false
	for _, t := range targets {
		count, err := t.check()
		if err != nil {
			failed = true
			fmt.Fprintf(os.Stderr, "%s/%s:\n%v\n", t.system, t.machine, err)
			continue
		}
		fmt.Printf("%s/%s: %d packages\n", t.system, t.machine, count)
	}
	if failed {
		os.Exit(1)
	}
}

// listed is a package in the output of 'go list'.
type listed struct {
	Dir, ImportPath string
	GoFiles         []string
	ImportMap       map[string]string // of imports to packages, where they differ
	Module          *struct{ Main bool }
	Error           *struct{ Err string }
}

// check type-checks the packages of a target, and returns how many of this module there are.
func (t target) check() (count int, err error) {
	cmd := exec.Command("go", append([]string{"list", "-deps", "-json=Dir,ImportPath,GoFiles,ImportMap,Module,Error"}, t.packages...)...)
	cmd.Env = append(os.Environ(), "GOOS="+t.system, "GOARCH="+t.machine, "CGO_ENABLED=0")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return 0, fmt.Errorf("go list: %w", err)
	}
	checked := map[string]*types.Package{"unsafe": types.Unsafe}
	for list := json.NewDecoder(bytes.NewReader(out)); ; { // each package comes after its imports
		var p listed
		switch err := list.Decode(&p); {
		case err == io.EOF:
			return count, nil
		case err != nil:
			return 0, err
		case p.Error != nil:
			return 0, errors.New(p.Error.Err)
		case p.ImportPath == "unsafe" || strings.HasSuffix(p.ImportPath, ".test"): // the latter is generated
			continue
		}
		if checked[p.ImportPath], err = t.checkPackage(p, checked); err != nil {
			return 0, err
		}
		if p.own() {
			count++
		}
	}
}

// own reports whether the package belongs to this module.
func (p listed) own() bool { return p.Module != nil && p.Module.Main }

func (t target) checkPackage(p listed, checked map[string]*types.Package) (*types.Package, error) {
	files := token.NewFileSet()
	var parsed []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(files, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		parsed = append(parsed, file)
	}
	var errs []error
	config := types.Config{
		Importer: importer(func(path string) (*types.Package, error) {
			if mapped, ok := p.ImportMap[path]; ok {
				path = mapped
			}
			if known := checked[path]; known != nil {
				return known, nil
			}
			return nil, fmt.Errorf("%s is not listed", path)
		}),
		Sizes:            types.SizesFor("gc", t.machine),
		IgnoreFuncBodies: !p.own(),
		Error:            func(err error) { errs = append(errs, err) },
	}
	path, _, _ := strings.Cut(p.ImportPath, " ")     // without the test that it is compiled for
	pkg, _ := config.Check(path, files, parsed, nil) // Error has the errors
	return pkg, errors.Join(errs...)
}

type importer func(path string) (*types.Package, error)

func (i importer) Import(path string) (*types.Package, error) { return i(path) }

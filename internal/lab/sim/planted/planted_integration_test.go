//go:build integration

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestTheBugThatIsNamedIsInTheProgram(t *testing.T) {
	// A tiny program shows that one build has both variants, and that the environment
	// variable selects one.
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":  "module tiny\n\ngo 1.27\n",
		"main.go": "package main\n\nimport \"fmt\"\n\nfunc main() {\n\tfmt.Println(\"right\")\n}\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	bug := mutant{Name: "tiny", File: "main.go", Line: `fmt.Println("right")`, Planted: `fmt.Println("wrong")`}
	file, err := overlay(dir, t.TempDir(), []mutant{bug})
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"": "right\n", "tiny": "wrong\n", "other": "right\n"} {
		cmd := exec.CommandContext(t.Context(), "go", "run", "-overlay", file, ".")
		cmd.Dir, cmd.Env = dir, append(os.Environ(), envPlanted+"="+name, "GOWORK=off")
		if out, err := cmd.CombinedOutput(); err != nil || string(out) != want {
			t.Errorf("%s=%s: %v, %q", envPlanted, name, err, out)
		}
	}
}

package engine

import (
	"bytes"
	"os"
	"reflect"
	"regexp"
	"testing"
)

// go doc does not show the fields of an alias, so its comment must list them.
func TestTheCommentsOfAliasesListAllFields(t *testing.T) {
	var source []byte
	for _, file := range []string{"members.go", "leader.go"} {
		text, err := os.ReadFile(file)
		must(t, err)
		source = append(source, text...)
	}
	for _, value := range []any{Status{}, Member{}, Timing{}, Leader{}} {
		alias := reflect.TypeOf(value)
		comment := regexp.MustCompile(`(//.*\n)+type ` + alias.Name() + ` =`).Find(source)
		for _, field := range reflect.VisibleFields(alias) {
			if field.IsExported() && !bytes.Contains(comment, []byte("//\t"+field.Name+" ")) {
				t.Errorf("the comment of %s lacks the field %s", alias.Name(), field.Name)
			}
		}
	}
}

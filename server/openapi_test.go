package server

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v3"
)

// openAPI is docs/openapi.yaml. testServer.call checks every response against it.
var openAPI = sync.OnceValue(func() *apiDocument {
	d := &apiDocument{compiler: jsonschema.NewCompiler()}
	text, err := os.ReadFile("../docs/openapi.yaml")
	if err == nil {
		err = yaml.Unmarshal(text, &d.root)
	}
	if err = errors.Join(err, d.compiler.AddResource("openapi.json", d.root)); err != nil {
		panic(err)
	}
	return d
})

type apiDocument struct {
	root     any
	mu       sync.Mutex
	compiler *jsonschema.Compiler
}

// find returns the JSON pointer of the object at a path of keys, after references. It is empty if there is none.
func (d *apiDocument) find(keys ...string) (pointer string) {
	at := d.root
	for i, key := range keys {
		object, _ := at.(map[string]any)
		if ref, ok := object["$ref"].(string); ok {
			return d.find(append(strings.Split(ref, "/")[1:], keys[i:]...)...)
		}
		if at = object[key]; at == nil {
			return ""
		}
		pointer += "/" + url.PathEscape(strings.ReplaceAll(key, "/", "~1"))
	}
	return pointer
}

var entryPath = regexp.MustCompile(`^/v1/list/[0-9]+$`)

// check returns how a JSON response violates the document, or nil.
func (d *apiDocument) check(method, path string, status int, body string) error {
	path, method = entryPath.ReplaceAllString(path, "/v1/list/{index}"), strings.ToLower(method)
	pointer := d.find("paths", path, method, "responses", strconv.Itoa(status), "content", "application/json", "schema")
	if pointer == "" && status >= 400 {
		pointer = d.find("components", "schemas", "Failure")
	}
	if pointer == "" {
		return fmt.Errorf("no JSON response with status %d is documented", status)
	}
	d.mu.Lock()
	schema, err := d.compiler.Compile("openapi.json#" + pointer)
	d.mu.Unlock()
	if err != nil {
		return err
	}
	response, err := jsonschema.UnmarshalJSON(strings.NewReader(body))
	if err != nil {
		return err
	}
	return schema.Validate(response)
}

func checkAgainstOpenAPI(t testing.TB, r *http.Response, body string) {
	t.Helper()
	if q := r.Request; r.Header.Get("Content-Type") == "application/json" && q.Method != http.MethodHead {
		if err := openAPI().check(q.Method, q.URL.Path, r.StatusCode, body); err != nil {
			t.Errorf("%s %s: %.200s violates docs/openapi.yaml: %v", q.Method, q.URL.Path, body, err)
		}
	}
}

func TestAResponseThatViolatesTheOpenAPIFileIsNoticed(t *testing.T) {
	for body, status := range map[string]int{
		`{"index": 0}`:                  200,
		`{"index": "0", "instance": 1}`: 200,
		`{"index": 0, "instance": 1}`:   201,
		`{"error": {"code": "new", "message": "", "outcome": "done"}}`: 400,
	} {
		if openAPI().check("POST", "/v1/list", status, body) == nil {
			t.Errorf("%d %s was accepted", status, body)
		}
	}
}

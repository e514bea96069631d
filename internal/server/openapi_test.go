package server

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v3"

	"paxos/internal/lab/testbed"
	"paxos/internal/node"
)

// openAPIURL names the document for the compiler, which would resolve a relative name against the working directory.
const openAPIURL = "file:///openapi.json"

// openAPI is docs/openapi.yaml. testServer.call checks every response against it.
var openAPI = sync.OnceValue(func() *apiDocument {
	d := &apiDocument{compiler: jsonschema.NewCompiler()}
	text, err := os.ReadFile("../../docs/openapi.yaml")
	if err == nil {
		err = yaml.Unmarshal(text, &d.root)
	}
	if err = errors.Join(err, d.compiler.AddResource(openAPIURL, d.root)); err != nil {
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
	_, pointer = d.lookUp(keys...)
	return pointer
}

// lookUp is find that also returns the object.
func (d *apiDocument) lookUp(keys ...string) (at any, pointer string) {
	at = d.root
	for i, key := range keys {
		object, _ := at.(map[string]any)
		if ref, ok := object["$ref"].(string); ok {
			return d.lookUp(append(strings.Split(ref, "/")[1:], keys[i:]...)...)
		}
		if at = object[key]; at == nil {
			return nil, ""
		}
		pointer += "/" + url.PathEscape(strings.ReplaceAll(key, "/", "~1"))
	}
	return at, pointer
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
	return d.validate(pointer, body)
}

// validate returns how a JSON text violates the schema at a pointer, or nil.
func (d *apiDocument) validate(pointer, body string) error {
	d.mu.Lock()
	schema, err := d.compiler.Compile(openAPIURL + "#" + pointer)
	d.mu.Unlock()
	if err != nil {
		return err
	}
	parsed, err := jsonschema.UnmarshalJSON(strings.NewReader(body))
	if err != nil {
		return err
	}
	return schema.Validate(parsed)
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
		`{"instance": 1}`: 200,
		`{"index": 0, "indexes": [0], "instance": 1}`: 200,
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

// eachObject calls visit for every mapping in a part of the document.
func eachObject(at any, path string, visit func(path string, object map[string]any)) {
	switch at := at.(type) {
	case map[string]any:
		visit(path, at)
		for key, child := range at {
			eachObject(child, path+"/"+key, visit)
		}
	case []any:
		for i, child := range at {
			eachObject(child, path+"/"+strconv.Itoa(i), visit)
		}
	}
}

// These forms are valid OpenAPI, but generators of clients get them wrong.
func TestTheOpenAPIFileSuitsGenerators(t *testing.T) {
	eachObject(openAPI().root, "", func(path string, o map[string]any) {
		_, severalTypes := o["type"].([]any)
		switch {
		case o["type"] == "integer" && o["format"] != "int64":
			t.Errorf("%s: an integer without format int64 has 32 bits in Java", path)
		case (o["enum"] != nil || o["const"] != nil) && o["type"] == nil:
			t.Errorf("%s: an enum or a constant needs a type", path)
		case severalTypes || o["oneOf"] != nil || o["anyOf"] != nil:
			t.Errorf("%s: alternatives become unions or wrappers; use one type or none, and if/then/else", path)
		case o["$ref"] != nil && (o["properties"] != nil || o["required"] != nil):
			t.Errorf("%s: generators ignore the fields beside $ref", path)
		}
	})
}

func TestTheOpenAPIFileHasTheHeadersOfTheCluster(t *testing.T) {
	for _, rt := range routes {
		operation := []string{"paths", rt.path, strings.ToLower(rt.method)}
		parameters, _ := openAPI().lookUp(append(operation, "parameters")...)
		var accepted []any
		eachObject(parameters, "", func(_ string, o map[string]any) {
			if ref, ok := o["$ref"].(string); ok {
				name, _ := openAPI().lookUp(append(strings.Split(ref, "/")[1:], "name")...)
				accepted = append(accepted, name)
			}
		})
		for _, header := range []string{headerCluster, headerFounding} {
			inRequest := slices.Contains(accepted, any(header))
			inResponse := openAPI().find(append(operation, "responses", "200", "headers", header)...) != ""
			if want := !rt.open; inRequest != want || inResponse != want {
				t.Errorf("%s %s has %s in the request: %t, in the response: %t; want %t", rt.method, rt.path, header, inRequest, inResponse, want)
			}
		}
	}
}

func TestTheOpenAPIFileAllowsTheSameFieldsTogetherAsTheServer(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		for path, fields := range map[string][]string{
			"/v1/list":      {`"value": {"a": null}`, `"values": [{}, null]`, `"client": 1`, `"seq": 1`, `"atomic": false`, `"if_length": 0`},
			"/v1/members":   {`"add": "127.0.0.1:1"`, `"remove": 2`, `"replace": 2`, `"kind": "learner"`, `"promote": 2`, `"force": true`},
			"/v1/retention": {`"max_bytes": 1`, `"max_entries": 1`, `"max_age_seconds": 1`, `"first": 0`, `"other": 0`},
		} {
			stopped := node.ErrStopped // ends each valid request before it changes anything
			f := newTestServer(t, failing(&stopped), Options{})
			pointer := openAPI().find("paths", path, "post", "requestBody", "content", "application/json", "schema")
			for subset := range 1 << len(fields) {
				var chosen []string
				for i, field := range fields {
					if subset&(1<<i) != 0 {
						chosen = append(chosen, field)
					}
				}
				body := "{" + strings.Join(chosen, ", ") + "}"
				status, _, answer := f.call("POST", path, body)
				if err := openAPI().validate(pointer, body); (err != nil) != (status == http.StatusBadRequest) {
					t.Errorf("POST %s %s: the server returns %s, the document %v", path, body, answer, err)
				}
			}
		}
	})
}

package report

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"paxos/internal/lab/history/judge"
)

const style = `<meta name="viewport" content="width=device-width"><style>
body { font: 15px/1.5 system-ui, sans-serif; margin: 2em auto; padding: 0 1em; max-width: 1200px; color: #222; background: #fff }
table { border-collapse: collapse } th { text-align: left; font-weight: 600 } td, th { padding: .25em 1.2em .25em 0; vertical-align: top }
table.runs { width: 100% } table.runs td, table.runs th { border-bottom: 1px solid #ddd }
.badge { padding: .1em .6em; border-radius: 1em; white-space: nowrap; font-size: 90% }
.valid { background: #d2f2d4; color: #14532d } .invalid { background: #fbd0d0; color: #7f1d1d }
.unknown { background: #fdebc0; color: #713f12 } .none { background: #e5e5e5; color: #444 }
img { width: 100%; height: auto; border: 1px solid #eee } pre { background: #f6f6f6; padding: .8em; overflow: auto; font-size: 13px }
.two { display: flex; flex-wrap: wrap; gap: 3em } a { color: #1d4ed8 } td.name { color: #555 }
</style>`

// head writes the start of a page.
func (m *markup) head(title, style string) {
	m.add(`<!doctype html>
<html lang="en"><head><meta charset="utf-8"><title>%s</title>`, title)
	m.WriteString(style)
	m.WriteString("</head><body>\n")
}

func (m *markup) foot() { m.WriteString("</body></html>\n") }

// indexPage returns a page that lists all runs.
func indexPage(runs []*runFolder) string {
	m := new(markup)
	m.head("paxos torture", style)
	m.add("<h1>Torture runs</h1>\n")
	if len(runs) == 0 {
		m.add("<p>There is no run here yet. <code>paxos torture</code> makes one.</p>\n")
	} else {
		m.add("<table class=\"runs\"><tr><th>Began</th><th>Verdict</th><th>Workload</th><th>Nemesis</th><th>Nodes</th><th>Operations</th><th>Seed</th><th></th></tr>\n")
		for _, p := range runs {
			m.add(`<tr><td>%s</td><td><span class="badge %s">%s</span></td>`, p.Began.Local().Format("2006-01-02 15:04:05"), p.cssClass(), p.summary())
			m.add("<td>%s</td><td>%s</td><td>%s</td>\n<td>", p.setting("workload"), p.setting("nemesis"), p.setting("nodes"))
			if p.Verdict != nil {
				m.add("%d", p.Verdict.Counts.Operations)
			}
			m.add("</td><td>%s</td><td><a href=\"./%s/\">%s</a></td></tr>\n", p.setting("seed"), url.PathEscape(p.Name), p.Name)
		}
		m.add("</table>\n")
	}
	m.foot()
	return m.String()
}

// runPage returns the page of one run.
func runPage(p *runFolder) string {
	m := new(markup)
	m.head(p.Name, style)
	m.add("<p><a href=\"../\">All runs</a></p>\n<h1>%s <span class=\"badge %s\">%s</span></h1>\n", p.Name, p.cssClass(), p.summary())
	if v := p.Verdict; v != nil {
		m.add("<p>%s. %s</p>\n", v.Counts, v.Counts.Legend(len(p.Faults) > 0))
		if v.Explanation != "" {
			m.add("<p>%s</p>\n", v.Explanation)
		}
		if len(v.Witness) > 0 {
			m.add("<pre>%s</pre>\n", v.Witness.Table())
		}
	}
	m.picture(p, latencyFile, "Latency of each operation over time, by outcome")
	m.picture(p, rateFile, "Operations a second over time")
	m.table("Faults", p.Faults)
	m.add("<div class=\"two\">\n")
	if p.Verdict != nil {
		var checks []setting
		for _, c := range p.Verdict.Checks {
			checks = append(checks, setting{c.Name, c.Outcome()})
		}
		m.table("Checks", checks)
	}
	m.table("Numbers", p.Numbers)
	m.table("Options", p.Config)
	m.add("<section><h2>Files</h2><table>")
	for _, name := range p.Files {
		m.add(`<tr><td><a href="./%s">%s</a></td></tr>`, (&url.URL{Path: name}).EscapedPath(), name)
	}
	m.add("</table></section>\n")
	m.add("</div>")
	m.foot()
	return m.String()
}

func (m *markup) picture(p *runFolder, file, what string) {
	if p.hasFile(file) {
		m.add("<p><a href=\"./%s\"><img src=\"./%s\" alt=\"%s\"></a></p>\n", file, file, what)
	}
}

// table writes a table of settings, or nothing if there are none.
func (m *markup) table(title string, all []setting) {
	if len(all) == 0 {
		return
	}
	m.add("<section><h2>%s</h2><table>", title)
	for _, s := range all {
		m.add(`<tr><td class="name">%s</td><td>%s</td></tr>`, s.Name, s.Value)
	}
	m.add("</table></section>\n")
}

// markup builds a page. It does not use html/template: that package calls
// methods by name, so the linker would have to keep every exported method, a
// tenth of the program's code. Servers run the same program.
type markup struct{ strings.Builder }

// add formats text like fmt.Fprintf. It escapes the arguments for use as text or
// in double-quoted attributes.
func (m *markup) add(format string, args ...any) {
	escaped := make([]any, len(args))
	for i, a := range args {
		if _, number := a.(int); number {
			escaped[i] = a
		} else {
			escaped[i] = html.EscapeString(fmt.Sprint(a))
		}
	}
	fmt.Fprintf(m, format, escaped...)
}

// runFolder is the folder of a run.
type runFolder struct {
	Name    string
	Began   time.Time
	Config  []setting
	Verdict *judge.Verdict // nil if the run is still active or was not completed
	Numbers []setting      // other fields of the verdict file
	Faults  []setting      // when each was active, and whom it hit
	Files   []string       // paths relative to the folder
}

// setting is one field of a JSON file.
type setting struct{ Name, Value string }

// cssClass returns the CSS class for the verdict.
func (p *runFolder) cssClass() string {
	if p.Verdict == nil {
		return "none"
	}
	return map[judge.Validity]string{judge.Valid: "valid", judge.Invalid: "invalid", judge.Unknown: "unknown"}[p.Verdict.Valid]
}

// summary returns the verdict as text.
func (p *runFolder) summary() string {
	return map[string]string{"valid": "all checks passed", "invalid": "a check failed", "unknown": "not known", "none": "no verdict"}[p.cssClass()]
}

// hasFile reports whether the run has a file of that name.
func (p *runFolder) hasFile(name string) bool { return slices.Contains(p.Files, name) }

// setting returns a value from config.json.
func (p *runFolder) setting(name string) string {
	for _, s := range p.Config {
		if s.Name == name {
			return s.Value
		}
	}
	return ""
}

// runsIn returns the runs in a folder, newest first. It skips other folders.
func runsIn(dir fs.FS) ([]*runFolder, error) {
	entries, err := fs.ReadDir(dir, ".")
	if err != nil {
		return nil, fmt.Errorf("list the runs: %w", err)
	}
	var runs []*runFolder
	for _, e := range entries {
		if !e.IsDir() {
			continue
		}
		if p, err := readRun(dir, e.Name()); err == nil {
			runs = append(runs, p)
		}
	}
	slices.SortFunc(runs, func(a, b *runFolder) int {
		return cmp.Or(b.Began.Compare(a.Began), strings.Compare(b.Name, a.Name))
	})
	return runs, nil
}

// errNoRun is returned for a folder that is not a run's folder.
var errNoRun = errors.New("this folder has no " + ConfigFile + " and no " + HistoryFile)

// readRun reads a run's folder. It treats damaged files as missing.
func readRun(dir fs.FS, name string) (*runFolder, error) {
	p := &runFolder{Name: name}
	info, err := fs.Stat(dir, name)
	if err != nil {
		return nil, err
	}
	p.Began = info.ModTime()
	if p.Files, err = filesIn(dir, name); err != nil {
		return nil, err
	}
	if !p.hasFile(ConfigFile) && !p.hasFile(HistoryFile) {
		return nil, errNoRun
	}
	p.Config = settingsOf(dir, path.Join(name, ConfigFile), nil)
	if t, err := time.Parse(time.RFC3339Nano, p.setting("began")); err == nil {
		p.Began = t
	}
	var v judge.Verdict
	if text, err := readSmall(dir, path.Join(name, VerdictFile)); err == nil && json.Unmarshal(text, &v) == nil {
		p.Verdict = &v
		p.Numbers = settingsOf(dir, path.Join(name, VerdictFile), []string{"valid", "checks", "counts", "explanation", "witness", "dir", "model"})
		for i, s := range p.Numbers {
			p.Numbers[i] = readable(s)
		}
	}
	var bands []Band
	if text, err := readSmall(dir, path.Join(name, NemesisFile)); err == nil && json.Unmarshal(text, &bands) == nil {
		for _, b := range bands {
			p.Faults = append(p.Faults, setting{fmt.Sprintf("%.1f to %.1f s", seconds(b.From), seconds(b.To)), b.Kind + ": " + b.Text})
		}
	}
	return p, nil
}

// numbers has the names and formats for people of the fields in a verdict file.
var numbers = map[string]struct{ name, format string }{
	"seconds":             {"time to check the history", "%.2f s"},
	"run_seconds":         {"duration of load and faults", "%.1f s"},
	"rate":                {"successful operations", "%.0f per second"},
	"unavailable_seconds": {"time to the first append after the faults", "%.2f s"},
	"longest_gap_seconds": {"longest time without a successful operation", "%.2f s"},
	"harm":                {"faults", "%.0f"},
	"disk_ends":           {"processes that a full disk has stopped", "%.0f"},
}

// readable returns a field of a verdict file as it is shown.
func readable(s setting) setting {
	n, err := strconv.ParseFloat(s.Value, 64)
	if known, ok := numbers[s.Name]; ok && err == nil {
		return setting{known.name, fmt.Sprintf(known.format, n)}
	}
	return setting{strings.ReplaceAll(s.Name, "_", " "), s.Value}
}

// filesIn returns the files of a run, including its logs.
func filesIn(dir fs.FS, name string) (files []string, err error) {
	for _, sub := range []string{".", LogsFolder} {
		entries, err := fs.ReadDir(dir, path.Join(name, sub))
		if err != nil && (sub == "." || !errors.Is(err, fs.ErrNotExist)) {
			return nil, fmt.Errorf("list the files of a run: %w", err)
		}
		for _, e := range entries {
			if e.Type().IsRegular() {
				files = append(files, path.Join(sub, e.Name()))
			}
		}
	}
	return files, nil
}

// maxJSON is the number of bytes read from a JSON file at most.
const maxJSON = 4 << 20

func readSmall(dir fs.FS, name string) ([]byte, error) {
	f, err := dir.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, maxJSON))
}

// settingsOf returns the fields of a JSON object in their order in the file.
func settingsOf(dir fs.FS, name string, without []string) (all []setting) {
	text, err := readSmall(dir, name)
	if err != nil {
		return nil
	}
	d := json.NewDecoder(strings.NewReader(string(text)))
	if t, err := d.Token(); err != nil || t != json.Delim('{') {
		return nil
	}
	for d.More() {
		key, err := d.Token()
		var value json.RawMessage
		if err != nil || d.Decode(&value) != nil {
			return all
		}
		if k := fmt.Sprint(key); !slices.Contains(without, k) {
			all = append(all, setting{k, plain(value)})
		}
	}
	return all
}

// plain formats a JSON value for people: without quotes, and lists with commas.
func plain(value json.RawMessage) string {
	var text string
	if json.Unmarshal(value, &text) == nil {
		return text
	}
	var list []string
	if json.Unmarshal(value, &list) == nil {
		return strings.Join(list, ", ")
	}
	return string(value)
}

// NewHandler returns a read-only handler for the runs in a folder: / lists them,
// newest first, /NAME/ shows a run, and /NAME/FILE returns one of its files. Use the
// file system of an os.Root as dir to prevent access to files outside of the folder.
func NewHandler(dir fs.FS) http.Handler {
	s := &site{dir: dir}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", s.index)
	mux.HandleFunc("GET /{run}/{$}", s.run)
	mux.HandleFunc("GET /{run}/{file...}", s.file)
	// Restrict pages to what they need. porcupine's page has inline scripts and styles.
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", "default-src 'none'; img-src 'self' data:; style-src 'unsafe-inline'; script-src 'unsafe-inline'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'")
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-cache")
		mux.ServeHTTP(w, r)
	})
}

type site struct{ dir fs.FS }

func (s *site) index(w http.ResponseWriter, _ *http.Request) {
	runs, err := runsIn(s.dir)
	if err != nil {
		failed(w, err)
		return
	}
	page(w, indexPage(runs))
}

// open returns the run that a request names. If there is none, it answers the request and returns nil.
func (s *site) open(w http.ResponseWriter, r *http.Request) *runFolder {
	name := r.PathValue("run")
	if !fs.ValidPath(name) {
		http.NotFound(w, r)
		return nil
	}
	p, err := readRun(s.dir, name)
	if err != nil {
		failed(w, err)
		return nil
	}
	return p
}

func (s *site) run(w http.ResponseWriter, r *http.Request) {
	if p := s.open(w, r); p != nil {
		page(w, runPage(p))
	}
}

// kinds maps file extensions to content types. All other files are sent as text.
var kinds = map[string]string{".svg": "image/svg+xml", ".html": "text/html; charset=utf-8", ".json": "application/json"}

// file sends a file of a run, but never a file of its stores.
func (s *site) file(w http.ResponseWriter, r *http.Request) {
	p, name := s.open(w, r), r.PathValue("file")
	switch {
	case p == nil:
	case !p.hasFile(name):
		http.NotFound(w, r)
	default:
		w.Header().Set("Content-Type", cmp.Or(kinds[path.Ext(name)], "text/plain; charset=utf-8"))
		http.ServeFileFS(w, r, s.dir, path.Join(p.Name, name))
	}
}

func failed(w http.ResponseWriter, err error) {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, errNoRun) {
		http.Error(w, "There is no such run.", http.StatusNotFound)
		return
	}
	http.Error(w, "The run can't be read: "+err.Error(), http.StatusInternalServerError)
}

func page(w http.ResponseWriter, text string) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	_, _ = w.Write([]byte(text)) // fails if the client has disconnected
}

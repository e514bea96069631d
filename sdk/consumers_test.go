//go:build integration

package sdk

import (
	"net/http"
	"regexp"
)

func aCursorContinuesOnlyInItsOwnList(w *world) {
	w.gets(appends("0"), "0")
	backup, err := w.send(http.MethodGet, "/v1/backup", "")
	must(w, err)
	w.gets(appends("1", "2"), "1 2")
	saved := w.gets(reads(0, 2), "0=0 1=1").Cursor
	if !regexp.MustCompile(`^1@[0-9a-f]{16}\.[0-9a-f]{16}$`).MatchString(saved) {
		w.Fatalf("the cursor is %q, which the other languages cannot read", saved)
	}

	w.open(w.Addresses(), token)
	w.gets(watches("first").after(saved+"\n"), "")
	if watch, read := w.gets(watched(1), "2=2"), w.gets(reads("first", 0).after(saved), "2=2"); watch.Cursor != read.Cursor {
		w.Errorf("a watch has the cursor %q, and a read %q", watch.Cursor, read.Cursor)
	}
	w.gets(trims(3), "3")
	w.gets(reads("first", 0).after(saved), "trimmed 3")

	w.restore(backup)
	w.post("/v1/list", `{"values": [7, 8, 9]}`)
	w.open(w.Addresses(), token)
	var current string
	for range 2 { // before and after the client has learned its cluster
		w.gets(watches("first").after(saved), "")
		w.gets(watched(1), "other cluster")
		w.gets(reads("first", 0).after(saved), "other cluster")
		current = w.gets(reads("first", 0), "0=0 1=7 2=8 3=9").Cursor
	}
	founding := len(saved) - 16 // where its id begins
	w.gets(reads("first", 0).after(current[:founding]+saved[founding:]), "other cluster")
}

// There are more rounds than a browser has connections, so each watch must release its own.
func aWaitingWatchCanBeEnded(w *world) {
	for i, index := range numbers(0, 7) {
		w.gets(appends("1"), index)
		w.gets(watches(i), "")
		w.gets(watched(1), index+"=1")
		w.gets(request{Op: "interrupt"}, "")
	}
}

package wal

import "testing"

// logWithTwoRecords returns the options of a closed log.
func logWithTwoRecords(t *testing.T) Options {
	mem := newMem(t, 1)
	l, _, _ := open(t, mem, Position{})
	commit(t, l, "a", "b")
	must(t, l.Close())
	return options(mem)
}

func TestANilReplaySkipsTheRecords(t *testing.T) {
	opens := map[string]func(Options) (*Log, error){
		"Open": func(o Options) (*Log, error) {
			l, _, err := Open(o, Position{}, nil)
			return l, err
		},
		"Salvage": func(o Options) (*Log, error) { return Salvage(o, Position{}, nil) },
	}
	for name, reopen := range opens {
		t.Run(name, func(t *testing.T) {
			o := logWithTwoRecords(t)
			l, err := reopen(o)
			must(t, err)
			commit(t, l, "c")
			must(t, l.Close())
			_, records, _ := open(t, o.FS, Position{})
			wantRecords(t, records, "a", "b", "c")
		})
	}
}

func TestCheckWithANilReplayCountsAndValidatesTheRecords(t *testing.T) {
	o := logWithTwoRecords(t)
	if report, err := Check(o, Position{}, nil); err != nil || report.Records != 2 {
		t.Errorf("got %+v, %v, want 2 records", report, err)
	}
	data := readFile(t, o.FS, segmentPath(1))
	data[headerBytes+PayloadAt]++
	writeFile(t, o.FS, segmentPath(1), data)
	_, err := Check(o, Position{}, nil)
	wantCorrupt(t, err, segmentPath(1), headerBytes)
}

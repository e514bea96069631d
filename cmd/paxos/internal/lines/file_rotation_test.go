package lines

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/go-hclog"

	"paxos/protocol"
)

// Parts of the warnings.
const (
	warnsRepeats   = "may repeat"
	warnsTruncated = "was truncated"
	warnsDeleted   = "deleted right after"
	warnsRemoved   = "removed or emptied"
)

// rotating is a File whose values are their indexes, and an operator who rotates it.
type rotating struct {
	*File
	t        *testing.T
	path     string
	ifGone   IfGone
	next     uint64
	archived string // the content of the files before path.1
	warnings strings.Builder
}

func newRotating(t *testing.T) *rotating {
	r := &rotating{t: t, path: filepath.Join(t.TempDir(), "values")}
	r.boot("first")
	r.start()
	return r
}

// replace sets a variable until the test ends.
func replace[T any](t *testing.T, variable *T, value T) {
	usual := *variable
	*variable = value
	t.Cleanup(func() { *variable = usual })
}

func (r *rotating) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rotating) boot(id string) { replace(r.t, &bootID, func() string { return id }) }

func (r *rotating) start() {
	f, err := OpenFile(r.path, r.ifGone, storeNamed("a"), hclog.New(&hclog.LoggerOptions{Output: &r.warnings, Level: hclog.Warn}))
	r.must(err)
	r.File = f
	r.next, _ = f.Next()
}

func blockOf(from, to uint64) (block []byte) {
	for i := from; i < to; i++ {
		block = protocol.AppendPayload(block, fmt.Append(nil, i))
	}
	return block
}

func (r *rotating) writeTo(end uint64) {
	for ; r.next < end; r.next++ {
		r.must(r.Write(r.next, 1, blockOf(r.next, r.next+1)))
	}
}

func (r *rotating) kill() {
	r.err = os.ErrClosed // so that nothing is synced
	_ = r.Close()
}

// duringWrite replaces the next write to the file.
func (r *rotating) duringWrite(write func(*os.File, []byte) (int, error)) {
	replace(r.t, &appendTo, func(file *os.File, text []byte) (int, error) {
		appendTo = (*os.File).Write
		return write(file, text)
	})
}

// killAfter kills the run when it has written some bytes of the next two values.
func (r *rotating) killAfter(bytes int) {
	r.duringWrite(func(file *os.File, text []byte) (int, error) {
		n, err := file.Write(text[:bytes])
		return n, errors.Join(err, os.ErrClosed)
	})
	_ = r.Write(r.next, 2, blockOf(r.next, r.next+2))
	r.kill()
}

func (r *rotating) read(suffix string) string {
	text, _ := os.ReadFile(r.path + suffix) // a missing file has no values
	return string(text)
}

func (r *rotating) archive() {
	r.archived += r.read(".1")
	r.must(os.RemoveAll(r.path + ".1"))
}

func (r *rotating) rename() {
	r.must(os.Rename(r.path, r.path+".1"))
	r.must(os.WriteFile(r.path, nil, 0o600))
}

func (r *rotating) compress() {
	r.rename()
	r.archive()
}

func (r *rotating) copyTruncate() {
	r.archived += r.read("")
	r.must(os.Truncate(r.path, 0))
}

// finish writes the values below 8, and checks the content of all files, with commas for line ends, and the warnings.
func (r *rotating) finish(want string, warnings ...string) {
	r.t.Helper()
	r.writeTo(8)
	r.must(r.Close())
	if got := strings.ReplaceAll(r.archived+r.read(".1")+r.read(""), "\n", ","); got != want || r.read("") == "" {
		r.t.Errorf("the files have %q, the last one %q; want %q", got, r.read(""), want)
	}
	logged := r.warnings.String()
	matches := strings.Count(logged, "\n") == len(warnings)
	for _, w := range warnings {
		matches = matches && strings.Contains(logged, w)
	}
	if !matches {
		r.t.Errorf("warnings: %s\nwant %q", logged, warnings)
	}
}

const eachOnce = "0,1,2,3,4,5,6,7,"

func TestARunFollowsARotation(t *testing.T) {
	settle := func(r *rotating) {
		for range settlePolls {
			r.must(r.Poll())
		}
	}
	before := func(rotate func(*rotating)) func(*rotating) {
		return func(r *rotating) {
			r.duringWrite(func(file *os.File, text []byte) (int, error) { rotate(r); return file.Write(text) })
		}
	}
	for name, c := range map[string]struct {
		rotate   func(*rotating)
		want     string
		warnings []string
	}{
		"renamed":                      {(*rotating).rename, eachOnce, nil},
		"renamed, and not created":     {func(r *rotating) { r.must(os.Rename(r.path, r.path+".1")) }, eachOnce, nil},
		"renamed within a write":       {before((*rotating).rename), eachOnce, nil},
		"compressed while idle":        {func(r *rotating) { settle(r); r.compress() }, eachOnce, nil},
		"compressed later":             {func(r *rotating) { r.rename(); settle(r); r.archive() }, eachOnce, nil},
		"compressed soon":              {func(r *rotating) { r.rename(); r.must(r.Poll()); r.archive() }, eachOnce, []string{warnsDeleted}},
		"compressed within a write":    {before((*rotating).compress), "0,1,2,4,5,6,7,", []string{warnsDeleted}},
		"truncated":                    {(*rotating).copyTruncate, eachOnce, []string{warnsTruncated}},
		"truncated within a write":     {before((*rotating).copyTruncate), eachOnce, []string{warnsTruncated}},
		"killed after the new file":    {func(r *rotating) { r.rename(); r.must(r.Poll()); r.kill(); r.archive(); r.start() }, eachOnce, nil},
		"replaced by a file with text": {func(r *rotating) { r.rename(); r.must(os.WriteFile(r.path, []byte("x"), 0o600)) }, eachOnce, []string{"kept_as"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRotating(t)
			r.writeTo(3)
			c.rotate(r)
			r.finish(c.want, c.warnings...)
		})
	}
}

func TestAStartFollowsARotation(t *testing.T) {
	for name, c := range map[string]struct {
		stop  func(*rotating)
		doubt string // the content of the files if the rotated one is gone, and the start cannot know its end
	}{
		"stopped":                       {stop: func(r *rotating) { r.must(r.Close()); r.boot("second") }},
		"killed":                        {stop: (*rotating).kill},
		"killed twice":                  {stop: func(r *rotating) { r.kill(); r.start(); r.must(r.Write(3, 0, nil)); r.kill() }},
		"killed after a flush":          {stop: func(r *rotating) { r.must(r.Flush(3)); r.kill() }},
		"killed, with a torn tail file": {func(r *rotating) { r.kill(); r.must(os.Truncate(r.path+tailSuffix, 9)) }, "0,1,2,1,2,3,4,5,6,7,"},
		"killed before a write":         {func(r *rotating) { r.killAfter(0) }, eachOnce},
		"killed within a write":         {func(r *rotating) { r.killAfter(3) }, "0,1,2,3,43,4,5,6,7,"},
		"killed after a write":          {func(r *rotating) { r.killAfter(4) }, "0,1,2,3,4,3,4,5,6,7,"},
		"killed, then stopped":          {func(r *rotating) { r.killAfter(2); r.start(); r.must(r.Flush(3)); r.must(r.Close()) }, "0,1,2,3,3,4,5,6,7,"},
		"power fails, data lost":        {func(r *rotating) { r.kill(); r.must(os.Truncate(r.path, 4)); r.boot("second") }, "0,1,1,2,3,4,5,6,7,"},
		"power fails, tail lost":        {func(r *rotating) { r.kill(); r.must(os.Remove(r.path + tailSuffix)); r.boot("second") }, "0,1,2,1,2,3,4,5,6,7,"},
	} {
		restart := func(t *testing.T, rotate func(*rotating)) *rotating {
			r := newRotating(t)
			r.writeTo(3)
			c.stop(r)
			rotate(r)
			r.start()
			return r
		}
		t.Run(name+", renamed", func(t *testing.T) { restart(t, (*rotating).rename).finish(eachOnce) })
		for how, rotate := range map[string]func(*rotating){
			"compressed": (*rotating).compress,
			"truncated":  (*rotating).copyTruncate,
			"given an unrelated name": func(r *rotating) { // it must not be written to: it could be any file
				r.archived = r.read("")
				r.must(os.Rename(r.path, filepath.Join(filepath.Dir(r.path), "other")))
			},
			"its inode reused": func(r *rotating) {
				r.copyTruncate()
				r.must(os.Rename(r.path, r.path+".gz"))
				r.must(os.WriteFile(r.path+".gz", []byte("another content"), 0o600))
			},
		} {
			t.Run(name+", "+how, func(t *testing.T) {
				if r := restart(t, rotate); c.doubt == "" {
					r.finish(eachOnce, warnsRemoved)
				} else {
					r.finish(c.doubt, warnsRemoved, warnsRepeats)
				}
			})
		}
	}
}

// The tail file may have reached the disk without the values, and no new boot shows that.
func TestAVolumeThatFailsWithoutARebootCausesNoGap(t *testing.T) {
	for name, before := range map[string]func(*rotating){
		"a new file":                   func(r *rotating) { r.writeTo(3); r.kill() },
		"a single write":               func(r *rotating) { r.writeTo(1); r.kill() },
		"a synced file":                func(r *rotating) { r.writeTo(2); r.must(r.Flush(2)); r.writeTo(3); r.kill() },
		"killed after its first write": func(r *rotating) { r.killAfter(4); r.start(); r.killAfter(0) },
	} {
		for _, renamed := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, renamed: %t", name, renamed), func(t *testing.T) {
				r := newRotating(t)
				before(r)
				r.must(os.Truncate(r.path, r.tail.After.Offset)) // what is synced
				if renamed {
					r.rename()
				}
				r.start()
				r.finish(eachOnce)
			})
		}
	}
}

func TestARotationAfterAKillInTheFirstWriteWarnsOfRepeats(t *testing.T) {
	r := newRotating(t)
	r.killAfter(2)
	r.compress()
	r.start()
	r.finish("0,"+eachOnce, warnsRepeats)
}

func TestARotationGetsTimeToCreateTheFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRotating(t)
		r.writeTo(3)
		r.must(os.Rename(r.path, r.path+".1"))
		written := make(chan error)
		go func() { written <- r.Write(3, 1, blockOf(3, 4)) }()
		synctest.Wait()
		r.must(os.WriteFile(r.path, nil, 0o600))
		r.must(<-written)
		r.next++
		r.finish(eachOnce)
	})
}

func TestAFileWithoutItsPositionBeginsAnew(t *testing.T) {
	r := newRotating(t)
	r.writeTo(3)
	r.kill()
	r.must(errors.Join(os.Truncate(r.path, 0), os.Remove(r.path+positionSuffix)))
	r.start()
	r.must(r.Flush(0)) // saves the position that the tail of the first run follows
	r.kill()
	r.start()
	r.finish(eachOnce)
}

func TestBeginIfGoneContinuesOnlyAFileThatItFinds(t *testing.T) {
	remove := func(r *rotating) { r.must(os.Remove(r.path)) }
	idle := func(r *rotating) { r.rename(); r.start(); r.must(errors.Join(r.Flush(3), r.Close())) }
	for name, c := range map[string]struct {
		change  func(*rotating)
		resumes bool
		want    string
	}{
		"removed":                 {remove, false, eachOnce},
		"emptied":                 {func(r *rotating) { r.must(os.Truncate(r.path, 0)) }, false, eachOnce},
		"its inode reused":        {func(r *rotating) { r.rename(); r.must(os.WriteFile(r.path+".1", []byte("another,"), 0o600)) }, false, "another," + eachOnce},
		"renamed":                 {(*rotating).rename, true, eachOnce},
		"left empty":              {idle, true, eachOnce},
		"left empty, and renamed": {func(r *rotating) { idle(r); r.must(os.Rename(r.path, r.path+".2")) }, true, eachOnce},
		"left empty, and removed": {func(r *rotating) { idle(r); remove(r) }, false, "0,1,2," + eachOnce},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRotating(t)
			r.writeTo(3)
			r.must(r.Close())
			r.ifGone = BeginIfGone
			c.change(r)
			r.start()
			if _, resumes := r.Next(); resumes != c.resumes {
				t.Errorf("resumes: %v", resumes)
			}
			r.finish(c.want)
		})
	}
}

func TestANewFileOfAnotherUserIsPutAside(t *testing.T) {
	const readOnly = 0o400
	replace(t, &openFile, func(path string, flags int, mode os.FileMode) (*os.File, error) {
		if info, err := os.Stat(path); err == nil && info.Mode() == readOnly { // also for root
			return nil, syscall.EACCES
		}
		return os.OpenFile(path, flags, mode)
	})
	for _, restart := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r := newRotating(t)
			r.writeTo(3)
			r.rename()
			r.must(os.Chmod(r.path, readOnly))
			if restart {
				r.kill()
				r.start()
			}
			r.finish(eachOnce, "kept_as")
		})
	}
}

// files returns the contents of the folder.
func (r *rotating) files() map[string]string {
	paths, _ := filepath.Glob(r.path + "*")
	all := map[string]string{}
	for _, path := range paths {
		all[path] = r.read(strings.TrimPrefix(path, r.path))
	}
	return all
}

type readerFunc func([]byte, int64) (int, error)

func (f readerFunc) ReadAt(p []byte, offset int64) (int, error) { return f(p, offset) }

func TestAFailedReadChangesNothing(t *testing.T) {
	reads, failing := 0, 0
	var r *rotating
	var atFailure map[string]string
	fails := func() bool {
		if reads++; reads == failing {
			atFailure = r.files()
		}
		return reads == failing
	}
	replace(t, &readerOf, func(file *os.File) io.ReaderAt {
		return readerFunc(func(p []byte, offset int64) (int, error) {
			if fails() {
				return 0, syscall.EIO
			}
			return file.ReadAt(p, offset)
		})
	})
	replace(t, &readFile, func(path string) ([]byte, error) {
		if fails() {
			return nil, syscall.EIO
		}
		return os.ReadFile(path)
	})
	store := func() (string, error) {
		if fails() {
			return "", syscall.EIO
		}
		return "a", nil
	}
	for _, renamed := range []bool{false, true} {
		for n := 1; n == 1 || atFailure != nil; n++ { // until a run has fewer reads
			r = newRotating(t)
			r.writeTo(2)
			r.must(r.Flush(2))
			r.writeTo(3)
			r.killAfter(3)
			if renamed {
				r.rename()
			}
			atFailure = nil
			failing = reads + n
			f, err := OpenFile(r.path, r.ifGone, store, r.log)
			if err == nil {
				err = errors.Join(f.Write(3, 2, blockOf(3, 5)), f.Close())
			}
			failing = 0
			if atFailure == nil {
				r.must(err)
			} else if !errors.Is(err, syscall.EIO) || !maps.Equal(r.files(), atFailure) {
				t.Fatalf("read %d: %v; the files were %q, and are %q", n, err, atFailure, r.files())
			}
			r.start()
			r.finish(eachOnce)
		}
	}
}

func TestPollChangesNothingBeforeTheFirstWrite(t *testing.T) {
	r := newRotating(t)
	before := r.files()
	r.must(errors.Join(r.Poll(), r.Close()))
	if after := r.files(); !maps.Equal(before, after) {
		t.Errorf("the files are %q", after)
	}
}

package compat

import (
	"archive/tar"
	"bytes"
	"embed"
	"errors"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"paxos/internal/lab/testutil/needs"
	"paxos/internal/sys/platform"
)

// fixtures has a folder for a format. format1 contains stores that release ce0071a wrote, each after a clean
// stop and after kill -9, with the acknowledged values, and backups:
//
//   - roles: an acceptor, a proposer and a learner of the cluster "format-1";
//   - server: a list server at 127.77.0.1:5001;
//   - engine: a node of an engine at 127.77.0.1:5002 with the state machine of the engine's tests;
//   - votes: the store of a list server, server-2, with votes in its database that are no longer
//     in the log, and the file votes, which lists them: instance, ballot and CRC-32C of the value.
//
// format6 contains 48c2d5a3, and format8 contains trimmed: a list server at 127.77.0.1:5003 with large
// values, after a clean stop and after kill -9, with its retained values and a backup. That release wrote
// the first. The list of the second has a policy of 1,500 entries. format9 contains batches: the same
// files, of a list with objects, atomic batches and failed conditions. It also contains 1e35144e, which
// that release wrote: the same files, of a trimmed list with a large value and a batch. format10
// contains founded: the same files, of a list of numbers with the founding id 30154b439a2c3370. format11
// contains learned: the same files, and a killed learner; the killed stores have all decisions only in their logs.
// format12 contains erased: the same files, with placeholders for trimmed values. It also contains positioned:
// a node at 127.77.0.1:5004 with one command, whose image reaches beyond it. format13 contains sections: the
// same files as erased, of a list whose chunks have indexes, in the log and in the database. It also contains 50ec0114,
// which that release wrote: the same files as 1e35144e, and in output the files of a killed learner's --out with the values 1 to 20.
// format14 contains 322d37d8, df174300, ca40d62a and 44c0b353, which those releases wrote: the same files as 50ec0114.
//
// format7 contains recovering: the store of an acceptor, acceptor-1, whose log was salvaged. format14
// also contains unread: the same, but the segment with its two votes only could not be read.
//
//go:embed format1 format6 format7 format8 format9 format10 format11 format12 format13 format14
var fixtures embed.FS

// Unpack extracts one of the fixtures and returns its directory. The addresses of the
// stores are fixed, so other processes that unpack the same fixture wait until the test has ended.
func Unpack(t testing.TB, name string) (dir string) {
	t.Helper()
	needs.LittleEndian(t, "such a machine wrote the fixtures' databases")
	dir = t.TempDir()
	if platform.Of(dir) == (platform.OS{}) { // a simulated network belongs to one test
		alone(t, name)
	}
	paths, _ := fs.Glob(fixtures, "*/"+name+".tar.zst")
	if len(paths) != 1 {
		t.Fatalf("%d fixtures have the name %s", len(paths), name)
	}
	packed, err := fixtures.ReadFile(paths[0])
	if err != nil {
		t.Fatal(err)
	}
	archive, err := zstd.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	for r := tar.NewReader(archive); ; {
		header, err := r.Next()
		if errors.Is(err, io.EOF) {
			return dir
		}
		if err == nil {
			err = unpack(filepath.Join(dir, filepath.FromSlash(header.Name)), header, r)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func unpack(path string, header *tar.Header, content io.Reader) error {
	if header.Typeflag == tar.TypeDir {
		return os.MkdirAll(path, 0o755)
	}
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	return errors.Join(err, file.Close())
}

// alone holds a lock on a fixture, valid for the entire host, until the test ends.
func alone(t testing.TB, name string) {
	t.Helper()
	for end := time.Now().Add(3 * time.Minute); ; time.Sleep(50 * time.Millisecond) {
		l, err := net.Listen("unix", "@paxos-format1-"+name)
		if err == nil {
			t.Cleanup(func() { l.Close() })
			return
		}
		if time.Now().After(end) {
			t.Fatalf("another test has the fixture %s: %v", name, err)
		}
	}
}

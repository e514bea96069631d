package recovery

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/bits"
	"os"
	"path/filepath"
	"strconv"

	"paxos/vfs"
)

// Journal is the state of an import. It is kept in a file, so that the import can be restarted
// and appends no value twice. This relies on the session: the list applies number n of a
// session once, and only after n-1. So the session and its Offset must be in the journal
// before the first value is sent in it. Done may be out of date, because
// values that are sent again keep their indexes. But they must be the same values, so the
// journal records values before they are sent. A session that the list has dropped is replaced
// only while Done equals Ahead: another session would append the values in doubt again.
//
// Only one process at a time can use a journal. It holds a lock on PATH.lock from
// [LoadJournal] to [Journal.Close]. The lock file is empty and is not removed; it may
// be deleted when no import is running.
type Journal struct {
	Format   int    `json:"format"`    // 1, or 2 with an Offset
	Cluster  string `json:"cluster"`   // that the values are sent to
	Nonce    string `json:"nonce"`     // of the session, in hex
	Session  uint64 `json:"session"`   // 0: nothing was sent yet
	Done     uint64 `json:"done"`      // appended values
	Sum      uint32 `json:"sum"`       // CRC-32C of their lines, to recognize the file
	Ahead    uint64 `json:"ahead"`     // values that may have been sent
	SumAhead uint32 `json:"sum_ahead"` // CRC-32C of their lines
	Last     uint64 `json:"last"`      // index of the last value whose index is known
	Complete bool   `json:"complete"`  // the whole file was appended

	Founding string `json:"founding,omitempty"`  // of Cluster; empty: unknown
	Offset   uint64 `json:"offset,omitempty"`    // values that were appended in earlier sessions
	SumFirst uint32 `json:"sum_first,omitempty"` // CRC-32C of the first value's line; 0: unknown
	Sums     string `json:"sums,omitempty"`      // the same of the first 2, 4, 8... values, with 8 hex digits each

	// The settings that have turned lines into values. Others are accepted if they give the same sums.
	MaxValue int    `json:"max_value,omitempty"` // see Import.MaxValue; 0: unknown
	Lenient  bool   `json:"lenient,omitempty"`   // see Import.Lenient
	Strict   uint64 `json:"strict,omitempty"`    // with Lenient: values that earlier runs have read without it, and so without comments

	path string
	lock io.Closer
}

const (
	journalFormat = 1
	// offsetFormat keeps releases before 0.6 from a journal whose Offset they would ignore and erase.
	offsetFormat = 2
)

// LoadJournal locks and reads a journal. If there is none, it creates one for a cluster, with a
// random nonce, and makes it durable. The error wraps [vfs.ErrLocked] if another process uses the
// journal. The caller must close the journal.
func LoadJournal(path, cluster string) (*Journal, error) {
	lock, err := vfs.OS{}.Lock(path + ".lock")
	if errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("another import runs with the journal %s; wait until it ends: %w", path, err)
	}
	if err != nil {
		return nil, fmt.Errorf("lock the import journal: %w", err)
	}
	j, err := loadJournal(path, cluster)
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	j.lock = lock
	return j, nil
}

// loadJournal is LoadJournal with the lock held.
func loadJournal(path, cluster string) (*Journal, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		j := &Journal{Format: journalFormat, Cluster: cluster, Nonce: newNonce(), path: path}
		return j, j.Save()
	}
	if err != nil {
		return nil, err
	}
	j := &Journal{path: path}
	switch err := json.Unmarshal(text, j); {
	case err != nil:
		return nil, fmt.Errorf("%s is not an import journal: %w", path, err)
	case j.Format != journalFormat && j.Format != offsetFormat:
		return nil, fmt.Errorf("%s: unsupported journal format %d, want %d or %d", path, j.Format, journalFormat, offsetFormat)
	case j.Cluster != cluster:
		return nil, j.otherList("cluster", j.Cluster, cluster)
	}
	if _, err := parseNonce(j.Nonce); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	// An import that was killed may not have synced the folder.
	return j, vfs.OS{}.SyncDir(filepath.Dir(path))
}

// otherList returns the error for a list that has another id of some kind than the journal.
func (j *Journal) otherList(kind, recorded, found string) error {
	return fmt.Errorf("%s is the journal of an import into %s %s, not %s. If this list has none of the values, choose another --journal. "+
		"A restored list may have some, and a new journal would append them again: %s", j.path, kind, recorded, found, importTheRest)
}

// Close releases the journal. It does not save it.
func (j *Journal) Close() error { return j.lock.Close() }

func newNonce() string {
	var nonce [16]byte
	rand.Read(nonce[:])
	return hex.EncodeToString(nonce[:])
}

func parseNonce(text string) (nonce [16]byte, err error) {
	b, err := hex.DecodeString(text)
	if err != nil || len(b) != len(nonce) {
		return nonce, fmt.Errorf("invalid nonce %q", text)
	}
	return [16]byte(b), nil
}

// inDoubt reports whether values may have been sent that are not known to be appended.
func (j *Journal) inDoubt() bool { return j.Ahead > j.Done }

// recordAhead records the values that follow the appended ones.
func (j *Journal) recordAhead(g valueGroup) {
	j.SumFirst = g.firstSum
	j.Sums = g.earlySums
	j.Ahead = j.Done + uint64(len(g.values))
	j.SumAhead = g.sum
	j.Complete = false
}

// sumOf returns the sum of the first n values, if the journal has it.
func (j *Journal) sumOf(n uint64) (sum uint32, known bool) {
	switch n {
	case j.Done:
		return j.Sum, true
	case j.Ahead:
		return j.SumAhead, true
	case 1: // the pipe of a rotated log may take days to deliver Done lines
		return j.SumFirst, j.SumFirst != 0
	}
	end := sumDigits * bits.TrailingZeros64(n)
	if !hasEarlySum(n) || end > len(j.Sums) {
		return 0, false
	}
	parsed, err := strconv.ParseUint(j.Sums[end-sumDigits:end], 16, 32)
	return uint32(parsed), err == nil
}

// sumDigits is the size of each sum in Journal.Sums.
const sumDigits = 8

// hasEarlySum reports whether Journal.Sums has a place for the sum of the first n values. With these
// sums, a pipe that only begins like the earlier one is refused within twice their common values.
func hasEarlySum(n uint64) bool { return n > 1 && bits.OnesCount64(n) == 1 }

// Save writes the journal durably and atomically.
func (j *Journal) Save() error {
	text, err := json.MarshalIndent(j, "", "  ")
	if err != nil {
		return err
	}
	if err := vfs.Replace(vfs.OS{}, j.path, append(text, '\n')); err != nil {
		return fmt.Errorf("save the import journal: %w", err)
	}
	return nil
}

package torture

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
)

// ledger knows which acknowledged values must be on some volume. It searches the bytes of all
// files, so it needs no help from the product. No list gets long enough for a compressed chunk.
type ledger struct {
	last int64   // number of values that were sent
	held []int64 // acknowledged, and the operator has not destroyed all their copies
}

// Values are consecutive numbers after firstValue, so their text begins with valuePrefix.
const (
	firstValue  int64 = 7_391_582_000_000
	valuePrefix       = "7391582"
	valueDigits       = 13
)

// appendAt appends a new value at each host, and returns the results.
func (l *lifecycle) appendAt(ctx context.Context, hosts []*host) []error {
	errs := make([]error, len(hosts))
	first := firstValue + l.ledger.last
	l.ledger.last += int64(len(hosts))
	var appending sync.WaitGroup
	for i, h := range hosts {
		appending.Go(func() {
			errs[i] = l.ask(ctx, h.machine, http.MethodPost, "/v1/list", fmt.Sprintf(`{"value": %s}`, padded(first+int64(i), paddedBytes)), nil)
		})
	}
	appending.Wait()
	for i, err := range errs {
		if v := first + int64(i); err == nil {
			l.log.Printf("%s acknowledges %d", hosts[i].name, v)
			l.ledger.held = append(l.ledger.held, v)
			l.round.acked = append(l.round.acked, v)
		}
	}
	return errs
}

// missing returns the held values that are on no volume.
func (l *lifecycle) missing() ([]int64, error) {
	l.site.Freeze()
	left := slices.Clone(l.ledger.held)
	for _, h := range l.hosts {
		err := filepath.WalkDir(h.name, func(path string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() || len(left) == 0 {
				return err
			}
			data, _, err := readUsed(path)
			for _, rest := range bytes.Split(data, []byte(valuePrefix))[1:] {
				v, _ := strconv.ParseInt(valuePrefix+string(rest[:min(len(rest), valueDigits-len(valuePrefix))]), 10, 64)
				left = slices.DeleteFunc(left, func(x int64) bool { return x == v })
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return left, nil
}

// audit returns an error if the product has deleted the last copy of a value.
func (l *lifecycle) audit() error {
	gone, err := l.missing()
	if len(gone) > 0 {
		return fmt.Errorf("%w: no volume has %v", errLastCopy, gone)
	}
	return err
}

// tamper lets the operator change folders. The values that vanish meanwhile are its own fault.
func (l *lifecycle) tamper(change func() error) error {
	if err := errors.Join(l.audit(), change()); err != nil {
		return err
	}
	gone, err := l.missing()
	l.ledger.held = filter(l.ledger.held, func(v int64) bool { return !slices.Contains(gone, v) })
	return err
}

// unusedBlock marks the end of the data in a file of a store, most of which is allocated in advance.
var unusedBlock = make([]byte, 64<<10)

// readUsed returns the data of a file before its first unused block, and its size.
func readUsed(path string) (data []byte, size int64, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, 0, err
	}
	defer f.Close()
	if size, err = f.Seek(0, io.SeekEnd); err != nil {
		return nil, 0, err
	}
	block := make([]byte, min(size, int64(len(unusedBlock))))
	for int64(len(data)) < size {
		n, err := f.ReadAt(block, int64(len(data)))
		if n == 0 || bytes.Equal(block[:n], unusedBlock) {
			return data, size, err
		}
		data = append(data, block[:n]...)
	}
	return data, size, nil
}

// copySparse copies a folder of a Site, with holes for the unused ends of its files.
func copySparse(to, from string) error {
	return fs.WalkDir(os.DirFS(from), ".", func(path string, e fs.DirEntry, err error) error {
		target := filepath.Join(to, path)
		if err != nil || e.IsDir() {
			return errors.Join(err, os.MkdirAll(target, 0o755))
		}
		data, size, err := readUsed(filepath.Join(from, path))
		return errors.Join(err, os.WriteFile(target, data, 0o644), os.Truncate(target, size))
	})
}

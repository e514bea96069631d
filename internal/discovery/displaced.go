package discovery

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"paxos/acceptor"
	"paxos/protocol"
	"paxos/vfs"
)

// displacedName is the name of the file that marks the store of a displaced founder. Otherwise it would acknowledge
// commands again after each restart. The file has the store's id, so it has no effect on a later store.
const displacedName = "displaced"

// markDisplaced marks a store, and returns the error that ends its node.
func markDisplaced(dir string, store protocol.StoreID) error {
	return errors.Join(errDisplaced(dir), vfs.Replace(vfs.OS{}, filepath.Join(dir, displacedName), []byte(store.String())))
}

// refuseDisplaced returns an error if a store is marked.
func refuseDisplaced(dir string, store protocol.StoreID) error {
	marked, err := os.ReadFile(filepath.Join(dir, displacedName))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err == nil && string(marked) == store.String():
		return errDisplaced(dir)
	}
	return err
}

func errDisplaced(dir string) error {
	return fmt.Errorf("%w: the store in %s has founded a cluster of its own, but another cluster with the same id has a member at its address: "+
		"put the original folder back, or remove that member, add it again, and start with an empty folder and --join (Options.Join); "+
		"if the other cluster is obsolete, stop its nodes and delete %s", acceptor.ErrStoreMismatch, dir, filepath.Join(dir, displacedName))
}

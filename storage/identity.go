package storage

import (
	"errors"
	"fmt"
	"strings"

	"paxos/internal/base/crc"
	"paxos/internal/folder/datadir"
	"paxos/protocol"
	"paxos/vfs"
)

// FormatVersion is the format version in the identity of a store.
const FormatVersion = 1

// Identity identifies a store (rule 10).
type Identity struct {
	Cluster protocol.ClusterID
	Role    protocol.Role
	ID      protocol.NodeID
	Store   protocol.StoreID // random, set when the store is formatted; 0 in Options.Want
	Version uint32           // of the format; 0 in Options.Want means FormatVersion
}

func (id Identity) String() string {
	return fmt.Sprintf("%s %s of cluster %s (store %s, format %d)", id.Role, id.ID, id.Cluster, id.Store, id.Version)
}

// identityText is the format of the identity, in the file "identity" and in the database. It is
// text so that operators can read it.
const identityText = "paxos store\nformat %d\ncluster %x\nrole %s\nid %d\nstore %x\n"

// encode appends a checksum to the text.
func (id Identity) encode() []byte {
	text := fmt.Appendf(nil, identityText, id.Version, uint64(id.Cluster), id.Role, id.ID, uint64(id.Store))
	return fmt.Appendf(text, "crc32c %08x\n", crc.Of(text))
}

// DecodeIdentity decodes the file "identity" or the value of the key "identity". It accepts only
// the exact output of encode.
func DecodeIdentity(data []byte) (Identity, error) {
	var id Identity
	var role string
	text, _, _ := strings.Cut(string(data), "crc32c ")
	_, err := fmt.Sscanf(text, identityText, &id.Version, (*uint64)(&id.Cluster), &role, (*uint32)(&id.ID), (*uint64)(&id.Store))
	if err != nil {
		return Identity{}, fmt.Errorf("not the text of an identity: %w", err)
	}
	for r := protocol.RoleClient; r.Valid(); r++ {
		if r.String() == role {
			id.Role = r
		}
	}
	if string(id.encode()) != string(data) || !id.Role.Valid() || !id.ID.Valid() || id.Store == 0 {
		return Identity{}, errors.New("not a whole identity, or its checksum is wrong")
	}
	return id, nil
}

// check returns an error if a store with identity id cannot be opened as want.
func (id Identity) check(want Identity, dir string) error {
	want.Store = id.Store
	switch {
	case id == want:
		return nil
	case id.Version != want.Version:
		return fmt.Errorf("%w: %s has format %d, this program reads and writes format %d: use the program that made it",
			ErrForeign, dir, id.Version, want.Version)
	}
	return fmt.Errorf("%w: %s belongs to %s %s of cluster %s, but is opened as %s %s of cluster %s: name the right folder, or use the cluster name (for a role also the groups and acceptor_count) that it was created or restored with",
		ErrForeign, dir, id.Role, id.ID, id.Cluster, want.Role, want.ID, want.Cluster)
}

// ReadIdentity returns the identity of the store in dir. It returns ErrNotFormatted if there is
// no store, and an error that matches fs.ErrPermission if access is denied.
func ReadIdentity(dir string) (Identity, error) {
	id, err := readIdentityFile(Options{Dir: dir, FS: vfs.OS{}})
	return id, datadir.Denied(err, dir)
}

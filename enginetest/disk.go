package enginetest

import (
	"errors"

	"paxos/internal/testdisk"
	"paxos/storage/kv"
	"paxos/vfs"
)

// disk is a node's disk in memory.
type disk struct {
	testdisk.Disk
	files     *vfs.Mem
	power     *vfs.Faulty // over files: fails everything once the power is cut
	databases *kv.Memory
}

var errPower = errors.New("the power was cut")

func diskOf(files *vfs.Mem, databases *kv.Memory) disk {
	power := vfs.NewFaulty(files, vfs.Fault{})
	return disk{testdisk.Disk{FS: power, OpenDB: databases.Open}, files, power, databases}
}

// cut cuts the power: operations that are running may still succeed, later ones fail.
func (d disk) cut() {
	d.power.Arm(vfs.Fault{N: 1, Forever: true, Err: errPower})
	d.databases.Kill()
}

// restored returns the disk as it is when the power is back. Nothing may use d any more: files
// and databases would otherwise be of different moments.
func (d disk) restored() disk { return diskOf(d.files.Crash(), d.databases.Crash()) }

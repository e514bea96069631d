package measure

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	raftwal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/metadb"
	tidwall "github.com/tidwall/wal"
	etcd "go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"

	"paxos/vfs"
	"paxos/wal"
)

// logSystems are the systems. Each has its default settings, unless a comment gives a reason.
var logSystems = []Log{
	{Name: "wal", What: "package wal of this project", Ours: true, create: createOurs, replay: replayOurs},
	{Name: "raft-wal", What: "hashicorp/raft-wal", create: createRaft, replay: replayRaft},
	{Name: "tidwall", What: "tidwall/wal", create: createTidwall, replay: replayTidwall},
	{Name: "etcd", What: "the WAL of etcd", create: createEtcd, replay: replayEtcd},
	{Name: "file", What: "a plain file: a length before each record, no checksums", Bare: true, create: createFile, replay: replayFile},
}

func openOurs(dir string, replay wal.Replay) (*wal.Log, error) {
	l, _, err := wal.Open(wal.Options{Dir: dir, LogID: 1}, wal.Position{}, replay)
	return l, err
}

// createOurs also does the background work that package wal asks for. Close returns its errors.
func createOurs(dir string) (writer, error) {
	const recordType = 1
	l, err := openOurs(dir, nil)
	var batch wal.Batch
	var background sync.WaitGroup
	endSynced := time.Now()
	commit := func(_ uint64, records [][]byte) error {
		batch.Reset()
		for _, record := range records {
			batch.Add(recordType, record)
		}
		before := l.End()
		end, err := l.Commit(&batch)
		if end.Segment != before.Segment {
			background.Go(func() { _ = l.Prepare() })
		}
		if time.Since(endSynced) >= wal.SyncEndEvery {
			endSynced = time.Now()
			background.Go(func() { _ = l.SyncEnd() })
		}
		return err
	}
	return writer{commit: commit, close: func() error {
		background.Wait()
		return l.Close()
	}}, err
}

func replayOurs(dir string, visit func([]byte)) error {
	l, err := openOurs(dir, func(_ wal.Position, _ uint8, payload []byte) error {
		visit(payload)
		return nil
	})
	if err != nil {
		return err
	}
	return l.Close()
}

// openRaft also returns the function that closes the log. Close alone leaves its database locked.
func openRaft(dir string) (*raftwal.WAL, func() error, error) {
	meta := new(metadb.BoltMetaDB) // the default
	l, err := raftwal.Open(dir, raftwal.WithMetaStore(meta))
	return l, func() error { return errors.Join(l.Close(), meta.Close()) }, err
}

func createRaft(dir string) (writer, error) {
	if err := os.Mkdir(dir, 0o755); err != nil {
		return writer{}, err
	}
	l, closeLog, err := openRaft(dir)
	var entries []*raft.Log
	return writer{close: closeLog, commit: func(first uint64, records [][]byte) error {
		for i, record := range records {
			if i == len(entries) {
				entries = append(entries, new(raft.Log))
			}
			*entries[i] = raft.Log{Index: first + uint64(i), Data: record}
		}
		return l.StoreLogs(entries[:len(records)])
	}}, err
}

func replayRaft(dir string, visit func([]byte)) error {
	l, closeLog, err := openRaft(dir)
	if err != nil {
		return err
	}
	var entry raft.Log
	last, err := l.LastIndex()
	for index := uint64(1); index <= last && err == nil; index++ {
		err = l.GetLog(index, &entry)
		visit(entry.Data)
	}
	return errors.Join(err, closeLog())
}

func createTidwall(dir string) (writer, error) {
	l, err := tidwall.Open(dir, nil)
	var batch tidwall.Batch
	return writer{close: l.Close, commit: func(first uint64, records [][]byte) error {
		for i, record := range records {
			batch.Write(first+uint64(i), record)
		}
		return l.WriteBatch(&batch)
	}}, err
}

func replayTidwall(dir string, visit func([]byte)) error {
	l, err := tidwall.Open(dir, &tidwall.Options{NoCopy: true}) // visit keeps nothing, and package wal does not copy either
	if err != nil {
		return err
	}
	var record []byte
	last, err := l.LastIndex()
	for index := uint64(1); index <= last && err == nil; index++ {
		record, err = l.Read(index)
		visit(record)
	}
	return errors.Join(err, l.Close())
}

func createEtcd(dir string) (writer, error) {
	l, err := etcd.Create(nil, dir, nil)
	var entries []*raftpb.Entry
	return writer{close: l.Close, commit: func(first uint64, records [][]byte) error {
		for i, record := range records {
			if i == len(entries) {
				entries = append(entries, &raftpb.Entry{Index: new(uint64)})
			}
			*entries[i].Index = first + uint64(i)
			entries[i].Data = record
		}
		return l.Save(nil, entries[:len(records)])
	}}, err
}

func replayEtcd(dir string, visit func([]byte)) error {
	l, err := etcd.Open(nil, dir, nil)
	if err != nil {
		return err
	}
	_, _, entries, err := l.ReadAll()
	for _, entry := range entries {
		visit(entry.Data)
	}
	return errors.Join(err, l.Close())
}

// The name and the layout of the plain file.
const (
	fileName    = "records"
	lengthBytes = 4
	readBytes   = 256 << 10 // as in package wal
)

func createFile(dir string) (writer, error) {
	if err := os.Mkdir(dir, 0o755); err != nil {
		return writer{}, err
	}
	file, err := vfs.OS{}.Create(filepath.Join(dir, fileName))
	if err != nil {
		return writer{}, err
	}
	var buf []byte
	out := io.NewOffsetWriter(file, 0)
	return writer{close: file.Close, commit: func(_ uint64, records [][]byte) error {
		buf = buf[:0]
		for _, record := range records {
			buf = append(binary.LittleEndian.AppendUint32(buf, uint32(len(record))), record...)
		}
		_, err := out.Write(buf)
		return errors.Join(err, file.Sync())
	}}, nil
}

func replayFile(dir string, visit func([]byte)) error {
	file, err := os.Open(filepath.Join(dir, fileName))
	if err != nil {
		return err
	}
	defer file.Close()
	in := bufio.NewScanner(file)
	in.Buffer(make([]byte, readBytes), readBytes)
	in.Split(func(data []byte, _ bool) (int, []byte, error) {
		if len(data) >= lengthBytes {
			if end := lengthBytes + int(binary.LittleEndian.Uint32(data)); end <= len(data) {
				return end, data[lengthBytes:end], nil
			}
		}
		return 0, nil, nil // the record is incomplete: read more
	})
	for in.Scan() {
		visit(in.Bytes())
	}
	return in.Err()
}

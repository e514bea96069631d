package datadir

import "path/filepath"

// maxSocketPath is a safe length for the path of a Unix socket.
const maxSocketPath = 100

// SocketPath returns a path for name in dir that is short enough for a socket address, whatever
// the length of dir. The path is valid until done is called.
func SocketPath(dir, name string) (path string, done func(), err error) {
	if path = filepath.Join(dir, name); len(path) <= maxSocketPath {
		return path, func() {}, nil
	}
	short, done, err := shortPath(dir)
	if err != nil {
		return "", nil, err
	}
	return filepath.Join(short, name), done, nil
}

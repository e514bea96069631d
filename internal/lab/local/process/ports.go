package process

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"sync"
)

// The range of ports for ChoosePorts. The system's own range
// begins at 32,768 (net.ipv4.ip_local_port_range).
const (
	lowest  = 10_081 // browsers and the fetch of Node refuse port 10080
	highest = 32_000 // exclusive
)

// ChoosePorts returns count different ports. bind binds a port, which proves that
// it is free; the results of bind are closed once all ports are chosen.
func ChoosePorts(count int, bind func(port int) (io.Closer, error)) (chosen []int, err error) {
	for try := 0; len(chosen) < count; try++ {
		if try > 100*(count+1) {
			return nil, fmt.Errorf("find a free port: %w", err)
		}
		port := lowest + rand.IntN(highest-lowest)
		if reserved := reserve(port); reserved != nil {
			if err == nil { // an error of bind is more informative
				err = reserved
			}
			continue
		}
		var c io.Closer
		if c, err = bind(port); err != nil {
			continue
		}
		defer c.Close()
		chosen = append(chosen, port)
	}
	return chosen, nil
}

// reserved holds the listeners of reserve, which would be closed as garbage otherwise.
var reserved struct {
	sync.Mutex
	all []net.Listener
}

// reserve prevents any process from choosing a port again until this
// one ends. It binds an abstract Unix socket with the port in its
// name (see unix(7)), which is not a file and ends with the process.
func reserve(port int) error {
	l, err := net.Listen("unix", fmt.Sprintf("@paxos-port-%d", port))
	if err != nil {
		return err
	}
	reserved.Lock()
	defer reserved.Unlock()
	reserved.all = append(reserved.all, l)
	return nil
}

package setup

import (
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"paxos/server/listclient"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// lastPort is below the ports that the kernel chooses. The Examples run one after another, in a network of their own.
var lastPort = 7100

// Address returns a free loopback address.
func Address() string {
	lastPort++
	return net.JoinHostPort("127.0.0.1", fmt.Sprint(lastPort))
}

// Cluster starts the program paxos as the only server of a new list, and waits until it is ready.
func Cluster() (cfg listclient.Config, stop func()) {
	dir, err := os.MkdirTemp("", "list")
	check(err)
	address, file := Address(), filepath.Join(dir, "servers")
	check(os.WriteFile(file, []byte(address+"\n"), 0o600))
	server := exec.Command("paxos", "server", "--cluster", file, "--node", address, "--data-dir", filepath.Join(dir, "data"), "--init")
	server.Stderr = os.Stderr
	check(server.Start())
	for deadline := time.Now().Add(time.Minute); !ready(address); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			log.Fatalf("the server at %s is not ready after a minute", address)
		}
	}
	return listclient.Config{Servers: []string{address}}, func() {
		check(server.Process.Signal(os.Interrupt))
		check(server.Wait())
	}
}

func ready(address string) bool {
	response, err := http.Get("http://" + address + "/readyz")
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}

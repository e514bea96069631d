//go:build integration

package needs

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/local/process"
	"paxos/internal/lab/testutil/ensure"
)

// patience limits the wait for nginx to listen.
const patience = 2 * time.Minute

// Nginx runs nginx until the test ends, with site in its http block. It
// replaces the port in "listen 80;" by a free loopback address, and returns that.
func Nginx(t *testing.T, site string) (address string) {
	t.Helper()
	Programs(t, "nginx")
	port, err := process.ChoosePorts(1, func(port int) (io.Closer, error) { return net.Listen("tcp", fmt.Sprint("127.0.0.1:", port)) })
	ensure.NoError(t, err)
	address = fmt.Sprint("127.0.0.1:", port[0])
	before, after, found := strings.Cut(site, "listen 80;")
	if !found {
		t.Fatalf("the site does not listen on port 80: %s", site)
	}
	dir := t.TempDir()
	conf := strings.NewReplacer("DIR", dir, "SITE", before+"listen "+address+";"+after).Replace(`
daemon off; master_process off; pid "DIR/pid"; error_log stderr; events {}
http {
    access_log off;
    client_body_temp_path "DIR/1"; proxy_temp_path "DIR/2"; fastcgi_temp_path "DIR/3"; uwsgi_temp_path "DIR/4"; scgi_temp_path "DIR/5";
    SITE
}`)
	ensure.NoError(t, os.WriteFile(filepath.Join(dir, "conf"), []byte(conf), 0o600))
	nginx := ensure.Tied(t, exec.Command("nginx", "-e", "stderr", "-c", filepath.Join(dir, "conf")))
	nginx.Stderr = t.Output()
	ensure.NoError(t, nginx.Start())
	t.Cleanup(func() { _, _ = nginx.Process.Kill(), nginx.Wait() })
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if conn, err := net.Dial("tcp", address); err == nil {
			_ = conn.Close()
			return address
		}
	}
	t.Fatal("nginx does not listen")
	return ""
}

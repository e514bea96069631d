package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/cmd/paxos/internal/servers"
	"paxos/internal/core/health"
	"paxos/internal/lab/ailment"
	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/needs"
	"paxos/internal/lab/testutil/size"
	"paxos/server/listclient"
)

func TestAilments(t *testing.T) {
	t.Parallel()
	ailment.Check(t, size.Pick(ailment.Sample, ailment.Whole), ailment.Reserve|ailment.Connections|ailment.Certificates, newAilingServers)
}

// ailingServers implements ailment.Cluster with the commands "server" and "status", TLS, and the flags of the manifest.
type ailingServers struct {
	t       *testing.T
	program app
	file    string // the cluster file
	hosts   []*ailment.Host
	ca      *needs.Authority
	client  http.Client
}

func newAilingServers(t *testing.T, hosts []*ailment.Host) ailment.Cluster {
	nextYear := time.Now().AddDate(1, 0, 0)
	c := &ailingServers{t: t, program: inProcess(t), file: filepath.Join(t.TempDir(), "servers"), hosts: hosts, ca: needs.NewAuthorityUntil(t, "ca", nextYear)}
	// Like the probes of Kubernetes, it accepts any certificate.
	c.client.Transport = &http.Transport{DialContext: testbed.NetworkOf(t).DialContext, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	t.Cleanup(c.client.CloseIdleConnections)
	var lines string
	for i, h := range hosts {
		lines += h.Address + "\n"
		h.Certify = func(expiry time.Time) {
			c.ca.Sign(fmt.Sprint(i), &x509.Certificate{DNSNames: []string{"localhost"}, NotAfter: expiry})
		}
		h.Certify(nextYear)
	}
	writeFile(t, c.file, lines)
	return c
}

func (c *ailingServers) Run(ctx context.Context, member int) error {
	h := c.hosts[member]
	own := c.ca.Path(fmt.Sprint(member))
	return fmt.Errorf("exit code %d", c.program.run(ctx, []string{
		"server", "--cluster", c.file, "--node", h.Address, "--listen", h.Address, "--data-dir", h.Volume.Dir(), "--init-all", "--auto-rebuild",
		"--tls-cert", own + ".pem", "--tls-key", own + ".key", "--peer-ca", c.ca.Path("ca.pem"),
		"--checkpoint-bytes", fmt.Sprint(ailment.CheckpointBytes),
	}, strings.NewReader(""), io.Discard, h.Log.Before(c.t.Output())))
}

func (c *ailingServers) request(ctx context.Context, member int, method, path, body string) (string, error) {
	r, err := http.NewRequestWithContext(ctx, method, "https://"+c.hosts[member].Address+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	answer, err := c.client.Do(r)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if answer.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", answer.Status, text)
	}
	return string(text), err
}

func (c *ailingServers) probe(member int, path string) (text string, passed *bool) {
	ctx, cancel := context.WithTimeout(c.t.Context(), 3*time.Second)
	defer cancel()
	text, err := c.request(ctx, member, http.MethodGet, path, "")
	if ctx.Err() != nil {
		c.t.Errorf("%s of member %d hangs", path, member+1)
	}
	return text, new(err == nil)
}

func (c *ailingServers) status(member int) (s listclient.Status) {
	if text, passed := c.probe(member, "/v1/status"); *passed {
		ok(c.t, json.Unmarshal([]byte(text), &s))
	}
	if want := health.Condition(s.Condition).Problem(); s.Problem != want {
		c.t.Errorf("the problem of member %d is %q, want %q", member+1, s.Problem, want)
	}
	return s
}

func (c *ailingServers) Leads(member int) bool { return c.status(member).Leads }

func (c *ailingServers) Append(ctx context.Context, member int, value string) error {
	_, err := c.request(ctx, member, http.MethodPost, "/v1/list", fmt.Sprintf(`{"value": %q}`, value))
	return err
}

func (c *ailingServers) Read(ctx context.Context, member int) (string, error) {
	return c.request(ctx, member, http.MethodGet, "/v1/list", "")
}

func (c *ailingServers) Look() []ailment.Sight {
	var view servers.ClusterView
	sights := make([]ailment.Sight, len(c.hosts))
	for i := range sights {
		s := &sights[i]
		_, s.Alive = c.probe(i, "/healthz")
		_, s.Ready = c.probe(i, "/readyz")
		s.Metrics, _ = c.probe(i, "/metrics")
		s.Condition = health.Condition(c.status(i).Condition)
		s.MayFail = &view.MayFail
	}
	var out bytes.Buffer
	c.program.run(c.t.Context(), []string{"status", c.file, "--json", "--tls-ca", c.ca.Path("ca.pem")}, strings.NewReader(""), &out, c.t.Output())
	ok(c.t, json.Unmarshal(out.Bytes(), &view))
	return sights
}

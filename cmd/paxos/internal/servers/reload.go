package servers

import (
	"crypto/sha256"
	"fmt"
	"os"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/input"
)

// pollFiles is the time between two checks of the certificates and tokens for a change.
const pollFiles = time.Second

// fingerprint identifies the content of some files.
type fingerprint [sha256.Size]byte

// fingerprint reads the files, except for pipes and standard input, which can be read only once.
func (f *securityFlags) fingerprint() fingerprint {
	sum := sha256.New()
	for _, name := range f.files() {
		var text []byte
		if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() && name != input.Stdin {
			text, _ = input.ReadText(name, cli.MaxPEM) // load reports the error
		}
		fmt.Fprintf(sum, "%d %s", len(text), text)
	}
	return fingerprint(sum.Sum(nil))
}

// keepReloading reloads the certificates and tokens at SIGHUP and when their files change, until stop is called.
// Meanwhile it logs the expiry of the certificate.
func (s *listServer) keepReloading() (stop func()) {
	hangups := make(chan struct{})
	stopped := make(chan struct{})
	if s.flags.security.fingerprint() != s.live.now.Load().files { // while the server waited for its address
		_ = s.reload() // watchFiles tries again, and reports the error
	}
	watcher := *s // the caller goes on to change its fields
	go watcher.watchFiles(hangups, stopped)
	release := cli.OnHangup(func() {
		select {
		case hangups <- struct{}{}:
		case <-stopped:
		}
	})
	return func() {
		release()
		close(stopped)
	}
}

func (s *listServer) watchFiles(hangups, stopped <-chan struct{}) {
	var seen, refused fingerprint
	var reminder expiryReminder
	for {
		reminder.remind(s.log, s.live.now.Load(), time.Now())
		asked := false
		select {
		case <-stopped:
			return
		case <-hangups:
			asked = true
		case <-time.After(pollFiles):
		}
		previous := seen
		seen = s.flags.security.fingerprint()
		// Files that have just changed may be half written, or a certificate may still lack its key.
		if !asked && (seen != previous || seen == s.live.now.Load().files) {
			continue
		}
		// Refused files are tried again, because a certificate may become valid, but reported only once.
		switch err := s.reload(); {
		case err == nil:
			refused = fingerprint{}
		case asked || seen != refused:
			s.log.Error("reload of certificates and token failed; the old ones stay in use", "error", err)
			refused = seen
		}
	}
}

// reload reads the certificates and the tokens again. If one of the files is
// invalid, or the certificate has a new flaw, the old ones stay in use.
func (s *listServer) reload() error {
	input.Rewind()
	read, err := s.flags.security.load()
	if err != nil {
		return err
	}
	if err := read.newFlaw(*s.live.now.Load(), s.self.Host); err != nil {
		return err
	}
	read.warnOfFlaw(s.log, s.self.Host)
	s.live.replace(read)
	s.log.Info("reloaded certificates and token", "tls", read.tls != nil, "token", read.token != "", "admin_token", read.adminToken != "", "read_token", read.readToken != "")
	return nil
}

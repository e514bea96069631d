package servers

import (
	"crypto/sha256"
	"fmt"
	"os"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/sys/input"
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
			text, _ = f.input.ReadText(name, cli.MaxPEM) // load reports the error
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
		s.logReload(s.reload())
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
	var seen fingerprint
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
		settled := seen == previous
		switch last := s.live.now.Load(); {
		case asked, settled && seen != last.files:
			s.logReload(s.reload())
		case settled && s.live.reloadFailing():
			// Refused files are tried again, because a certificate may become valid, but reported only once.
			if next := s.reload(); len(next.refused) != len(last.refused) {
				s.logReload(next)
			}
		}
	}
}

// reload reads the files again, and returns what is then in use. A bad file keeps its old contents, and does not
// hold back a revocation or renewal in another. Certificate, key and authorities must match, so they count as one file.
func (s *listServer) reload() security {
	f := &s.flags.security
	f.input.Rewind()
	next := *s.live.now.Load()
	next.files = f.fingerprint()
	refused := f.loadTokens(&next)
	if renewed, err := f.withCertificates(next); err != nil {
		refused = append(refused, err)
	} else if err := renewed.newFlaw(next, s.self.Host); err != nil {
		refused = append(refused, fmt.Errorf("--tls-cert %s: %w", f.cert, err))
	} else {
		next = renewed
	}
	next.refused = refused
	s.live.replace(next)
	return next
}

func (s *listServer) logReload(now security) {
	now.warnOfFlaw(s.log, s.self.Host)
	for _, err := range now.refused {
		s.log.Error("reload of certificates and token failed; the old ones stay in use for the refused file", "error", err)
	}
	if len(now.refused) == 0 {
		s.log.Info("reloaded certificates and token", "tls", now.tls != nil, "token", now.token != "", "admin_token", now.adminToken != "", "read_token", now.readToken != "")
	}
}

package httpx

import (
	"crypto/sha256"
	"crypto/subtle"
	"net/http"
	"strings"
	"sync/atomic"
)

// Tokens is a set of tokens that can be replaced while requests are checked. The zero value requires none.
type Tokens struct {
	sums atomic.Pointer[[][sha256.Size]byte]
}

// Set replaces the tokens by the lines of a text. Only the empty string ends the need for a token.
func (t *Tokens) Set(lines string) {
	if lines == "" {
		t.sums.Store(nil)
		return
	}
	var sums [][sha256.Size]byte
	for line := range strings.Lines(lines) {
		if token := strings.TrimSpace(line); token != "" {
			sums = append(sums, sha256.Sum256([]byte(token)))
		}
	}
	t.sums.Store(&sums)
}

// ValidToken reports whether a token has only printable ASCII characters, and no space.
func ValidToken(token string) bool {
	return !strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' })
}

// Required reports whether there are tokens.
func (t *Tokens) Required() bool { return t.sums.Load() != nil }

// SentWith reports whether r has one of the tokens.
func (t *Tokens) SentWith(r *http.Request) bool { return t.match(r.Header.Get("Authorization")) }

// match reports whether the value of a header has one of the tokens. It compares in constant time.
func (t *Tokens) match(credentials string) bool {
	sums := t.sums.Load()
	if sums == nil {
		return false
	}
	scheme, given, _ := strings.Cut(credentials, " ")
	sum := sha256.Sum256([]byte(strings.TrimLeft(given, " ")))
	matches := 0
	for _, want := range *sums {
		matches += subtle.ConstantTimeCompare(sum[:], want[:])
	}
	return strings.EqualFold(scheme, "Bearer") && matches > 0
}

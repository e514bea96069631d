package main

import (
	"crypto/subtle"
	"errors"
	"net/http"
	"os"
	"strings"
)

// readToken returns the token in a file. An empty name or file is an error: it must not turn the protection off.
func readToken(path string) (string, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	words := strings.Fields(string(text))
	if len(words) != 1 {
		return "", errors.New(`want one word, such as the output of "paxos keygen"`)
	}
	return words[0], nil
}

// requireToken refuses the requests of clients that do not have the token, if there is one.
func requireToken(token string, next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if token != "" && subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), []byte("Bearer "+token)) != 1 {
			// This is the error of a list server, which "paxos backup" understands.
			http.Error(w, `{"error": {"code": "unauthorized", "message": "valid bearer token required", "outcome": "not_done"}}`, http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(w, r)
	}
}

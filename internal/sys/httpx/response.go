package httpx

import (
	"bufio"
	"encoding/json"
	"net/http"
)

// ReadResponse returns the final response to a request. It skips interim responses, which have a
// status of 100 to 199; 101 is final, because the connection then uses another protocol.
func ReadResponse(in *bufio.Reader, request *http.Request) (*http.Response, error) {
	for {
		r, err := http.ReadResponse(in, request)
		if err != nil || r.StatusCode >= 200 || r.StatusCode == http.StatusSwitchingProtocols {
			return r, err
		}
	}
}

// Refuse responds to a request that has no effect, with an error in the format of the list servers.
func Refuse(w http.ResponseWriter, status int, code, message string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	problem := map[string]string{"code": code, "message": message, "outcome": "not_done"}
	_ = json.NewEncoder(w).Encode(map[string]any{"error": problem}) // the client may have closed the connection
}

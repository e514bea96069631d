package server

import (
	"mime"
	"strconv"
	"strings"
)

// qualities returns the quality of each media type in an Accept header, from 0 (not acceptable) to 1.
func qualities(accept []string) map[string]float64 {
	wanted := map[string]float64{}
	for _, part := range strings.Split(strings.Join(accept, ","), ",") {
		mediaType, parameters, _ := mime.ParseMediaType(part)
		quality, err := strconv.ParseFloat(parameters["q"], 64)
		if err != nil {
			quality = 1
		}
		wanted[mediaType] = quality
	}
	return wanted
}

// prefersNDJSON reports whether an Accept header prefers NDJSON: it
// must name the type, with a quality not lower than that of JSON.
func prefersNDJSON(accept []string) bool {
	wanted := qualities(accept)
	lines := wanted[typeNDJSON[0]]
	for _, mediaType := range []string{typeJSON[0], "application/*", "*/*"} { // most specific first
		if json, ok := wanted[mediaType]; ok {
			return lines > 0 && lines >= json
		}
	}
	return lines > 0
}

package torture

import (
	"fmt"
	"strconv"
	"strings"
)

// paddedBytes is the size of a padded value. A server leaves a chunk in its log only if
// the values take at least 64 bytes each. It copies chunks of bare numbers to its database.
const paddedBytes = 72

// Large values are stored in fragments.
const (
	largeBytes    = 40_000
	largeEvery    = 200 // values
	maxValueBytes = 2 << 20
)

var largeArgs = []string{"--max-value", strconv.Itoa(maxValueBytes)}

// padded returns the JSON text, of the given size, of a string with the digits of v, followed by dots.
func padded(v int64, size int) string {
	digits := strconv.FormatInt(v, 10)
	return `"` + digits + strings.Repeat(".", size-len(digits)-2) + `"`
}

// encode returns the JSON text that stands for v in the list.
func (w *serverWorkload) encode(v int64) string {
	switch {
	case w.large && v%largeEvery == 0:
		return padded(v, largeBytes)
	case w.padded:
		return padded(v, paddedBytes)
	}
	return strconv.FormatInt(v, 10)
}

// decode is the inverse of encode, for all forms.
func decode(text string) (int64, error) {
	digits := strings.Trim(text, `".`)
	v, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || text != digits && text != padded(v, paddedBytes) && text != padded(v, largeBytes) {
		return 0, fmt.Errorf("%w: a value that was never appended: %.100q", errInvalidAnswer, text)
	}
	return v, nil
}

package cli

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"paxos/protocol"
)

// SizeLimit is a flag with a number of bytes.
type SizeLimit uint64

func (s *SizeLimit) Type() string   { return "size" }
func (s *SizeLimit) String() string { return strconv.FormatUint(uint64(*s), 10) }

var sizeUnits = map[string]uint64{
	"": 1, "b": 1, "kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40, "kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12,
}

func (s *SizeLimit) Set(text string) error {
	suffix := strings.TrimLeft(text, "0123456789")
	n, err := strconv.ParseUint(strings.TrimSuffix(text, suffix), 10, 64)
	unit := sizeUnits[strings.ToLower(strings.TrimSpace(suffix))]
	if err != nil || unit == 0 || n > math.MaxInt64/unit {
		return errors.New("want a whole number of bytes, KiB, MiB, GiB or TiB, such as 10GiB, or 0 for no limit")
	}
	*s = SizeLimit(n * unit)
	return nil
}

// AgeLimit is a flag with a number of seconds.
type AgeLimit uint64

var ageUnits = []struct {
	suffix  string
	seconds uint64
}{{"d", 24 * 3600}, {"h", 3600}, {"m", 60}, {"s", 1}}

func (a *AgeLimit) Type() string { return "age" }

func (a *AgeLimit) String() (text string) {
	if *a == 0 {
		return "0"
	}
	left := uint64(*a)
	for _, unit := range ageUnits {
		if left >= unit.seconds {
			text += fmt.Sprint(left/unit.seconds, unit.suffix)
			left %= unit.seconds
		}
	}
	return text
}

func (a *AgeLimit) Set(text string) error {
	rest, sum := text, uint64(0)
	for _, unit := range ageUnits {
		digits, after, found := strings.Cut(rest, unit.suffix)
		if n, err := strconv.ParseUint(digits, 10, 32); found && err == nil {
			rest, sum = after, sum+n*unit.seconds
		}
	}
	if text != "0" && (text == "" || rest != "" || sum > protocol.MaxAgeSeconds) {
		return errors.New("want whole days, hours, minutes or seconds, such as 7d or 1h30m, up to 36500d, or 0 for no limit")
	}
	*a = AgeLimit(sum)
	return nil
}

// CheckMinimum returns an error if the value of a flag is below least.
func CheckMinimum[T cmp.Ordered](flag string, value, least T) error {
	if value < least {
		return fmt.Errorf("%s %v: want at least %v", flag, value, least)
	}
	return nil
}

// CheckPositive returns an error unless the value of a flag is above 0.
func CheckPositive[T ~int64 | ~float64](flag string, value T) error {
	if value > 0 {
		return nil
	}
	return fmt.Errorf("%s %v: want more than 0", flag, value)
}

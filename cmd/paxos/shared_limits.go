package main

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"paxos/protocol"
)

// sizeLimit is a flag with a number of bytes.
type sizeLimit uint64

func (s *sizeLimit) Type() string   { return "size" }
func (s *sizeLimit) String() string { return strconv.FormatUint(uint64(*s), 10) }

var sizeUnits = map[string]uint64{
	"": 1, "b": 1, "kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40, "kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12,
}

func (s *sizeLimit) Set(text string) error {
	suffix := strings.TrimLeft(text, "0123456789")
	n, err := strconv.ParseUint(strings.TrimSuffix(text, suffix), 10, 64)
	unit := sizeUnits[strings.ToLower(strings.TrimSpace(suffix))]
	if err != nil || unit == 0 || n > math.MaxInt64/unit {
		return errors.New("want a whole number of bytes, KiB, MiB, GiB or TiB, such as 10GiB, or 0 for no limit")
	}
	*s = sizeLimit(n * unit)
	return nil
}

// ageLimit is a flag with a number of seconds.
type ageLimit uint64

var ageUnits = []struct {
	suffix  string
	seconds uint64
}{{"d", 24 * 3600}, {"h", 3600}, {"m", 60}, {"s", 1}}

func (a *ageLimit) Type() string { return "age" }

func (a *ageLimit) String() (text string) {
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

func (a *ageLimit) Set(text string) error {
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
	*a = ageLimit(sum)
	return nil
}

// checkMinimum returns an error if the value of a flag is below least.
func checkMinimum[T cmp.Ordered](flag string, value, least T) error {
	if value < least {
		return fmt.Errorf("%s %v: want at least %v", flag, value, least)
	}
	return nil
}

// checkPositive returns an error unless the value of a flag is above 0.
func checkPositive[T ~int64 | ~float64](flag string, value T) error {
	if value > 0 {
		return nil
	}
	return fmt.Errorf("%s %v: want more than 0", flag, value)
}

package cli

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"
)

// ReadAsTyped keeps a numeric flag from reading its argument as a number that the user did not mean.
// It leaves other flags unchanged. Lists of integers are always decimal.
func ReadAsTyped(f *pflag.Flag) {
	placeholder, _ := pflag.UnquoteUsage(f)
	switch strings.TrimRight(f.Value.Type(), "0123456789") {
	case "int", "uint":
		f.Value = decimalValue{f.Value}
		if placeholder == "BYTES" {
			f.Value = bytesValue{f.Value}
		}
	case "float":
		f.Value = floatValue{f.Value}
		if placeholder == "SECONDS" {
			f.Value = secondsValue{f.Value}
		}
	}
}

// decimalValue is an integer flag whose leading zeros have no meaning. Package pflag would read
// 0100 as octal. A prefix such as 0x still selects a base.
type decimalValue struct{ pflag.Value }

// leadingZeros matches a number with zeros before its other digits. Package pflag allows "_" between digits.
var leadingZeros = regexp.MustCompile(`^([+-]?)(?:0_?)+([0-9][0-9_]*)$`)

func (v decimalValue) Set(text string) error {
	text = leadingZeros.ReplaceAllString(text, "$1$2")
	bits, _ := strconv.Atoi(strings.TrimLeft(v.Type(), "uint")) // 0 for int and uint
	_, err := strconv.ParseInt(text, 0, bits)
	if strings.HasPrefix(v.Type(), "uint") {
		_, err = strconv.ParseUint(text, 0, bits)
	}
	if errors.Is(err, strconv.ErrRange) {
		return strconv.ErrRange // package pflag would say that it is no integer
	}
	return v.Value.Set(text)
}

// bytesValue is an integer flag that also takes the units of a SizeLimit.
type bytesValue struct{ pflag.Value }

func (v bytesValue) Set(text string) error {
	var size SizeLimit
	if size.Set(text) == nil {
		text = size.String()
	}
	return v.Value.Set(text)
}

// floatValue is a flag that refuses NaN, which is neither below nor above any limit.
type floatValue struct{ pflag.Value }

func (v floatValue) Set(text string) error {
	if strings.EqualFold(text, "nan") {
		return errors.New("want a number, such as 5 or 0.5")
	}
	return v.Value.Set(text)
}

// secondsValue is a flag that also takes the units of a time.Duration.
type secondsValue struct{ pflag.Value }

func (v secondsValue) Set(text string) error {
	if d, err := time.ParseDuration(text); err == nil {
		text = fmt.Sprint(d.Seconds())
	}
	return v.Value.Set(text)
}

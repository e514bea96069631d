package demo

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"strconv"

	"paxos/internal/sys/terminal"
)

// Check is the result of one of the three checks.
type Check struct {
	Claim string `json:"claim"`
	OK    bool   `json:"ok"`
	// Detail describes the failure; it is empty if OK.
	Detail string `json:"detail,omitempty"`
}

func check(claim, wrong string) Check { return Check{Claim: claim, OK: wrong == "", Detail: wrong} }

// checks compares the values that were sent with the learners' output.
func checks(sent *[maxNumber + 1]int, outputs []string) ([]Check, error) {
	differ, err := difference(outputs)
	if err != nil {
		return nil, err
	}
	learned, strange, err := countValues(outputs[0])
	if err != nil {
		return nil, err
	}
	tooOften, missing := 0, 0
	for n := range sent {
		tooOften += max(learned[n]-sent[n], 0)
		missing += max(sent[n]-learned[n], 0)
	}
	return []Check{
		check("the learners printed the same values in the same order", differ),
		check("nothing was learned more often than it was sent", countProblem(strange+tooOften, "not sent, or not so often")),
		check("everything that was sent was learned", countProblem(missing, "missing")),
	}, nil
}

func countProblem(n int, what string) string {
	if n == 0 {
		return ""
	}
	return terminal.Count(n, "value", "values") + " " + what
}

// difference describes the first difference from the first output, or returns "".
func difference(paths []string) (string, error) {
	first, err := os.ReadFile(paths[0])
	if err != nil {
		return "", err
	}
	for _, path := range paths[1:] {
		other, err := os.ReadFile(path)
		if err != nil {
			return "", err
		}
		if bytes.Equal(first, other) {
			continue
		}
		same := 0
		for same < min(len(first), len(other)) && first[same] == other[same] {
			same++
		}
		return fmt.Sprintf("%s and %s differ at line %d", paths[0], path, 1+bytes.Count(first[:same], []byte("\n"))), nil
	}
	return "", nil
}

// countValues counts how often each value was printed, and the lines that are not values.
func countValues(path string) (learned *[maxNumber + 1]int, strange int, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, 0, err
	}
	defer f.Close()
	learned = new([maxNumber + 1]int)
	scanner := bufio.NewScanner(f)
	for scanner.Scan() {
		n, err := strconv.Atoi(scanner.Text())
		if err != nil || n < 0 || n > maxNumber {
			strange++
			continue
		}
		learned[n]++
	}
	return learned, strange, scanner.Err()
}

// output counts the values in a file that a learner writes.
type output struct {
	file   *os.File
	values int
	buffer [64 << 10]byte
}

// count returns the number of values printed so far.
func (o *output) count() (int, error) {
	for {
		n, err := o.file.Read(o.buffer[:])
		o.values += bytes.Count(o.buffer[:n], []byte("\n"))
		if err == io.EOF {
			return o.values, nil
		}
		if err != nil {
			return o.values, fmt.Errorf("read a learner's output: %w", err)
		}
	}
}

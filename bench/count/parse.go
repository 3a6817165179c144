package count

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
)

// ParseCachegrind returns the instructions of each function in an output file of cachegrind. A file that is cut short is an error.
func ParseCachegrind(r io.Reader) (map[string]int64, error) {
	functions := map[string]int64{}
	var function string
	var sum int64
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		line := lines.Text()
		if name, ok := strings.CutPrefix(line, "fn="); ok {
			function = name
			continue
		}
		first, rest, _ := strings.Cut(line, " ")
		event, _, _ := strings.Cut(rest, " ")
		switch {
		case first == "events:" && event != "Ir":
			return nil, fmt.Errorf("cachegrind: %q: the first event is not Ir", line)
		case first == "summary:" && event != strconv.FormatInt(sum, 10):
			return nil, fmt.Errorf("cachegrind: %q, but the lines add up to %d", line, sum)
		case first == "summary:":
			return functions, nil
		case first != "" && '0' <= first[0] && first[0] <= '9':
			n, err := strconv.ParseInt(event, 10, 64)
			if err != nil {
				return nil, fmt.Errorf("cachegrind: %q: %w", line, err)
			}
			functions[function] += n
			sum += n
		}
	}
	return nil, errors.Join(errors.New("cachegrind: the file has no summary"), lines.Err())
}

// callStart matches the beginning of a system call. One that blocks has a second line, with "..." in place of the name.
var callStart = regexp.MustCompile(`SYSCALL\[\d+,\d+\]\(\d+\) +(?:sys_)?(\w+)`)

// ParseSyscalls returns how often each system call appears in the output of valgrind --trace-syscalls=yes.
func ParseSyscalls(r io.Reader) (map[string]int64, error) {
	calls := map[string]int64{}
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		for _, m := range callStart.FindAllSubmatch(lines.Bytes(), -1) {
			calls[string(m[1])]++
		}
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("valgrind's log: %w", err)
	}
	if len(calls) == 0 {
		return nil, errors.New("valgrind's log has no system call")
	}
	return calls, nil
}

// ParseAllocations returns the number of heap allocations in a Go heap profile in text form (debug=1).
func ParseAllocations(profile []byte) (n int64, err error) {
	_, rest, _ := strings.Cut(string(profile), "\n# Mallocs = ")
	if _, err := fmt.Sscan(rest, &n); err != nil {
		return 0, fmt.Errorf("no count of allocations in the heap profile %.100q", profile)
	}
	return n, nil
}

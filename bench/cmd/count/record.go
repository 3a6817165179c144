package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"runtime"
	"strings"

	"github.com/kzfast/kzfast/bench/count"
)

const (
	recordFile = "counts.json"
	own        = "kzfast"
)

// toolchain is also that of kzfast, which the same go command builds.
func toolchain() string { return runtime.Version() + " " + runtime.GOARCH }

// isComparable reports whether the recorded counts are of this toolchain, and tells w if they are not.
func isComparable(w io.Writer, recorded count.Record) bool {
	if recorded.Toolchain != toolchain() {
		fmt.Fprintf(w, "compared nothing: %s is of %s, and this is %s. Run make count COUNTFLAGS=-record.\n", recordFile, recorded.Toolchain, toolchain())
	}
	return recorded.Toolchain == toolchain()
}

// check fails if a count has grown. It counts such an operation once more first, because a stall of the machine adds the work of timers.
func check(w io.Writer, recorded count.Record, rows []count.Row, measure measureFunc) error {
	var findings []string
	for _, r := range rows {
		first := recorded.Growth(r.Operation, r.Cost)
		if len(first) == 0 {
			continue
		}
		fmt.Fprintf(w, "%s; counting again\n", strings.Join(first, "; "))
		again, err := measure(r.Operation)
		if err != nil {
			return err
		}
		findings = append(findings, recorded.Growth(r.Operation, again[0].Cost)...)
	}
	if len(findings) > 0 {
		return fmt.Errorf("%s\nIf that is intended, run make count COUNTFLAGS=-record", strings.Join(findings, "\n"))
	}
	fmt.Fprintf(w, "no count has grown by more than %.0f%%\n", 100*count.MaxGrowth)
	return nil
}

// record stores kzfast's rows in the file at path.
func record(path string, rows []count.Row) error {
	old, err := count.ReadRecord(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	now := count.Record{Toolchain: toolchain(), Costs: map[string]count.Cost{}}
	for _, r := range rows {
		if r.Server == own {
			now.Costs[r.Operation] = r.Cost
		}
	}
	return old.Updated(now).Write(path)
}

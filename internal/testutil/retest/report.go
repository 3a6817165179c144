package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// progressPeriod keeps a run of four minutes within one screen.
const progressPeriod = 20 * time.Second

// errReported says that the run has failed, and that the report has shown why.
var errReported = errors.New("tests failed")

// A report turns the events of a run into a few lines of progress, and the whole output of what fails.
type report struct {
	name     string
	packages string // how many the run has
	verbose  bool
	out      io.Writer // write errors are ignored, as they are by fmt.Print

	results
	began                              time.Time
	finished                           int // packages
	passed, failed, skipped, slowTests int
	broken                             bool // a package has failed
}

func runReport(args []string) error {
	r := &report{out: os.Stdout, verbose: args[0] == "-v"}
	if r.verbose {
		args = args[1:]
	}
	if len(args) != 2 {
		return errUsage
	}
	stem := args[0]
	r.name, r.packages = filepath.Base(stem), args[1]
	events, err := os.Create(stem + ".json")
	if err != nil {
		return err
	}
	defer events.Close()
	if err := r.follow(os.Stdin, events, time.Tick(progressPeriod)); err != nil {
		return err
	}
	if err := os.WriteFile(stem+".skipped", []byte(r.skipList()), 0o644); err != nil {
		return err
	}
	return r.finish()
}

// follow reads the output of go test to its end, copies the events among it, and prints the progress at each tick.
func (r *report) follow(in io.Reader, events io.Writer, ticks <-chan time.Time) error {
	r.began = time.Now()
	lines := make(chan []byte)
	go readLines(in, lines)
	for {
		select {
		case <-ticks:
			r.printProgress()
		case line, ok := <-lines:
			if !ok {
				return nil
			}
			var e event
			if json.Unmarshal(line, &e) != nil { // a message of the go command
				if !strings.HasPrefix(string(line), "go: downloading ") {
					r.printf("%s", line)
				}
				continue
			}
			if _, err := events.Write(line); err != nil {
				return err
			}
			r.handle(e)
		}
	}
}

func readLines(in io.Reader, lines chan<- []byte) {
	defer close(lines)
	for reader := bufio.NewReader(in); ; {
		line, err := reader.ReadBytes('\n')
		if len(line) > 0 {
			lines <- line
		}
		if err != nil {
			return
		}
	}
}

func (r *report) handle(e event) {
	if e.Package == "" || r.verbose { // the compiler's errors have no package
		r.printf("%s", e.Output)
	}
	if e.Package == "" {
		return
	}
	switch res := r.add(e); {
	case e.Action != res.action: // it has not ended with this event
	case e.Name == "":
		r.endPackage(res)
	case e.Action == "pass":
		r.passed++
	case e.Action == "fail":
		r.failed++
		r.printFailure(res)
	case res.isDeferred():
		r.slowTests++
	default:
		r.skipped++
	}
}

func (r *report) endPackage(pkg *result) {
	if r.finished++; r.finished == 1 {
		r.printProgress()
	}
	if pkg.action != "fail" {
		return
	}
	r.broken = true
	for _, res := range r.all {
		if res.Package == pkg.Package && res.action == "" { // a crash or a timeout has cut it short
			r.printFailure(res)
		}
	}
	r.printFailure(pkg)
}

// printFailure prints a test's output without the lines that only say when it ran. It prints nothing if no others are there.
func (r *report) printFailure(res *result) {
	var text strings.Builder
	for line := range strings.Lines(res.output.String()) {
		if !strings.HasPrefix(line, "=== RUN ") && !strings.HasPrefix(line, "=== PAUSE ") && !strings.HasPrefix(line, "=== CONT ") {
			text.WriteString(line)
		}
	}
	if text.Len() > 0 && !r.verbose {
		r.printf("=== FAIL: %s\n%s", res.test, &text)
	}
}

func (r *report) printProgress() {
	r.printf("%s: %d of %s packages, %d tests passed, %d s\n", r.name, r.finished, r.packages, r.passed, r.seconds())
}

// skipList names the tests that lack something on this machine, each followed by its messages.
func (r *report) skipList() string {
	var list strings.Builder
	for _, res := range r.all {
		if res.action == "skip" && res.Name != "" && !res.isDeferred() {
			fmt.Fprintf(&list, "=== SKIP: %s (skipped)\n", res.test)
			for line := range strings.Lines(res.output.String()) {
				if strings.HasPrefix(line, " ") {
					list.WriteString(line)
				}
			}
		}
	}
	return list.String()
}

// finish prints the totals, and returns errReported if the run has failed.
func (r *report) finish() error {
	r.printf("DONE %s in %d s: %d passed", r.name, r.seconds(), r.passed)
	for _, c := range []struct {
		n    int
		what string
	}{{r.failed, "failed"}, {r.skipped, "skipped"}, {r.slowTests, "left to make slow"}} {
		if c.n > 0 {
			r.printf(", %d %s", c.n, c.what)
		}
	}
	r.printf("\n")
	if r.broken || r.finished == 0 {
		return errReported
	}
	return nil
}

func (r *report) seconds() int { return int(time.Since(r.began).Seconds()) }

func (r *report) printf(format string, args ...any) { _, _ = fmt.Fprintf(r.out, format, args...) }

// Command count reports the instructions, system calls and allocations of one operation. Run it in the folder bench:
//
//	go run ./cmd/count
//	go run ./cmd/count -only kzfast -operations redirect -functions 40
//	go run ./cmd/count -base ../bin/base
//	go run ./cmd/count -check
//
// docs/dev/benchmarks.md has the method.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"

	"github.com/kzfast/kzfast/bench/count"
	"github.com/kzfast/kzfast/bench/run"
)

type options struct {
	bench         run.Bench
	functions     int
	check, record bool
}

func main() {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := command(ctx)
	cancel()
	if err != nil {
		fmt.Fprintln(os.Stderr, "count:", err)
		os.Exit(1)
	}
}

func parseFlags() (*options, error) {
	o := &options{bench: run.Bench{Log: os.Stderr, Workloads: run.CountedOperations()}}
	b := &o.bench
	list := func(to *[]string) func(string) error {
		return func(s string) error { *to = strings.Split(s, ","); return nil }
	}
	flag.Func("operations", "`names`, with commas (default "+strings.Join(b.Workloads, ",")+")", list(&b.Workloads))
	flag.Func("only", "`servers` beside kzfast, with commas: nginx, base; kzfast for none (default all)", list(&b.Servers))
	flag.Func("base", "`directory` of another checkout, whose kzfast is counted as the server base", func(s string) (err error) {
		b.Base, err = filepath.Abs(s)
		return err
	})
	flag.StringVar(&b.Nginx, "nginx", "", "nginx `program`; empty: the system's")
	flag.IntVar(&o.functions, "functions", 0, "also list the `n` largest functions, and the system calls by name")
	flag.BoolVar(&o.check, "check", false, "count only kzfast, and fail if a count exceeds that in "+recordFile+" by more than 3%")
	flag.BoolVar(&o.record, "record", false, "write kzfast's counts to "+recordFile)
	flag.Parse()
	switch {
	case flag.NArg() > 0:
		return nil, fmt.Errorf("unknown argument %q", flag.Arg(0))
	case o.check && o.record:
		return nil, errors.New("-check and -record exclude each other")
	case o.check:
		b.Servers = []string{own}
	}
	var err error
	b.Root, err = filepath.Abs("..")
	b.Out = filepath.Join(b.Root, "bench", "out")
	return o, err
}

func command(ctx context.Context) error {
	o, err := parseFlags()
	if err != nil {
		return err
	}
	if runtime.GOOS != "linux" {
		return errors.New("counting needs Linux")
	}
	if err := o.bench.CheckCounting(); err != nil {
		return err
	}
	var recorded count.Record
	if o.check {
		if recorded, err = count.ReadRecord(recordFile); err != nil || !isComparable(os.Stdout, recorded) {
			return err
		}
	}
	turn, err := run.TakeTurn()
	if err != nil {
		return err
	}
	defer turn.Close()
	counter, err := o.bench.NewCounter(ctx)
	if err != nil {
		return err
	}
	defer counter.Close()
	measure := func(operation string) ([]count.Row, error) { return counter.Count(ctx, operation) }
	rows, err := o.report(measure)
	switch {
	case err != nil:
		return err
	case o.check:
		return check(os.Stdout, recorded, rows, measure)
	case o.record:
		return record(recordFile, rows)
	}
	return nil
}

// A measureFunc counts an operation. The first row is kzfast's.
type measureFunc func(operation string) ([]count.Row, error)

// report counts the operations and prints the tables.
func (o *options) report(measure measureFunc) (all []count.Row, err error) {
	for _, operation := range o.bench.Workloads {
		rows, err := measure(operation)
		if err != nil {
			return nil, err
		}
		for _, r := range rows {
			if o.functions > 0 {
				count.WriteParts(os.Stdout, r, o.functions)
			}
		}
		all = append(all, rows...)
	}
	fmt.Println()
	return all, count.WriteTable(os.Stdout, all)
}

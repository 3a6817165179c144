package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/kzfast/kzfast/bench/run"
)

// tableFile has the samples behind the written table. Runs that only print leave it alone.
const tableFile = "table.json"

// measureHeadline runs the rows, and writes them into out unless that is empty.
func measureHeadline(ctx context.Context, b *run.Bench, build bool, out, stored string) error {
	r, err := measureRows(ctx, b, build, out != "", stored)
	if len(r.Samples) == 0 || out == "" {
		return err
	}
	if err := errors.Join(err, r.WriteJSON(filepath.Join(b.Out, tableFile))); err != nil {
		return err
	}
	return r.Publish(b.Root, out)
}

// updateHeadline measures the named rows again, if any, and writes them into out with the other rows of the last table.
func updateHeadline(ctx context.Context, b *run.Bench, build bool, out, stored string) error {
	path := filepath.Join(b.Out, tableFile)
	table, err := run.ReadReport(path)
	if errors.Is(err, os.ErrNotExist) && len(b.Workloads) == 0 && out == "" {
		return run.Republish(b.Root)
	}
	if err != nil {
		return fmt.Errorf("-update needs the results of make benchpublish: %w", err)
	}
	if len(b.Workloads) > 0 {
		r, err := measureRows(ctx, b, build, true, stored)
		if err != nil {
			return err
		}
		table.Update(r)
		if err := table.WriteJSON(path); err != nil {
			return err
		}
	}
	return table.Publish(b.Root, cmp.Or(out, filepath.Join(b.Root, "BENCHMARKS.md")))
}

// measureRows prints and stores what it has measured, even with an error.
func measureRows(ctx context.Context, b *run.Bench, build, publishes bool, stored string) (r *run.Report, err error) {
	b.FindCurrentPeers(ctx, build)
	r = &run.Report{Machine: b.Describe(ctx), Command: "go run ./cmd/bench " + strings.Join(os.Args[1:], " ")}
	if publishes && !r.Machine.IsClean() {
		return r, run.ErrUncommitted
	}
	if build {
		if err := b.BuildHeadline(ctx); err != nil {
			return r, err
		}
	}
	if publishes && b.Rounds > 0 {
		b.AwaitQuiet(ctx)
	}
	if r.Samples, err = b.RunHeadline(ctx); len(r.Samples) == 0 {
		return r, err
	}
	fmt.Println()
	r.WriteHeadline(os.Stdout)
	stored = cmp.Or(stored, filepath.Join(b.Out, "headline.json"))
	return r, errors.Join(err, r.WriteJSON(stored), r.WriteHeadlineStat(strings.TrimSuffix(stored, ".json")+".txt"))
}

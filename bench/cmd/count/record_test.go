package main

import (
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/bench/count"
	"github.com/kzfast/kzfast/bench/run"
)

func TestCheckFailsIfACountHasGrownTwice(t *testing.T) {
	page := func(instructions float64) []count.Row {
		return []count.Row{{Operation: "page", Server: own, Cost: count.Cost{OutsideRuntime: instructions}}}
	}
	recorded := count.Record{Costs: map[string]count.Cost{"page": {OutsideRuntime: 100}}}
	for _, c := range []struct {
		first, second float64
		fails         bool
	}{{102, 200, false}, {104, 101, false}, {104, 104, true}} {
		err := check(io.Discard, recorded, page(c.first), func(string) ([]count.Row, error) { return page(c.second), nil })
		if (err != nil) != c.fails {
			t.Errorf("%v and %v after 100: got %v, want failure: %v", c.first, c.second, err, c.fails)
		}
	}
}

func TestAnotherToolchainIsNotCompared(t *testing.T) {
	var out strings.Builder
	if !isComparable(&out, count.Record{Toolchain: toolchain()}) || out.Len() > 0 {
		t.Errorf("the same toolchain is not compared: %s", &out)
	}
	if isComparable(&out, count.Record{Toolchain: "go1.0 amd64"}) || !strings.HasPrefix(out.String(), "compared nothing") {
		t.Errorf("another toolchain is compared, or the output does not say so: %q", &out)
	}
}

func TestEveryOperationIsRecorded(t *testing.T) {
	recorded, err := count.ReadRecord(filepath.Join("..", "..", recordFile))
	got, want := slices.Sorted(maps.Keys(recorded.Costs)), slices.Sorted(slices.Values(run.CountedOperations()))
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

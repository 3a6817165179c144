package count

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"text/tabwriter"
)

// A Row is the cost of an operation in one server.
type Row struct {
	Operation, Server string
	IsGo              bool // only then are allocations counted
	Cost
}

// figures are the counts of a Cost that repeat well enough to be compared.
var figures = []struct {
	name     string
	decimals int
	of       func(Cost) float64
}{
	{"instructions outside the runtime", 0, func(c Cost) float64 { return c.OutsideRuntime }},
	{"system calls", 2, func(c Cost) float64 { return c.Syscalls }},
	{"allocations", 2, func(c Cost) float64 { return c.Allocations }},
}

// WriteTable prints a line for each row.
func WriteTable(w io.Writer, rows []Row) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprint(table, "operation\tserver\tinstructions\toutside the runtime\tsystem calls\tallocations\t\n")
	for _, r := range rows {
		allocations := "-"
		if r.IsGo {
			allocations = fmt.Sprintf("%.2f", max(r.Allocations, 0))
		}
		fmt.Fprintf(table, "%s\t%s\t%.0f\t%.0f\t%.2f\t%s\t\n", r.Operation, r.Server, r.Instructions, r.OutsideRuntime, r.Syscalls, allocations)
	}
	return table.Flush()
}

// WriteParts prints the n largest functions of a row, and its system calls.
func WriteParts(w io.Writer, r Row, n int) {
	fmt.Fprintf(w, "\n%s, %s: instructions by function, without its callees\n", r.Operation, r.Server)
	rest := r.Instructions
	line := func(name string, part float64) {
		fmt.Fprintf(w, "%8.0f %5.1f%%  %s\n", part, 100*part/r.Instructions, name)
	}
	for _, name := range largestFirst(r.Functions)[:min(n, len(r.Functions))] {
		line(strings.ReplaceAll(name, "github.com/kzfast/kzfast/", ""), r.Functions[name])
		rest -= r.Functions[name]
	}
	line("all others", rest)
	fmt.Fprintf(w, "%s, %s: system calls\n", r.Operation, r.Server)
	for _, name := range largestFirst(r.Calls) {
		if math.Round(100*r.Calls[name]) > 0 {
			fmt.Fprintf(w, "%8.2f  %s\n", r.Calls[name], name)
		}
	}
}

func largestFirst(parts map[string]float64) []string {
	return slices.SortedFunc(maps.Keys(parts), func(a, b string) int {
		return cmp.Or(cmp.Compare(parts[b], parts[a]), cmp.Compare(a, b))
	})
}

package count

import (
	"slices"
	"strings"
	"time"
)

// Totals are what a server did from its start to its end.
type Totals struct {
	Operations  int
	Elapsed     time.Duration    // under load
	Functions   map[string]int64 // instructions in user space
	Calls       map[string]int64 // system calls
	Allocations int64            // on Go's heap
}

// A Cost is that of one operation.
type Cost struct {
	Instructions float64 `json:"instructions"`
	// OutsideRuntime is the part of Instructions that is not in Go's package runtime, whose scheduler works by the clock.
	OutsideRuntime float64 `json:"outsideRuntime"`
	Syscalls       float64 `json:"syscalls"`
	Allocations    float64 `json:"allocations"`

	Functions map[string]float64 `json:"-"` // the parts of Instructions
	Calls     map[string]float64 `json:"-"` // the parts of Syscalls
}

// ignoredCalls read the clock, which takes a system call only under valgrind, or schedule threads, which depends on timing.
var ignoredCalls = []string{"clock_gettime", "gettimeofday", "time", "futex", "nanosleep", "sched_yield"}

// PerOperation divides the difference of two runs by that of their operations. Starting, connecting and warming up cancel out.
func PerOperation(short, long Totals) Cost {
	n := float64(long.Operations - short.Operations)
	c := Cost{
		Allocations: float64(long.Allocations-short.Allocations) / n,
		Functions:   difference(short.Functions, long.Functions, n),
		Calls:       difference(short.Calls, long.Calls, n),
	}
	for name, part := range c.Functions {
		c.Instructions += part
		if !strings.HasPrefix(name, "runtime.") {
			c.OutsideRuntime += part
		}
	}
	for name, part := range c.Calls {
		if slices.Contains(ignoredCalls, name) {
			delete(c.Calls, name)
		} else {
			c.Syscalls += part
		}
	}
	return c
}

func difference(short, long map[string]int64, n float64) map[string]float64 {
	parts := map[string]float64{}
	for name, count := range long {
		parts[name] = float64(count) / n
	}
	for name, count := range short {
		parts[name] = float64(long[name]-count) / n
	}
	return parts
}

// Package cost lets fuzz targets assert that the work and memory which an input causes are linear in its size.
//
// Work is counted in [steps], not in time, so that a result is the same on every machine. Only a build with the program
// overlay counts them. Any other build checks the allocations alone:
//
//	make fuzz FUZZ=FuzzCostHTTP2 FUZZTIME=5m
//	.ci/test cost # the seeds of all targets
//
// A target's name begins with FuzzCost. It takes its input from a [Recipe], and runs the product on one goroutine:
//
//	func FuzzCostCookies(f *testing.F) {
//		cost.Seed(f, 200)
//		f.Fuzz(func(t *testing.T, data []byte) {
//			header := cost.NewRecipe(data).Text(64<<10, "a", "=", "; ", `"`)
//			limit.Check(t, len(header), func() { parse(header) })
//		})
//	}
package cost

import (
	"runtime"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/cost/steps"
)

// A Usage is an amount of work and memory.
type Usage struct {
	Steps int64 // executed by the product; zero without the overlay
	Bytes int64 // allocated by the whole process, which also bounds the memory that is retained
}

// Measure returns what f uses. No other goroutine should be running.
func Measure(f func()) Usage {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	start := steps.Count()
	f()
	end := steps.Count()
	runtime.ReadMemStats(&after)
	return Usage{end - start, int64(after.TotalAlloc - before.TotalAlloc)}
}

// A Limit is a linear bound on what an input may use.
type Limit struct{ Fixed, PerByte Usage }

// Check runs f, which processes size bytes of input, and fails the test if it exceeds the limit.
func (l Limit) Check(t testing.TB, size int, f func()) {
	t.Helper()
	l.Verify(t, size, Measure(f))
}

// Verify is Check for a size that is known only after the measurement.
func (l Limit) Verify(t testing.TB, size int, used Usage) {
	t.Helper()
	if most := l.Fixed.Steps + l.PerByte.Steps*int64(size); used.Steps > most {
		t.Errorf("%d bytes of input took %d steps, limit %d", size, used.Steps, most)
	}
	if most := l.Fixed.Bytes + l.PerByte.Bytes*int64(size); used.Bytes > most && !isRace {
		t.Errorf("%d bytes of input allocated %d bytes, limit %d", size, used.Bytes, most)
	}
}

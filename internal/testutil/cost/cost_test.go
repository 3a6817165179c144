package cost

import (
	"bytes"
	"slices"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/cost/steps"
)

type failures struct {
	testing.TB
	count int
}

func (f *failures) Errorf(string, ...any) { f.count++ }

var sink []byte

func TestLimitFailsOnlyAboveItsBound(t *testing.T) {
	limit := Limit{Fixed: Usage{100, 64 << 10}, PerByte: Usage{10, 1}}
	for name, c := range map[string]struct {
		run   func()
		fails bool
	}{
		"steps at the limit":    {func() { steps.Add(10_100) }, false},
		"steps above the limit": {func() { steps.Add(10_101) }, true},
		"small allocation":      {func() { sink = make([]byte, 1000) }, false},
		"large allocation":      {func() { sink = make([]byte, 1<<20) }, !isRace},
	} {
		got := failures{TB: t}
		if limit.Check(&got, 1000, c.run); got.count > 0 != c.fails {
			t.Errorf("%s: %d failures, want any: %v", name, got.count, c.fails)
		}
	}
}

func TestRecipesReachLongRepetitionsWithinTheirBound(t *testing.T) {
	const most = 10_000
	long, numbered := 0, 0
	for data := range Seeds(300) {
		r := NewRecipe(data)
		text := r.Text(most, "a", "=", "; ")
		if len(text) > most {
			t.Fatalf("recipe %x: %d bytes, limit %d", data, len(text), most)
		}
		if joined := slices.Concat(slices.Collect(r.Split(text))...); !bytes.Equal(joined, text) {
			t.Fatalf("recipe %x: the pieces differ from the text", data)
		}
		if n := r.Count(most); n < 1 || n > most {
			t.Fatalf("recipe %x: count %d", data, n)
		}
		if len(text) > most/2 {
			long++
		}
		if bytes.Contains(text, []byte("500")) {
			numbered++
		}
	}
	if long < 30 || numbered == 0 {
		t.Errorf("of 300 texts %d are long and %d numbered; want at least 30 and 1", long, numbered)
	}
}

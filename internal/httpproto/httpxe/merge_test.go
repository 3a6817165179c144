package httpxe

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/testutil/cost"
)

func fieldsNamed(names ...string) (fields []http1.Field) {
	for _, name := range names {
		fields = append(fields, http1.Field{Name: []byte(name)})
	}
	return fields
}

func TestMerge(t *testing.T) {
	got := Merge(fieldsNamed("X-Own", "Accept"), fieldsNamed("ACCEPT", "Content-Length", "Cookie", "Cookie"))
	want := fieldsNamed("X-Own", "Accept", "Cookie", "Cookie")
	if !slices.EqualFunc(got, want, func(a, b http1.Field) bool { return string(a.Name) == string(b.Name) }) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Comparing each outer name with each inner one takes 256 steps for every byte.
func TestCostOfMerge(t *testing.T) {
	const lines, length = 256, 240
	var names []string
	for i := range 2 * lines {
		names = append(names, fmt.Sprintf("%s%03d", strings.Repeat("A", length-3), i))
	}
	inner, outer := fieldsNamed(names[:lines]...), fieldsNamed(names[lines:]...)
	cost.Limit{PerByte: cost.Usage{Steps: 3, Bytes: 4}}.Check(t, 2*lines*length, func() { Merge(inner, outer) })
}

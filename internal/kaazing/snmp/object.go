package snmp

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
	"unicode/utf16"
)

// enterprise is above all our objects.
var enterprise = oid{1, 3, 6, 1, 4, 1, 29197}

// named is the full name of one of our objects.
func named(at ...int) oid { return append(slices.Clip(enterprise), at...) }

// An object is one value with its name below enterprise.
type object struct {
	at    []int
	value any
}

// objects are those of one part of the tree, sorted by name when they are complete.
type objects []object

func (l *objects) add(value any, at ...int) { *l = append(*l, object{at, value}) }

// row adds the columns of a table from number first on. The index follows the column in a name.
func (l *objects) row(table []int, index []int, first int, columns ...any) {
	for i, v := range columns {
		l.add(v, slices.Concat(table, []int{first + i}, index)...)
	}
}

func (l objects) sort() {
	slices.SortFunc(l, func(a, b object) int { return slices.Compare(a.at, b.at) })
}

// find is the place of the first object that is not before at.
func (l objects) find(at []int) (i int, same bool) {
	return slices.BinarySearchFunc(l, at, func(o object, at []int) int { return slices.Compare(o.at, at) })
}

// asJSON is v as JSON in ASCII: the page reads bytes, not UTF-8.
func asJSON(v any) string {
	p, err := json.Marshal(v)
	if err != nil {
		return "{}"
	}
	var b strings.Builder
	for _, r := range string(p) {
		if r < 0x7f {
			b.WriteByte(byte(r))
			continue
		}
		for _, u := range utf16.AppendRune(nil, r) {
			fmt.Fprintf(&b, `\u%04x`, u)
		}
	}
	return b.String()
}

// listed is the list as JSON, or NULL when it is empty, which hides it on the page.
func listed(list []string) any {
	if len(list) == 0 {
		return nil
	}
	return asJSON(list)
}

// millis is t as the page counts it; 0 for never.
func millis(t time.Time) uint64 {
	if t.IsZero() {
		return 0
	}
	return uint64(t.UnixMilli())
}

// flag is b as an INTEGER.
func flag(b bool) int {
	if b {
		return 1
	}
	return 0
}

// decimals is f as the page shows it.
func decimals(f float64) float64 { return math.Round(max(0, f)*1e4) / 1e4 }

// scaled is a value with three decimals as a whole number.
func scaled(f float64) uint64 { return uint64(max(0, f) * 1000) }

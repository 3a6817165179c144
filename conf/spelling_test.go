package conf

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// Words count in any letter case, and in those by which people switch things elsewhere.
func TestSpelled(t *testing.T) {
	side := Entry{Type: Enum, Values: []string{"on", "off"}}
	scheme := Entry{Type: Enum, Values: []string{"Basic", "Application Basic"}}
	for _, c := range []struct {
		e          Entry
		text, want string
	}{
		{Entry{Type: Switch}, "True", "enabled"}, {Entry{Type: Switch}, "off", "disabled"}, {Entry{Type: Switch}, "maybe", "maybe"},
		{side, "enabled", "on"}, {side, "no", "off"}, {scheme, "application basic", "Application Basic"}, {scheme, "true", "true"},
		{Entry{Type: Name}, "True", "True"},
	} {
		if got := c.e.canonicalWord(c.text); got != c.want {
			t.Errorf("%q is taken for %q, want %q", c.text, got, c.want)
		}
	}
}

// What can be read in two ways is refused with both.
func TestMeant(t *testing.T) {
	for _, c := range []struct {
		kind ValueType
		text string
		want string
	}{
		{Interval, "1,5 min", "write 1.5 min"},
		{Interval, "1,500 ms", "write 1500 ms or 1.5 ms"},
		{Size, "1.500 kB", "write 1500 kB or 1.5 kB"},
		{Size, "65,536", "write 65536"},
		{Size, "1,5 MB", "write 1.5 MB"},
		{Rate, "1,5 MB/s", "write 1.5 MB/s"},
		{Rate, "10 Mbps", "8 Mbit/s"},
		{Integer, "10 000", "write 10000"},
		{Integer, "1'000'000", "write 1000000"},
		{Interval, "soon", "examples: 30"},
	} {
		e := Entry{Name: "x", Type: c.kind}
		if fault, _ := e.fault(c.text); !strings.Contains(fault, c.want) {
			t.Errorf("%s %q: %s; want %q", c.kind, c.text, fault, c.want)
		}
	}
}

// A value that is read, written plainly, and read again is the same. What is proposed for one that is not
// read is.
func FuzzValues(f *testing.F) {
	for _, s := range []string{"1.5 MB", "128 kB", "2147483647", "40 MB/s", "8 Mbit/s", "1 h 30 min", "500ms", "1,5 min", "1.500,5", "a, b;c", "enabled", "10.0.0.0/8, ::1"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		s = unwrap(s)
		for kind := Block + 1; kind <= Networks; kind++ {
			e := &Entry{Name: "x", Type: kind}
			value, ok := e.parse(e.canonicalWord(s))
			if !ok {
				for _, m := range e.interpretations(s) {
					if _, ok := e.parse(m); !ok {
						t.Errorf("%s %q: %q is proposed and refused", kind, s, m)
					}
				}
				continue
			}
			var plain string
			switch v := value.(type) {
			case int64:
				plain = strconv.FormatInt(v, 10)
				if kind == Rate && v == 0 { // unlimited
					continue
				}
			case int:
				plain = strconv.Itoa(v)
			case time.Duration:
				plain = fmt.Sprintf("%d.%09ds", v/time.Second, v%time.Second)
			case []string:
				plain = strings.Join(v, ",")
			default:
				continue
			}
			again, ok := e.parse(plain)
			if words, list := value.([]string); list && slices.Equal(words, again.([]string)) {
				continue
			} else if list || !ok || again != value {
				t.Errorf("%s %q is %v, and as %q %v, %v", kind, s, value, plain, again, ok)
			}
		}
	})
}

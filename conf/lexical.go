package conf

import (
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// The lexical types of config.md §4. Every function takes text without
// surrounding white space and reports whether it has the form.

// maxSize is the largest size KAAZING Gateway's 32-bit arithmetic could hold.
const maxSize = math.MaxInt32

// sizeUnits are those of memory: each is 1024 of the one before.
var sizeUnits = map[string]int64{
	"": 1, "b": 1, "byte": 1, "bytes": 1,
	"k": 1 << 10, "kb": 1 << 10, "kib": 1 << 10,
	"m": 1 << 20, "mb": 1 << 20, "mib": 1 << 20,
	"g": 1 << 30, "gb": 1 << 30, "gib": 1 << 30,
}

// parseSize reads 64, 64k, 128 kB, 1.5 MB: bytes, in any letter case.
func parseSize(s string) (int64, bool) {
	number, unit := cutNumber(s)
	n, ok := multiply(number, sizeUnits[strings.ToLower(unit)])
	if !ok || n > maxSize {
		return 0, false
	}
	return n, true
}

// rateUnits are those of networks, where b is a bit and B a byte.
var rateUnits = map[string]int64{
	"": 8, "B/s": 8, "kB/s": 8e3, "KB/s": 8e3, "MB/s": 8e6, "GB/s": 8e9, "KiB/s": 8 << 10, "kiB/s": 8 << 10, "MiB/s": 8 << 20, "GiB/s": 8 << 30,
	"bit/s": 1, "kbit/s": 1e3, "Mbit/s": 1e6, "Gbit/s": 1e9,
}

// parseRate reads 1000, 40 MB/s, 100 Mbit/s: bytes per second. A rate above 2^32-1 means
// unlimited and is given as 0; a written 0 is refused.
func parseRate(s string) (int64, bool) {
	number, unit := cutNumber(s)
	bits, ok := multiply(number, rateUnits[unit])
	n := bits / 8
	if !ok || n == 0 {
		return 0, false
	}
	if n > math.MaxUint32 {
		return 0, true
	}
	return n, true
}

// multiply gives a number times a unit, rounded; 0 is no unit.
func multiply(number string, unit int64) (int64, bool) {
	if n, ok := parseDigits(number); ok && unit > 0 && n <= math.MaxInt64/unit {
		return n * unit, true
	}
	f, err := strconv.ParseFloat(number, 64)
	if f = math.Round(f * float64(unit)); err != nil || unit == 0 || f >= 1<<53 || grouped.MatchString(number) {
		return 0, false
	}
	return int64(f), true
}

func parseDigits(s string) (int64, bool) {
	n, err := strconv.ParseUint(s, 10, 64) // unlike ParseInt, it takes no sign
	if err != nil || len(s) > 18 {
		return 0, false
	}
	return int64(n), true
}

var intervalUnits = map[string]time.Duration{
	"": time.Second,

	"ms": time.Millisecond, "milli": time.Millisecond, "millis": time.Millisecond,
	"millisecond": time.Millisecond, "milliseconds": time.Millisecond,

	"s": time.Second, "sec": time.Second, "secs": time.Second,
	"second": time.Second, "seconds": time.Second,

	"m": time.Minute, "min": time.Minute, "mins": time.Minute,
	"minute": time.Minute, "minutes": time.Minute,

	"h": time.Hour, "hour": time.Hour, "hours": time.Hour,

	"d": day, "day": day, "days": day,
	"w": 7 * day, "week": 7 * day, "weeks": 7 * day,
}

const day = 24 * time.Hour

// Only cache-control counts in these.
var longUnits = map[string]time.Duration{
	"mon": 30 * day, "month": 30 * day, "months": 30 * day,
	"y": 365 * day, "year": 365 * day, "years": 365 * day,
}

// parseInterval reads 30, 1.5 min, 500ms, 1 h 30 min: exact, seconds without a unit.
func parseInterval(s string) (sum time.Duration, ok bool) {
	for first := true; first || s != ""; first = false {
		number, rest := cutNumber(s)
		next := strings.IndexFunc(rest, isDigit)
		if next < 0 {
			next = len(rest)
		}
		unit := strings.ToLower(strings.TrimSpace(rest[:next]))
		u, known := intervalUnits[unit]
		if s = rest[next:]; !known || unit == "" && !(first && s == "") {
			return 0, false
		}
		d, ok := scale(number, u)
		if !ok || sum+d < sum {
			return 0, false
		}
		sum += d
	}
	return sum, true
}

func isDigit(r rune) bool { return r >= '0' && r <= '9' }

// cutNumber splits 1.5 Min into 1.5 and Min.
func cutNumber(s string) (number, unit string) {
	i := strings.IndexFunc(s, func(r rune) bool { return r != '.' && !isDigit(r) })
	if i < 0 {
		return s, ""
	}
	return s[:i], strings.TrimSpace(s[i:])
}

// scale multiplies a decimal number with a unit, to the nanosecond.
func scale(number string, unit time.Duration) (time.Duration, bool) {
	d, err := time.ParseDuration(number + "s")
	if err != nil || d.Seconds()*unit.Seconds() > 9e9 { // 292 years is the most a Duration holds
		return 0, false
	}
	if unit < time.Second {
		return d / (time.Second / unit), true
	}
	return d * (unit / time.Second), true
}

// wholeSeconds rounds up, so that 500ms does not become "not set".
func wholeSeconds(d time.Duration) time.Duration {
	return (d + time.Second - 1).Truncate(time.Second)
}

// parseCSV reads a list of words, with commas, semicolons or white space between them.
func parseCSV(s string) ([]string, bool) {
	items := strings.FieldsFunc(s, func(r rune) bool { return r == ',' || r == ';' || unicode.IsSpace(r) })
	if len(items) == 0 {
		return nil, false
	}
	return items, true
}

// parseNetworks reads a list of networks in CIDR notation and of single addresses.
func parseNetworks(s string) (list []netip.Prefix, ok bool) {
	items, ok := parseCSV(s)
	for _, it := range items {
		p, err := netip.ParsePrefix(it)
		if a, failed := netip.ParseAddr(it); failed == nil {
			p, err = a.Prefix(a.BitLen())
		}
		if err != nil || p.Addr().Is4In6() {
			return nil, false
		}
		list = append(list, p.Masked())
	}
	return list, ok
}

// firstBadNetwork returns the entry that makes a list of networks invalid, or the whole list if it is not one entry.
func firstBadNetwork(list string) string {
	items, _ := parseCSV(list)
	for _, item := range items {
		if _, ok := parseNetworks(item); !ok {
			return item
		}
	}
	return list
}

// unwrap trims text, and undoes what a formatter did to long lines: a run of white space with the end of
// a line in it is one blank, and so is one that text programs do not break lines at.
func unwrap(s string) string {
	s = strings.TrimSpace(strings.ReplaceAll(s, noBreak, " "))
	if !strings.Contains(s, "\n") {
		return s
	}
	lines := strings.Split(s, "\n")
	for i := range lines {
		lines[i] = strings.TrimSpace(lines[i])
	}
	lines = slices.DeleteFunc(lines, func(line string) bool { return line == "" })
	return strings.Join(lines, " ")
}

const noBreak = "\u00a0"

// collapse trims and makes one blank of each inner run of white space.
func collapse(s string) string { return strings.Join(strings.Fields(s), " ") }

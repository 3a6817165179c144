package main

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// sampleSize is the number of messages on which a candidate ignore pattern is tested before it is tried on the whole
// capture.
const sampleSize = 5000

// proposeIgnore returns a minimal expression that makes two captures match by ignoring timestamps, counters, connection
// ids and heartbeats. It returns nil if there is none.
func proposeIgnore(a, b []message) *regexp.Regexp {
	x, y := a[:min(len(a), sampleSize)], b[:min(len(b), sampleSize)]
	parts := append(slices.Clone(timestampPatterns), monotonicFields(x, y)...)
	parts = append(parts, heartbeatPatterns(x, y, expression(parts))...)
	if !matchesWith(x, y, expression(parts)) {
		return nil
	}
	for i := 0; i < len(parts); { // Drop the parts that are not needed.
		if fewer := slices.Delete(slices.Clone(parts), i, i+1); matchesWith(x, y, expression(fewer)) {
			parts = fewer
		} else {
			i++
		}
	}
	if e := expression(parts); e != nil && matchesWith(a, b, e) && compare(a, b, e).kinds >= min(8, len(a)/2) {
		return e
	}
	return nil
}

func matchesWith(a, b []message, ignore *regexp.Regexp) bool { return compare(a, b, ignore).same }

func expression(parts []string) *regexp.Regexp {
	if len(parts) == 0 {
		return nil
	}
	return regexp.MustCompile(strings.Join(parts, "|"))
}

// timestampPatterns match unlabeled timestamps: Unix times in seconds to nanoseconds, clock times and dates.
var timestampPatterns = []string{`\b1\d{9,18}\b`, `\d\d:\d\d:\d\d[.,]?\d*`, `\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d[.,]?\d*`}

// field matches a name and value in a JSON object, or NAME=VALUE.
var field = regexp.MustCompile(`("[^"\\]+"\s*:\s*)(\d[\d.]*|"[^"\\]*")|(\b\w+=)([^&;,|\s\x01"]+)`)

// monotonicFields returns patterns for the fields whose values almost never decrease during a connection.
func monotonicFields(a, b []message) (parts []string) {
	type values struct {
		last        string
		seen, falls int
	}
	known := map[string]*values{}
	for _, received := range [][]message{a, b} {
		for _, v := range known {
			v.last = ""
		}
		for _, m := range received {
			for _, f := range field.FindAllSubmatch(m.data, -1) {
				value := string(f[2]) + string(f[4])
				part := fieldPattern(string(f[1])+string(f[3]), value)
				v := known[part]
				if v == nil {
					v = new(values)
					known[part] = v
				}
				v.seen++
				if cmp.Or(len(value)-len(v.last), strings.Compare(value, v.last)) < 0 {
					v.falls++
				}
				v.last = value
			}
		}
	}
	for part, v := range known {
		if v.falls*10 <= v.seen {
			parts = append(parts, part)
		}
	}
	slices.Sort(parts)
	return parts
}

// fieldPattern returns a pattern that matches a field with any value.
func fieldPattern(name, value string) string {
	name = regexp.QuoteMeta(name)
	switch {
	case value[0] == '"':
		return name + `"[^"]*"`
	case strings.Trim(value, "0123456789") == "":
		return name + `\d+`
	case strings.HasSuffix(name, "="):
		return name + `[^&;,|\s\x01"]+`
	}
	return name + `[\d.]+`
}

var digits = regexp.MustCompile(`\d+`)

// heartbeatPatterns returns patterns for whole messages that repeat and have no digits beyond those that ignore
// matches.
func heartbeatPatterns(a, b []message, ignore *regexp.Regexp) (parts []string) {
	known := map[string]int{}
	for _, received := range [][]message{a, b} {
		for _, m := range received {
			if !digits.Match(ignore.ReplaceAll(m.data, nil)) {
				known["^"+digits.ReplaceAllLiteralString(regexp.QuoteMeta(string(m.data)), `\d+`)+"$"]++
			}
		}
	}
	for part, n := range known {
		if n > 1 && 2*n < len(a)+len(b) {
			parts = append(parts, part)
		}
	}
	slices.SortFunc(parts, func(s, t string) int { return cmp.Or(known[t]-known[s], strings.Compare(s, t)) })
	return parts[:min(len(parts), 8)]
}

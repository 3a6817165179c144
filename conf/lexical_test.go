package conf

import (
	"slices"
	"testing"
	"time"

	"golang.org/x/net/http/httpguts"
)

func TestParseSize(t *testing.T) {
	for _, c := range []struct {
		text string
		want int64
		ok   bool
	}{
		{"0", 0, true}, {"64", 64, true}, {"1k", 1024, true}, {"1K", 1024, true},
		{"128k", 131072, true}, {"2m", 2097152, true}, {"2M", 2097152, true},
		{"2047M", 2047 << 20, true}, {"2147483647", 2147483647, true},
		{"2147483648", 0, false}, {"2048M", 0, false}, {"4000M", 0, false},
		{"128kB", 131072, true}, {"128KB", 131072, true}, {"1MB", 1 << 20, true}, {"1mb", 1 << 20, true},
		{"8B", 8, true}, {"1 MB", 1 << 20, true}, {"64 KiB", 1 << 16, true}, {"128 k", 1 << 17, true}, {"1.5k", 1536, true}, {"1.5 MB", 3 << 19, true},
		{"1G", 1 << 30, true}, {"100 bytes", 100, true}, {"0.1k", 102, true}, {"1\u00a0MB", 1 << 20, true},
		{"kB", 0, false}, {"1kBB", 0, false}, {"10G", 0, false}, {"", 0, false},
		{"k", 0, false}, {"-1", 0, false}, {"+1", 0, false}, {"1,5 MB", 0, false}, {"1.500 MB", 0, false}, {"1.5.5k", 0, false}, {"0x10", 0, false}, {"1e3", 0, false},
		{"99999999999999999999", 0, false}, {"١", 0, false},
	} {
		got, ok := parseSize(c.text)
		if got != c.want || ok != c.ok {
			t.Errorf("parseSize(%q) = %d, %v; want %d, %v", c.text, got, ok, c.want, c.ok)
		}
	}
}

func TestParseRate(t *testing.T) {
	for _, c := range []struct {
		text string
		want int64
		ok   bool
	}{
		{"1", 1, true}, {"1000B/s", 1000, true}, {"1kB/s", 1000, true}, {"1KiB/s", 1024, true},
		{"40MB/s", 40000000, true}, {"1MiB/s", 1 << 20, true},
		{"4294967295", 4294967295, true}, {"4294967296", 0, true}, {"5000MB/s", 0, true},
		{"0", 0, false}, {"0MB/s", 0, false}, {"40 MB/s", 40000000, true}, {"1KB/s", 1000, true}, {"1.5 MB/s", 1500000, true}, {"8 Mbit/s", 1000000, true},
		{"1mb/s", 0, false}, {"1k", 0, false}, {"", 0, false}, {"MB/s", 0, false},
	} {
		got, ok := parseRate(c.text)
		if got != c.want || ok != c.ok {
			t.Errorf("parseRate(%q) = %d, %v; want %d, %v", c.text, got, ok, c.want, c.ok)
		}
	}
}

func TestParseInterval(t *testing.T) {
	for _, c := range []struct {
		text string
		want time.Duration
		ok   bool
	}{
		{"0", 0, true}, {"30", 30 * time.Second, true}, {"0.5", 500 * time.Millisecond, true},
		{"1.5 min", 90 * time.Second, true}, {"0.5 min", 30 * time.Second, true},
		{"3m", 3 * time.Minute, true}, {"3M", 3 * time.Minute, true}, {"500ms", 500 * time.Millisecond, true},
		{"500 MILLIS", 500 * time.Millisecond, true}, {"1 milli", time.Millisecond, true},
		{"2 milliseconds", 2 * time.Millisecond, true}, {"1 millisecond", time.Millisecond, true},
		{"7 s", 7 * time.Second, true}, {"7sec", 7 * time.Second, true}, {"7 secs", 7 * time.Second, true},
		{"1 second", time.Second, true}, {"2  seconds", 2 * time.Second, true},
		{"1 min", time.Minute, true}, {"2 mins", 2 * time.Minute, true}, {"1 minute", time.Minute, true},
		{"2 Minutes", 2 * time.Minute, true}, {"1h", time.Hour, true}, {"1 hour", time.Hour, true},
		{"24 hours", 24 * time.Hour, true}, {"0.001s", time.Millisecond, true},
		{"1.123456789s", 1123456789, true}, {"2.5 hours", 150 * time.Minute, true},
		{"1.5.5s", 0, false}, {"-1", 0, false}, {"1 d", day, true}, {"2 weeks", 14 * day, true}, {"1 y", 0, false},
		{"1 h 30 min", 90 * time.Minute, true}, {"1m30s", 90 * time.Second, true}, {"1m30", 0, false}, {"1,5 min", 0, false}, {"30 30", 0, false},
		{"", 0, false}, {"s", 0, false}, {".5", 500 * time.Millisecond, true}, {"5.", 5 * time.Second, true}, {".", 0, false}, {"1.5.5", 0, false}, {"1 hours ago", 0, false},
		{"9999999999999 hours", 0, false}, {"1e3", 0, false},
	} {
		got, ok := parseInterval(c.text)
		if got != c.want || ok != c.ok {
			t.Errorf("parseInterval(%q) = %v, %v; want %v, %v", c.text, got, ok, c.want, c.ok)
		}
	}
}

func TestWholeSeconds(t *testing.T) {
	for in, want := range map[time.Duration]time.Duration{
		0: 0, 1: time.Second, 500 * time.Millisecond: time.Second, time.Second: time.Second, 1001 * time.Millisecond: 2 * time.Second,
	} {
		if got := wholeSeconds(in); got != want {
			t.Errorf("wholeSeconds(%v) = %v, want %v", in, got, want)
		}
	}
}

func TestParseCSV(t *testing.T) {
	for text, want := range map[string][]string{
		"a": {"a"}, "a,b": {"a", "b"}, "GET,POST,PUT": {"GET", "POST", "PUT"},
		"a, b": {"a", "b"}, "a ,b": {"a", "b"}, "a,": {"a"}, "a,,b": {"a", "b"}, "a\tb": {"a", "b"}, "a;b": {"a", "b"}, "a,\n  b": {"a", "b"},
		"": nil, ",": nil, " ": nil,
	} {
		got, ok := parseCSV(text)
		if !slices.Equal(got, want) || ok != (want != nil) {
			t.Errorf("parseCSV(%q) = %q, %v; want %q", text, got, ok, want)
		}
	}
}

func TestParseCacheControl(t *testing.T) {
	for text, want := range map[string][]CacheDirective{
		"no-store":                 {{Name: "no-store"}},
		"max-age=0":                {{Name: "max-age", HasValue: true}},
		"max-age=1 day, public":    {{Name: "max-age", HasValue: true, Value: day}, {Name: "public"}},
		"max-age=1.5 min":          {{Name: "max-age", HasValue: true, Value: 90 * time.Second}},
		"max-age=500ms":            {{Name: "max-age", HasValue: true, Value: 500 * time.Millisecond}},
		"max-age=1 Year":           {{Name: "max-age", HasValue: true, Value: 365 * day}},
		"max-age=m+2 weeks":        {{Name: "max-age", HasValue: true, Modified: true, Value: 14 * day}},
		"s-maxage=1 year,no-cache": {{Name: "s-maxage", HasValue: true, Value: 365 * day}, {Name: "no-cache"}},
		"":                         nil,
		"max-age=":                 nil,
		"max-age=forever":          nil,
		"max-age=-1":               nil,
		"max-age=1.5.5":            nil,
		"max-age=5 parsecs":        nil,
		"max-age=m5":               nil,
		"max-age=m+":               nil,
		"max-age=1e3":              nil,
		"max-age=.":                nil,
		"max-age=1\r\nX: y":        nil,
		"é":                        nil,
		"max age":                  nil,
		"a,,b":                     nil,
		"x=\"y\"":                  nil,
	} {
		got, ok := parseCacheControl(text)
		if ok != (want != nil) || ok && !slices.Equal(got, want) {
			t.Errorf("parseCacheControl(%q) = %+v, %v; want %+v", text, got, ok, want)
		}
	}
}

// What is taken can stand in a header.
func FuzzCacheControl(f *testing.F) {
	for _, s := range []string{"max-age=0", "public, max-age=m+3 days", "max-age=5,max-age=m+1.5h", "a=9999999999999999999999y"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		list, ok := parseCacheControl(s)
		if ok != (len(list) > 0) {
			t.Fatalf("%q gives %v, %v", s, list, ok)
		}
		for _, d := range list {
			if !httpguts.ValidHeaderFieldName(d.Name) || d.Value < 0 {
				t.Fatalf("%q gives %+v", s, d)
			}
		}
	})
}

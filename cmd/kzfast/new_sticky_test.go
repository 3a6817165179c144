//go:build linux

package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestStickyCookieFlag(t *testing.T) {
	t.Parallel()
	for flags, want := range map[string][]string{
		"--behind http://a:1,http://b:1":                     {"route round-robin"},
		"--behind http://a:1 --dns-retention 0":              {"route round-robin"},
		"--behind tcp://a:1":                                 {"route least-connections"},
		"--behind http://a:1,http://b:1 --sticky":            {"route hash"},
		"--behind /a=http://a:1,/b=ws://b:1":                 {"route round-robin", "route-2 least-connections"},
		"--behind http://a:1 --front :81 --front ws://h:82/": {"route round-robin"},
	} {
		text := testkit.Must(testkit.Must(planFromFlags(flags + " --sticky-cookie route")).Text())
		cfg, faults := conf.Parse("member.xml", []byte(text), conf.Options{})
		if len(faults) > 0 {
			t.Fatalf("%s: %s\n%s", flags, faults, text)
		}
		var got []string
		for _, s := range cfg.Services {
			got = append(got, s.Upstream().Cookie.Name+" "+conf.Word(s.Upstream().Policy))
		}
		if got = slices.Compact(got); !slices.Equal(got, want) {
			t.Errorf("%s: cookies and policies %q, want %q", flags, got, want)
		}
	}
	for flags, want := range map[string]string{
		"--behind echo --sticky-cookie route":     "--sticky-cookie: it needs",
		"--behind http://a --sticky-cookie a=b;c": "write only the cookie's name",
	} {
		if _, err := planFromFlags(flags); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", flags, err, want)
		}
	}
}

func TestNewToleratesFailedChecksOfStickyServices(t *testing.T) {
	t.Parallel()
	for flags, want := range map[string]bool{
		"--health-check /up --sticky":              true,
		"--health-check /up --sticky-cookie route": true,
		"--health-check /up":                       false,
		"--sticky":                                 false,
	} {
		text := []byte(testkit.Must(testkit.Must(planFromFlags("--behind http://a:1,http://b:1 " + flags)).Text()))
		if _, faults := conf.Parse("member.xml", text, conf.Options{}); len(faults) > 0 {
			t.Errorf("%s: %s", flags, faults)
		}
		if got := strings.Contains(string(text), "<kz:connect.probe.failures>3<"); got != want {
			t.Errorf("%s: tolerates failed checks: %v, want %v", flags, got, want)
		}
	}
}

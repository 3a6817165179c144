//go:build linux

package soak

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/bench/load"
	"github.com/kzfast/kzfast/e2e/harness"
)

// A crew is programs full of clients: a process may have no more open files than a member.
type crew struct {
	t       *testing.T
	dir     string
	program string
	hired   []*clients
}

// clients are one program of a crew.
type clients struct{ *harness.Process }

func newCrew(t *testing.T, dir string) *crew {
	t.Helper()
	c := &crew{t: t, dir: dir, program: filepath.Join(dir, "load")}
	if err := (harness.Build{Name: "load", Args: []string{"github.com/kzfast/kzfast/bench/cmd/load"}}).To(c.program); err != nil {
		t.Fatal(err)
	}
	return c
}

// load starts a program with clients of uri.
func (c *crew) load(uri string, args ...string) *clients {
	c.t.Helper()
	p := harness.Start(c.t, c.dir, "load-"+harness.Itoa(len(c.hired)+1), nil, append([]string{c.program, "-url", uri}, args...)...)
	c.hired = append(c.hired, &clients{p})
	return c.hired[len(c.hired)-1]
}

// stay starts clients that stay until they are dismissed, and waits until all are in.
func (c *crew) stay(uri string, args ...string) *clients {
	c.t.Helper()
	p := c.load(uri, append([]string{"-mode", "stay", "-duration", "1h"}, args...)...)
	p.WaitFor("ready\n", 0, harness.Patience)
	return p
}

// dismiss ends clients and returns what became of them.
func (p *clients) dismiss() load.Result {
	p.T.Helper()
	p.Signal(syscall.SIGTERM)
	return p.result()
}

// result waits for the end of the program.
func (p *clients) result() (r load.Result) {
	p.T.Helper()
	p.Exit(harness.Patience)
	text := p.Text(0)
	err := json.NewDecoder(strings.NewReader(text[max(strings.Index(text, "{"), 0):])).Decode(&r)
	if err != nil || r.Error != "" {
		p.T.Fatalf("%v\n%s", err, p.Tail(10))
	}
	return r
}

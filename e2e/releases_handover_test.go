//go:build linux

package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// Release 1.0.0 knows no handover. A client that waits for a back end when a member goes back to it is closed, and
// knows that it may come again; one that has a back end goes on, there and on the way forth.
func TestReleasesHandover(t *testing.T) {
	t.Parallel()
	old, now := release100.program(t), kzfast(t)
	r := newRig(t, 1)
	b := newBackEnds(t, r, 1)
	m := r.members[0]
	m.install(now)
	r.run(0, handsOver(b, ""))
	served, waits := m.connect(t, "/chat"), (*wsConn)(nil)
	stays := b.next("")
	waits = m.connect(t, "/chat")
	leaves := b.next("")
	b.takeNobody()
	leaves.leaves("#0 t")
	waits.says(t, "a") // so that nothing of the Close is under way

	file := filepath.Join(r.dir, m.name+".xml")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	plain := regexp.MustCompile("<properties>.*</properties>").ReplaceAll(text, nil)
	if err := os.WriteFile(file, plain, 0o600); err != nil || bytes.Equal(plain, text) {
		t.Fatalf("%v: %s", err, text)
	}
	m.upgrade(now, old)
	if code, err := waits.ends(); code != 1012 {
		t.Errorf("the client that waits: close %d, %v; want 1012", code, err)
	}
	goesOn := func(text string) {
		t.Helper()
		served.says(t, text)
		stays.takes(text)
		stays.says(text)
		served.hears(t, text)
	}
	goesOn("with the old release")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	m.upgrade(old, now)
	goesOn("with the new one")
}

// A client that waits for a back end keeps waiting through a downgrade to the latest release and
// the upgrade back, and the next back end gets what it sent meanwhile.
func TestReleasesHandoverSurvivesDowngrade(t *testing.T) {
	t.Parallel()
	old, now := latest.program(t), kzfast(t)
	r := newRig(t, 1)
	b := newBackEnds(t, r, 1)
	m := r.members[0]
	m.install(now)
	r.run(0, handsOver(b, ""))
	c := m.connect(t, "/chat")
	c.says(t, "a", "b")
	first := b.next("")
	first.takes("a", "b")
	b.takeNobody()
	first.leaves("#1 t")
	c.says(t, "c")
	m.upgrade(now, old)
	c.says(t, "d")
	m.upgrade(old, now)
	b.listenAgain()
	next := b.next("t")
	next.takes("b", "c", "d")
	next.says("B")
	c.hears(t, "B")
}

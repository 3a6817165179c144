//go:build linux

package compatibility

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

// Release 1.0.0 knows no handover. A client that waits for a back end when a member goes back to it is closed, and
// knows that it may come again; one that has a back end goes on, there and on the way forth.
func TestReleasesHandover(t *testing.T) {
	t.Parallel()
	old, now := harness.Release100.Program(t), harness.Kzfast(t)
	r := harness.NewRig(t, 1)
	b := backend.NewBackEnds(t, r, 1)
	m := r.Members[0]
	m.Install(now)
	r.Run(0, backend.HandsOver(b, ""))
	served, waits := m.Connect(t, "/chat"), (*harness.WSConn)(nil)
	stays := b.Next("")
	waits = m.Connect(t, "/chat")
	leaves := b.Next("")
	b.TakeNobody()
	leaves.Leaves("#0 t")
	waits.Says(t, "a") // so that nothing of the Close is under way

	file := filepath.Join(r.Dir, m.Name+".xml")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	plain := regexp.MustCompile("<properties>.*</properties>").ReplaceAll(text, nil)
	if err := os.WriteFile(file, plain, 0o600); err != nil || bytes.Equal(plain, text) {
		t.Fatalf("%v: %s", err, text)
	}
	m.Upgrade(now, old)
	if code, err := waits.Ends(); code != 1012 {
		t.Errorf("the client that waits: close %d, %v; want 1012", code, err)
	}
	goesOn := func(text string) {
		t.Helper()
		served.Says(t, text)
		stays.Takes(text)
		stays.Says(text)
		served.Hears(t, text)
	}
	goesOn("with the old release")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	m.Upgrade(old, now)
	goesOn("with the new one")
}

// A client that waits for a back end keeps waiting through a downgrade to an earlier release and
// the upgrade back, and the next back end gets what it sent meanwhile.
func TestReleasesHandoverSurvivesDowngrade(t *testing.T) {
	t.Parallel()
	besideEach(t, since110, handoverSurvivesDowngrade)
}

func handoverSurvivesDowngrade(t *testing.T, old string) {
	now := harness.Kzfast(t)
	r := harness.NewRig(t, 1)
	b := backend.NewBackEnds(t, r, 1)
	m := r.Members[0]
	m.Install(now)
	r.Run(0, backend.HandsOver(b, ""))
	c := m.Connect(t, "/chat")
	c.Says(t, "a", "b")
	first := b.Next("")
	first.Takes("a", "b")
	b.TakeNobody()
	first.Leaves("#1 t")
	c.Says(t, "c")
	m.Upgrade(now, old)
	c.Says(t, "d")
	m.Upgrade(old, now)
	b.ListenAgain()
	next := b.Next("t")
	next.Takes("b", "c", "d")
	next.Says("B")
	c.Hears(t, "B")
}

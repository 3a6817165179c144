//go:build linux

package compatibility

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// What a process leaves to one of another release is changed by later releases. Nobody loses his connection by that,
// whether they understand each other or not.

const echoing = 200

// A succession is a member with clients, whose program is replaced.
type succession struct {
	*harness.Member
	u *harness.Talkers
}

func newSuccession(t *testing.T, first string) *succession {
	t.Helper()
	f := harness.NewFleet(t, harness.FleetSpec{Members: 1})
	m := f.Members[0]
	m.Install(first)
	f.Start()
	return &succession{m, f.NewTalkers(echoing, 200*time.Millisecond)}
}

// undisturbed wants that all clients are there and have noticed nothing.
func (s *succession) undisturbed(when string) {
	s.F.T.Helper()
	s.u.Hear()
	if l := s.u.Look(); l.Gaps()+l.Moved > 0 || s.u.Inside() != echoing {
		s.F.T.Errorf("%s: %d clients of %d; %v", when, s.u.Inside(), echoing, l)
	}
}

// refused upgrades, and wants that this fails, for a reason that has all words, and changes nothing.
func (s *succession) refused(from, to string, words ...string) {
	s.F.T.Helper()
	out, err := exec.Command(from, "upgrade", to, "--watch", "10ms", "--config", filepath.Join(s.F.Dir, s.Name+".xml")).CombinedOutput()
	if err == nil {
		s.F.T.Errorf("an upgrade that cannot go on succeeds:\n%s", out)
	}
	for _, w := range words {
		if !strings.Contains(string(out), w) {
			s.F.T.Errorf("no %q in:\n%s", w, out)
		}
	}
	s.undisturbed("after a refused upgrade")
}

// moreState adds a field to each part of the state, and an open file.
var moreState = []harness.Change{
	{File: "internal/gateway/reload/upgrade/gateway/state.go", Before: "type state struct {\n", After: "type state struct {\n	Later map[string]int\n"},
	{File: "internal/gateway/upgrade.go", Before: "&wire.State{", After: "&wire.State{Later: map[string]int{\"later\": 1}, "},
	{File: "internal/gateway/reload/upgrade/upgrade.go", Before: "	s.LastID = session.LastID()\n",
		After: "	later, _ := os.Open(u.Config.File + \".later\")\n	u.onFailure(func() { later.Close() })\n	u.files = append(u.files, int(later.Fd()))\n	s.LastID = session.LastID()\n"},
	{File: "internal/gateway/reload/upgrade/upgrade.go", Before: "	\"fmt\"\n", After: "	\"fmt\"\n	\"os\"\n"},
	{File: "internal/gateway/reload/upgrade/gateway/state.go", Before: "type keptLoop struct {\n", After: "type keptLoop struct {\n	Later []string\n"},
	{File: "internal/gateway/reload/upgrade/freeze.go", Before: "wire.Loop{Uptime:", After: "wire.Loop{Later: []string{\"later\"}, Uptime:"},
	{File: "internal/gateway/listeners/accept/kept.go", Before: "type KeptStream struct {\n", After: "type KeptStream struct {\n	Later bool\n"},
	{File: "internal/gateway/listeners/accept/kept.go", Before: "	var s KeptStream\n	ok := false\n", After: "	s := KeptStream{Later: true}\n	ok := false\n"},
	{File: "internal/session/snapshot.go", Before: "type Snapshot struct {\n", After: "type Snapshot struct {\n	Later string\n"},
	{File: "internal/session/snapshot.go", Before: "k = &Snapshot{", After: "k = &Snapshot{Later: \"later\", "},
	{File: "internal/session/websocket/snapshot.go", Before: "type WebSocketSnapshot struct {\n", After: "type WebSocketSnapshot struct {\n	Later *CompressionSnapshot\n"},
	{File: "internal/session/websocket/snapshot.go", Before: "	k := &WebSocketSnapshot{\n", After: "	k := &WebSocketSnapshot{Later: &CompressionSnapshot{Open: true},\n"},
}

// The next release leaves more, and has a file open that this one knows nothing of.
//
//ci:slow
func TestReleasesLaterStateHasMore(t *testing.T) {
	buildThenParallel(t, withMoreFields)
	now, later := harness.Kzfast(t), withMoreFields.program
	s := newSuccession(t, now)
	file := filepath.Join(s.F.Dir, s.Name+".xml.later")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	s.Upgrade(now, later)
	s.undisturbed("to the later release")
	s.Upgrade(later, now)
	s.undisturbed("back to this one")
	open, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", s.Cmd.Process.Pid))
	for _, fd := range open {
		if at, _ := os.Readlink(fd); at == file {
			t.Errorf("%s is still open", at)
		}
	}
}

// retypedState changes the type of a field in the state.
var retypedState = []harness.Change{
	{File: "internal/gateway/reload/upgrade/gateway/state.go", Before: "	Uptime        time.Duration ", After: "	Uptime        float64 "},
	{File: "internal/gateway/reload/upgrade/freeze.go", Before: "Uptime: w.Uptime(),", After: "Uptime: w.Uptime().Seconds(),"},
	{File: "internal/gateway/reload/upgrade/restore.go", Before: "w.SetUptime(r.Uptime)", After: "w.SetUptime(time.Duration(r.Uptime * float64(time.Second)))"},
}

// A new release that cannot go on with what it was handed changes nothing.
//
//ci:slow
func TestReleasesLaterStateHasAnotherType(t *testing.T) {
	buildThenParallel(t, withBreakingChanges)
	now, later := harness.Kzfast(t), withBreakingChanges.program
	newSuccession(t, now).refused(now, later, "keptLoop.Uptime", withBreakingChanges.version, releaseOf(t, now), "restart")
	newSuccession(t, later).refused(later, now, "keptLoop.Uptime", withBreakingChanges.version, releaseOf(t, now), "restart")
}

// One that writes another format reads this one; the way back is refused.
//
//ci:slow
func TestReleasesLaterStateFormat(t *testing.T) {
	next := withFormat("99.3.0", "State", 99)
	buildThenParallel(t, next)
	now, later := harness.Kzfast(t), next.program
	s := newSuccession(t, now)
	s.Upgrade(now, later)
	s.undisturbed("to the later release")
	s.refused(later, now, "format", next.version, releaseOf(t, now), "restart")
}

//go:build linux

package soak

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// A run fails for each fault that is planted in it, and for nothing else.
//
//ci:slow
//ci:must-run
func TestChaosFindsPlantedFaults(t *testing.T) {
	t.Parallel()
	dropByte := func(p []byte) ([]byte, error) { return p[1:], nil }
	doubleByte := func(p []byte) ([]byte, error) { return slices.Concat(p[:1], p), nil }
	endCleanly := func([]byte) ([]byte, error) { return nil, io.EOF }
	abort := func([]byte) ([]byte, error) { return nil, io.ErrClosedPipe }
	plants := []struct {
		client string
		tamper func([]byte) ([]byte, error)
		want   chaosEnd
	}{
		{"TCP download", dropByte, endCorrupted},
		{"HTTP/2 download", dropByte, endCorrupted},
		{"WebSocket download", dropByte, endCorrupted},
		{"HTTP/1.1 download", doubleByte, endCorrupted},
		{"HTTP/1.0 download", endCleanly, endTruncated},
		{"WebSocket download", abort, endCode1012},
	}
	c := newChaosRun(t, chaosFixedSeed)
	planted := make([]*chaosFlow, len(plants))
	var steps []chaosStep
	for i, p := range plants {
		steps = append(steps, chaosStep{run: func(c *chaosRun, _ chaosStep) {
			kind := chaosKinds[slices.IndexFunc(chaosKinds, func(k chaosKind) bool { return k.name == p.client })]
			f := c.newFlow(kind, chaosSteady, c.outer[0], chaosRandom(c.seed, i))
			f.tamper, f.chunked, planted[i] = p.tamper, true, f
			kind.run(c, f)
		}})
	}
	faults := c.play(nil, steps)
	report := c.report(faults)
	for i, p := range plants {
		if f := planted[i]; f.end != p.want || !strings.Contains(report, f.String()) {
			t.Errorf("%v ended as %q; want it reported as %q", f, f.end, p.want)
		}
		if got, want := strings.Contains(report, integrity.Marker+planted[i].String()), p.want != endCode1012; got != want {
			t.Errorf("%v: marked is %v, want %v", planted[i], got, want)
		}
	}
	if t.Failed() || len(faults) != len(plants) {
		unmarked := report
		for _, f := range planted { // a planted fault is not the gateway's
			unmarked = strings.ReplaceAll(unmarked, integrity.Marker+f.String(), f.String())
		}
		unmarked = strings.TrimPrefix(unmarked, integrity.Marker)
		t.Errorf("want the %d planted faults, got:\n%s", len(plants), unmarked)
	}

	base := c.baseUsage()
	leaked, err := harness.Open(harness.Plain, c.outer[0].Addr(), "ws://"+c.outer[0].Addr()+"/spare")
	if err != nil {
		t.Fatal(err)
	}
	defer leaked.Close()
	for _, name := range []string{"gateway_sessions", chaosDescriptors} {
		harness.Eventually(t, harness.Patience, func() bool { return strings.Contains(strings.Join(c.leaks(base), "\n"), name) }, "an open connection does not show in %s", name)
	}
}

// A run fails if a reload leaves a guest its access, or takes that of a bystander.
//
//ci:slow
//ci:must-run
func TestChaosFindsPlantedWithdrawals(t *testing.T) {
	t.Parallel()
	ignored, tooWide := ruleAddress, ruleOrigin
	ignored.withdraw = func(*chaosAccess, chaosIdentity) {}
	tooWide.withdraw = func(a *chaosAccess, guest chaosIdentity) {
		ruleOrigin.withdraw(a, guest)
		ruleUser.withdraw(a, chaosBystander)
	}
	c := newChaosRun(t, chaosFixedSeed)
	faults := c.play(nil, []chaosStep{{run: func(c *chaosRun, s chaosStep) {
		for i, rule := range []chaosRule{ignored, tooWide} {
			s.gateway = c.outer[i]
			c.withdraw(s, rule, eventReload)
		}
	}}})

	want := []string{"outer-1: guest-0 has reached a backend", "outer-1: guest-0: 0 clients reported"}
	for _, f := range c.flows {
		switch {
		case f.entry == c.outer[0] && f.traits&isGuest != 0:
			want = append(want, f.String()+" was served without access")
		case f.entry == c.outer[1] && f.identity.user == chaosBystander.user && f.shape == chaosCued && f.traits&isTCP == 0:
			want = append(want, f.String()+", begun at")
		}
	}
	for _, part := range want {
		if !strings.Contains(strings.Join(faults, "\n"), part) {
			t.Errorf("no fault says %q", part)
		}
	}
	if t.Failed() || len(faults) != len(want) {
		t.Errorf("want the %d planted faults, got:\n%s", len(want), c.report(faults))
	}
}

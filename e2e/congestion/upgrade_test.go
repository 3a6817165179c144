//go:build linux

package congestion

import (
	"testing"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The end that has closed first gets its answer, although another release takes over while it waits.
//
//ci:slow
func TestCloseIsAnsweredAcrossReleases(t *testing.T) {
	t.Parallel()
	old, current := harness.Latest.Program(t), harness.Kzfast(t)
	tests := make(map[string]func(*testing.T))
	for change, programs := range map[string][2]string{"upgrade": {old, current}, "rollback": {current, old}} {
		for _, first := range []string{"client", "backend"} {
			tests[change+" after the Close of the "+first] = func(t *testing.T) { closeAcross(t, programs[0], programs[1], first) }
		}
	}
	runSideBySide(t, tests)
}

func closeAcross(t *testing.T, from, to, first string) {
	const code, closeFrame = 1000, "\x03\xe8"
	r := harness.NewRig(t, 1)
	uri, accepted := startPlainBackend(r)
	v := service{name: "chat", kind: "proxy", accept: "ws://{ip}:{port}/", connect: uri}
	r.Members[0].Install(from)
	m := r.Run(0, v.String()+gatewaySettings("kz:ws.close.timeout", "600 s"))
	client, backend := m.Connect(t, "/"), harness.Await(t, accepted)
	send := func(c *harness.WSConn, f ws.Frame) {
		if c == client {
			f = ws.MaskFrame(f)
		}
		if err := ws.WriteFrame(c, f); err != nil {
			t.Fatal(err)
		}
	}
	closing, answering := client, backend
	if first == "backend" {
		closing, answering = answering, closing
	}
	send(closing, ws.NewTextFrame([]byte("last")))
	send(closing, ws.NewCloseFrame([]byte(closeFrame)))
	if n, got := readToClose(t, answering); n != len("last") || got != code {
		t.Fatalf("the other end got %d bytes and the code %d", n, got)
	}

	m.Upgrade(from, to)
	send(answering, ws.NewCloseFrame([]byte(closeFrame)))
	if _, got := readToClose(t, closing); got != code {
		t.Errorf("the %s got the code %d, want its own", first, got)
	}
}

//go:build linux

package congestion

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A drain delivers a client's messages until the client's own Close frame. A revocation ends that, although the gateway has no
// second Close frame to send.
func TestRevocationStopsAClosingClient(t *testing.T) {
	t.Parallel()
	runSideBySide(t, map[string]func(*testing.T){
		"kick":   func(t *testing.T) { revokeClosingClient(t, kickUser) },
		"reload": func(t *testing.T) { revokeClosingClient(t, removeUser) },
	})
}

func revokeClosingClient(t *testing.T, revokeAccess func(*harness.Member)) {
	r := harness.NewRig(t, 1)
	r.WriteUsers()
	uri, accepted := startPlainBackend(r)
	v := service{name: "private", kind: "proxy", accept: "ws://{ip}:{port}/", connect: uri, needsLogin: true}
	m := r.Run(0, v.String()+harness.Realm("Application Basic")+gatewaySettings("kz:ws.close.timeout", "600 s"))
	client := m.Connect(t, "/", "Authorization: Basic "+harness.Base64Of([]byte(user+":"+password)))
	backend := harness.Await(t, accepted)

	m.Operate(m.Runs(), "drain", "--force", "--deadline", drainDeadline.String())
	if _, code := readToClose(t, client); code != 1001 {
		t.Fatalf("the client got close code %d from the drain, want 1001", code)
	}
	client.Says(t, "allowed")
	backend.SetReadDeadline(harness.Deadline())
	if _, got, err := backend.RawFrame(); string(got) != "allowed" {
		t.Fatalf("before the revocation the backend got %q, %v; want the client's message", got, err)
	}

	revokeAccess(m)
	// A failed write means that the gateway has closed the connection, which also stops the messages.
	client.Write(messagesAndClose(10, 100))
	if n, _ := readToClose(t, backend); n > 0 {
		t.Errorf("the backend got %d bytes that the client sent after the revocation", n)
	}
}

func kickUser(m *harness.Member) {
	if out, err := m.Try("kick", "--yes", "user="+user); err != nil {
		m.T.Errorf("kick: %v: %s", err, out)
	}
}

func removeUser(m *harness.Member) {
	file := filepath.Join(m.F.Dir, "jaas-config.xml")
	if err := os.WriteFile(file, bytes.ReplaceAll(harness.ReadFile(m.T, file), []byte(user), []byte("nobody")), 0o600); err != nil {
		m.T.Fatal(err)
	}
	m.Reload()
}

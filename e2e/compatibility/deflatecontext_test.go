//go:build linux

package compatibility

import (
	"bytes"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/wsproto"
)

// The latest release cannot measure messages with context, so a rollback closes those sessions, and only those.
func TestReleasesRollbackClosesOnlySessionsWithContext(t *testing.T) {
	t.Parallel()
	now, old, r := harness.Kzfast(t), harness.Latest.Program(t), harness.NewRig(t, 1)
	m := r.Members[0]
	m.Install(old)
	backend := harness.NewServer(t, m.IP, serveCompressedEcho)
	r.Run(0, harness.Svc("app", "proxy", "ws", "/", harness.Elements("connect", "ws://"+backend.Addr+"/"),
		harness.Options("kz:ws.compression", "back-end")+harness.Elements("connect-options", harness.Elements("kz:connect.request", "client"))))
	independent := []*harness.WSConn{m.Connect(t, "/", "Sec-WebSocket-Extensions: permessage-deflate")}

	m.Upgrade(now, now)
	independent = append(independent, m.Connect(t, "/", "Sec-WebSocket-Extensions: "+wsproto.IndependentDeflate))
	plain, withContext := m.Connect(t, "/"), harness.WithContext(t, m, "/")
	withContext.WantEchoes(t)
	m.Upgrade(now, now)
	withContext.WantEchoes(t)

	m.Upgrade(now, old)
	if code, err := withContext.Ends(); code != int(wsproto.CodeServiceRestart) {
		t.Errorf("the session with context ends with %d, %v; want 1012", code, err)
	}
	if err := plain.Echo("hello"); err != nil {
		t.Errorf("the session without compression: %v", err)
	}
	message := wsproto.Deflate(nil, []byte("hello"))
	for i, c := range independent {
		_ = c.SetDeadline(harness.Deadline())
		c.Fragment(0xc0|harness.OpText, message)
		if _, echo, err := c.RawFrame(); !bytes.Equal(echo, message) {
			t.Errorf("session %d without context: got %q, %v; want its echo", i, echo, err)
		}
	}
}

//go:build linux

package resume

import (
	"context"
	"errors"
	"testing"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/wsproto"
)

// A client that closes behind a message gets the reply, and one whose message is too large is told so without a return.
func TestWithOurClientsSessionsEndAsConnectionsDo(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.serve("echo_server.mjs", "")
	js, out := s.client("endings.mjs")
	js.WaitFor("done\n", 0, harness.Patience)
	if got, want := out(), "last\n4000\n1009\ndone\n"; got != want {
		t.Errorf("kzfast.js printed %q, want %q", got, want)
	}

	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	send := func(m client.Message) *client.Conn {
		c, err := client.Dial(ctx, "ws://"+s.network.addr+"/", client.Options{Ping: -1, CloseTimeout: harness.Patience})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close(wsproto.CodeNormal, "") })
		if err := c.Write(ctx, m); err != nil {
			t.Fatal(err)
		}
		return c
	}
	wantEnd := func(c *client.Conn, code wsproto.Code, isRemote bool) {
		_, err := c.Read(ctx)
		if end, ok := errors.AsType[*client.CloseError](err); !ok || end.Code != code || end.Remote != isRemote {
			t.Errorf("the Go client ended with %v, want %d", err, code)
		}
	}
	c := send(client.Text("last"))
	_ = c.Close(4000, "")
	if m, err := c.Read(ctx); string(m.Data) != "last" {
		t.Errorf("the Go client got %q, %v", m.Data, err)
	}
	wantEnd(c, 4000, false)
	wantEnd(send(client.Message{Data: make([]byte, 34e6)}), wsproto.CodeTooBig, true)
	if n := s.metric("gateway_resumable_returns_total", ""); n > 0 {
		t.Errorf("%v returns", n)
	}
}

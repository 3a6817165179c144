//go:build linux

package compatibility

import (
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"testing"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/wsproto"
)

// closingBackend runs program in front of a backend that closes after a client's first message, and reads up to the answer.
// The channel gets the number of messages of each session.
func closingBackend(t *testing.T, program string) (r *harness.Rig, uri string, counts <-chan int) {
	const final = 0x80
	r = harness.NewRig(t, 1)
	m, counted := r.Members[0], make(chan int, 3)
	m.Program = program
	backend := harness.WSBackend(t, m.IP, func(_ *http.Request, ws *harness.WSConn) {
		count := 0
		for first, _, err := ws.RawFrame(); err == nil && first != final|byte(wsproto.OpClose); first, _, err = ws.RawFrame() {
			if first&final == 0 || wsproto.Opcode(first&^final).Control() {
				continue
			}
			if count++; count == 1 {
				ws.Reply(final|byte(wsproto.OpText), []byte("enough"))
				_, _ = ws.Write(wsproto.AppendClose(nil, wsproto.CodeNormal, nil)) // the client reports a failure
			}
		}
		if count > 0 {
			counted <- count
		}
	})
	r.Run(0, sharedService(m.IP, "chat", "proxy", "ws", backend.Addr, withGrace))
	return r, "ws://" + m.Addr() + "/chat/", counted
}

// writeUntilClosed returns how many messages the Go client has accepted.
func writeUntilClosed(t *testing.T, uri string) (count int) {
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	c, err := client.Dial(ctx, uri, client.Options{Ping: -1})
	if err != nil {
		t.Fatal(err)
	}
	for ; ; count++ {
		if err = c.Write(ctx, client.Message{Data: make([]byte, 100)}); err != nil {
			break
		}
	}
	if end, ok := errors.AsType[*client.CloseError](err); !ok || end.Code != wsproto.CodeNormal {
		t.Errorf("the Go client ended with %v", err)
	}
	if err := c.Close(wsproto.CodeNormal, ""); err != nil {
		t.Error(err)
	}
	return count
}

func TestReleasesDeliverMessagesThatACloseOvertakes(t *testing.T) {
	t.Parallel()
	const messages = 100 // four windows
	for name, program := range map[string]string{"this tree": harness.Kzfast(t), "the latest release": harness.Latest.Program(t)} {
		t.Run(name, func(t *testing.T) {
			r, uri, counts := closingBackend(t, program)
			runJS := func(name, root string) (delivered int) {
				js := harness.Start(t, r.Dir, name, nil, "node", harness.Absolute(t, "node/overtaken.js"),
					filepath.Join(root, "client/js/kzfast.js"), uri, harness.Itoa(messages))
				if js.WaitFor("closed with", 0, harness.Patience); js.Exit(harness.Patience) != 0 || js.Text(0) != "closed with 1000\n" {
					t.Fatalf("%s printed %q", name, js.Text(0))
				}
				return <-counts
			}
			if delivered := runJS("library", harness.Absolute(t, "..")); delivered != messages {
				t.Errorf("kzfast.js has delivered %d of %d messages", delivered, messages)
			}
			runJS("released-library", harness.Latest.Source(t))
			if written, delivered := writeUntilClosed(t, uri), <-counts; delivered != written {
				t.Errorf("the Go client has delivered %d of %d messages", delivered, written)
			}
		})
	}
}

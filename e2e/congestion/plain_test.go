//go:build linux

package congestion

import (
	"bytes"
	"encoding/binary"
	"errors"
	"net/http"
	"os"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// startPlainBackend returns the URI of a backend that hands its connections to the test.
func startPlainBackend(r *harness.Rig) (uri string, accepted <-chan *harness.WSConn) {
	conns := make(chan *harness.WSConn, 1)
	s := harness.WSBackend(r.T, backendHost(r), func(_ *http.Request, c *harness.WSConn) {
		select {
		case conns <- c:
			<-r.Ctx.Done()
		case <-r.Ctx.Done():
		}
	})
	return "ws://" + s.Addr + "/", conns
}

// messagesAndClose returns a client's frames, which end with close code 1000.
func messagesAndClose(messages, size int) []byte {
	frames := bytes.Repeat(harness.Frame(harness.OpBinary, make([]byte, size)), messages)
	return append(frames, harness.Frame(harness.OpClose, binary.BigEndian.AppendUint16(nil, 1000))...)
}

// readToClose returns the payload bytes before the Close frame, and its code. That is 1006 if the connection ends without one.
func readToClose(t *testing.T, c *harness.WSConn) (n, code int) {
	t.Helper()
	c.SetReadDeadline(harness.Deadline())
	for {
		first, data, err := c.RawFrame()
		switch op := first & 0x0f; {
		case errors.Is(err, os.ErrDeadlineExceeded):
			t.Fatalf("the connection is still open after %v", harness.Patience)
		case err != nil:
			return n, 1006
		case op == harness.OpClose && len(data) < 2:
			return n, 1005
		case op == harness.OpClose:
			return n, int(binary.BigEndian.Uint16(data))
		case op < harness.OpClose:
			n += len(data)
		}
	}
}

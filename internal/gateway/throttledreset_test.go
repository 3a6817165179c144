package gateway

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
)

// The backlog would take an hour. Only a reset drops it, and with it the client's count.
func TestClientLimitsReleaseAThrottledClientAtItsReset(t *testing.T) {
	t.Parallel()
	at := localAddr(t)
	start(t, strings.Replace(limitedEcho("ws://"+at+"/", "kz:client.message.rate", "1/hour"),
		"<accept-options>", "<accept-options><kz:client.connections>1</kz:client.connections>", 1))
	throttled := func(client string) *net.TCPConn {
		conn, in := dialRaw(t, at)
		frame := string(wsproto.AppendMaskedFrame(nil, wsproto.OpText, []byte("~"), [4]byte{}))
		testkit.Must(fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: %s\r\nX-Forwarded-For: %s\r\n%s\r\n\r\n%s", at, client, strings.Join(upgradeHeaders, "\r\n"), frame+frame))
		testkit.Must(in.ReadString('~'))
		return conn
	}
	const closes, resets = "192.0.2.1", "192.0.2.2"
	_ = throttled(closes).Close()
	conn := throttled(resets)
	_ = conn.SetLinger(0)
	_ = conn.Close()
	eventually(t, "the client is admitted after its reset", func() bool { return handshakeFor(t, at, resets).StatusCode == 101 })
	if got := handshakeFor(t, at, closes).StatusCode; got != 429 {
		t.Errorf("a client with a backlog got %d after its FIN, want 429", got)
	}
}

// Writes to the closed socket fail while the backlog is still held.
func TestClientLimitsDeliverTheBacklogOfAClosedClient(t *testing.T) {
	t.Parallel()
	at, backend := localAddr(t), testkit.Must(net.Listen("tcp", freeport.At(t, "127.0.0.1")))
	defer backend.Close()
	g := start(t, fmt.Sprintf("<service><name>slow</name><accept>tcp://%s</accept><connect>tcp://%s</connect><type>proxy</type>"+
		"<accept-options><kz:client.byte.rate>100</kz:client.byte.rate></accept-options></service>", at, backend.Addr()))
	sent := strings.Repeat("x", 200)
	conn, _ := dialRaw(t, at)
	testkit.Must(io.WriteString(conn, sent))
	_ = conn.Close()
	for {
		far := testkit.Must(backend.Accept())
		var got strings.Builder
		_, err := io.Copy(io.MultiWriter(&got, far), far)
		if got.Len() == 0 { // a health check
			_ = far.Close()
			continue
		}
		if got.String() != sent {
			t.Errorf("%sthe backend got %d of %d bytes, %v", integrity.MarkRead(err), got.Len(), len(sent), err)
		}
		eventually(t, "the session ends although the backend keeps sending", func() bool {
			_, _ = io.WriteString(far, "y")
			return g.scrape()["client_sessions"] == 0
		})
		_ = far.Close()
		return
	}
}

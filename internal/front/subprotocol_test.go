package front

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/wsproto"
)

// TestSubprotocolAtEveryDoor: however a client opens its WebSocket, and also at
// a balancer, it gets the subprotocol it asked for.
func TestSubprotocolAtEveryDoor(t *testing.T) {
	const offer = "Sec-WebSocket-Protocol: v12.stomp, v11.stomp\r\nSec-WebSocket-Protocol: v10.stomp\r\n"
	upgrade := func(query, protocols string) string {
		return "GET /echo" + query + " HTTP/1.1\r\n" + host + "Connection: Upgrade\r\nUpgrade: websocket\r\n" +
			"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n" + protocols + "\r\n"
	}
	inner := func(protocols string) string {
		return string(masked(wsproto.OpText, true, []byte("GET /echo HTTP/1.1\r\n"+protocols+"\r\n")))
	}
	const extended = "Sec-WebSocket-Protocol: x-kaazing-handshake"
	for _, tt := range []struct {
		name, in, want string
		balancer       Balancer
	}{
		{"plain", upgrade("", offer), "\r\nSec-WebSocket-Protocol: v11.stomp\r\n", nil},
		{"extended, inside", upgrade("", extended+"\r\n") + inner(offer), "\r\nSec-WebSocket-Protocol: v11.stomp\r\n", nil},
		{"extended, outside", upgrade("", extended+", v10.stomp\r\n") + inner(""), "\r\nSec-WebSocket-Protocol: v10.stomp\r\n", nil},
		{"emulated", "POST /echo/;e/cbm HTTP/1.1\r\n" + host + "Content-Length: 0\r\nX-WebSocket-Protocol: v12.stomp,v11.stomp\r\nX-Sequence-No: 5\r\n\r\n",
			"\r\nX-WebSocket-Protocol: v11.stomp", nil},
		{"directive", upgrade("?.kl=Y", offer), "\r\nSec-WebSocket-Protocol: v11.stomp\r\n", memberBalancer{member: "ws://10.0.0.1:8001/echo"}},
		{"directive without a member", upgrade("?.kl=Y", offer), "\r\nSec-WebSocket-Protocol: v11.stomp\r\n", memberBalancer{}},
	} {
		w, _ := newTestWorker()
		route, _ := echoRoute()
		route.Balancer = tt.balancer
		route.Subprotocols.Pass, route.Subprotocols.Passed = true, []string{"v10.stomp", "v11.stomp"}
		if got := httpRequest(w, route, tt.in).text(); !strings.Contains(got, tt.want) {
			t.Errorf("%s: %q lacks %q", tt.name, got, tt.want)
		}
	}
}

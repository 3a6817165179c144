//go:build linux

package resume

import (
	"net"
	"sync/atomic"
	"testing"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/e2e/harness"
)

// An outer proxy gives no resumable session, but a handover works behind either type.
func TestInnerHTTPProxyHandsOverBehindEitherEdge(t *testing.T) {
	t.Parallel()
	for kind, scheme := range map[string]string{"http.proxy": "http", "proxy": "ws"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			r := harness.NewRig(t, 2)
			var connections atomic.Int32
			backend := harness.NewServer(t, r.Network+".201", func(c net.Conn) {
				if _, err := ws.Upgrade(c); err != nil {
					return
				}
				_ = wsutil.WriteServerText(c, []byte(harness.Itoa(int(connections.Add(1))))) // the client notices a failure
				if text, _ := wsutil.ReadClientText(c); string(text) == "restart" {
					_ = ws.WriteFrame(c, ws.NewCloseFrame(ws.NewCloseFrameBody(1012, "")))
				}
			})
			tunnel := harness.Elements("kz:reverse", "ws://"+r.Members[0].Addr()+"/tunnel")
			edge := r.Run(0, harness.Svc("app", kind, scheme, "/app/", harness.Elements("connect", scheme+"://office/"), harness.Elements("connect-options", tunnel+harness.Elements("kz:reverse.from", "*"))))
			r.Run(1, harness.Elements("service", harness.Elements("name", "app", "accept", "http://office/", "connect", "http://"+backend.Addr+"/", "type", "http.proxy")+
				harness.Props("kz:handover", "restart", "kz:client.grace", "30 s")+harness.Elements("accept-options", tunnel)))
			edge.WaitFor("name bound", 0, harness.Patience)
			c := edge.Connect(t, "/app/")
			c.Hears(t, "1")
			c.Says(t, "restart")
			c.Hears(t, "2")
		})
	}
}

package gateway

import (
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/wsproto"
)

// A client whose backend leaves it is counted, and what it says again.
func TestMovesAreCounted(t *testing.T) {
	t.Parallel()
	at, back := freeport.At(t, freeport.Loopback("127.0.0.157")), freeport.At(t, freeport.Loopback("127.0.0.157"))
	var came atomic.Int32
	serve(t, back, http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		conn, _, _, err := ws.UpgradeHTTP(r, rw)
		if err != nil {
			return // a try whether it works
		}
		defer conn.Close()
		text, err := wsutil.ReadClientText(conn)
		if err == nil && came.Add(1) == 1 {
			_, _ = conn.Write(ws.MustCompileFrame(ws.NewCloseFrame(ws.NewCloseFrameBody(1012, "#0 first"))))
		} else if err == nil {
			_ = wsutil.WriteServerText(conn, append(text, r.Header.Get("Kz-Resume")...))
		}
		_, _ = wsutil.ReadClientText(conn) // until the client has answered the Close, or leaves
	}))
	g := start(t, "<service><name>chat</name><accept>ws://"+at+"/chat</accept><connect>ws://"+back+"/</connect><type>proxy</type>"+
		"<properties><kz:handover>resume</kz:handover></properties></service>")
	c, err := client.Dial(t.Context(), "ws://"+at+"/chat", client.Options{AnswerTimeout: patience, HandshakeTimeout: patience})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(wsproto.CodeNormal, "")
	if err := c.Write(t.Context(), client.Text("after the ")); err != nil {
		t.Fatal(err)
	}
	if m, err := c.Read(t.Context()); err != nil || string(m.Data) != "after the first" {
		t.Errorf("%sthe client hears %q, %v", integrity.MarkRead(err), m.Data, err)
	}
	g.wants(t, scraped{
		"upstream_moves_total chat moved": 1, "upstream_moves_total chat timeout": 0, "upstream_resent_total chat": 1,
		"upstream_waiting chat": 0, "upstream_gap_seconds chat": 1,
	})
}

package report

import (
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/session"
)

// Scripts read these lines. They are what the released versions write for the same requests and session.
func TestAccessLogKeepsItsFormat(t *testing.T) {
	route := &front.Route{Route: session.Route{Name: "my shop"}}
	const ts = "2000-01-01T00:00:00.000Z"
	long := strings.Repeat("a", 255)
	for json, want := range map[bool]string{
		false: `ts=` + ts + ` msg=request method=GET path=/chat/;e/ status=200 bytes=2048 seconds=4.25e-05 client=[fe80::1%eth0]:5000 user="joe \"x\"" service="my shop" agent="curl/8 (é)"
ts=` + ts + ` msg=request method=POST path="/a=b" status=0 bytes=0 seconds=0 client=unknown user="" service="" agent="` + long + `\xc3"
ts=` + ts + ` msg=session id=7 transport=ws service="my shop" client=192.0.2.1:5000 user=joe seconds=1.25 bytesIn=1 bytesOut=2 messagesIn=3 messagesOut=4 code=1000 reason=idle closeCode=4008 closeReason="over\nquota"
`,
		true: `{"ts":"` + ts + `","msg":"request","method":"GET","path":"/chat/;e/","status":200,"bytes":2048,"seconds":0.0000425,"client":"[fe80::1%eth0]:5000","user":"joe \"x\"","service":"my shop","agent":"curl/8 (é)"}
{"ts":"` + ts + `","msg":"request","method":"POST","path":"/a=b","status":0,"bytes":0,"seconds":0,"client":"unknown","user":"","service":"","agent":"` + long + `\ufffd"}
{"ts":"` + ts + `","msg":"session","id":7,"transport":"ws","service":"my shop","client":"192.0.2.1:5000","user":"joe","seconds":1.25,"bytesIn":1,"bytesOut":2,"messagesIn":3,"messagesOut":4,"code":1000,"reason":"idle","closeCode":4008,"closeReason":"over\nquota"}
`,
	} {
		synctest.Test(t, func(t *testing.T) {
			var got strings.Builder
			l := AccessLog{logs.NewAccessLog(&got, json)}
			l.Request(&front.AccessRecord{
				Method: []byte("GET"), Path: []byte("/chat/;e/db/secret"), Agent: []byte("curl/8 (é)"), User: `joe "x"`,
				Client: netip.MustParseAddrPort("[fe80::1%eth0]:5000"), Route: route, Status: 200, Bytes: 2048, Duration: 42500,
			})
			l.Request(&front.AccessRecord{Method: []byte("POST"), Path: []byte("/a=b"), Agent: []byte(long + "é and more")})
			a := session.About{ID: 7, Route: &route.Route, Carrier: session.WebSockets, Client: netip.MustParseAddrPort("192.0.2.1:5000"), User: "joe", Age: 1250300 * time.Microsecond}
			a.In.Bytes, a.Out.Bytes, a.In.Messages, a.Out.Messages = 1, 2, 3, 4
			a.Ending = session.Ending{Code: 4008, Reason: "over\nquota"}
			l.Ended()(a, session.ByIdling, 1000)
			if got.String() != want {
				t.Errorf("got\n%swant\n%s", &got, want)
			}
		})
	}
}

package accept

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/login"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
)

func TestBadHeadIsNotBlamedOnThePreviousClient(t *testing.T) {
	const first, peer, behindPROXY = "192.0.2.1", "10.0.0.1", "10.0.0.2"
	vouchers := login.NewVouchers([][]byte{[]byte("key")})
	voucher := vouchers.Voucher(login.RelayedClient{Addr: netip.MustParseAddrPort(first + ":1")}, login.RequestTo([]byte("h"), []byte("/x"), nil), time.Now())
	senders := map[string]struct{ line, preamble, want string }{
		"proxy":          {line: "X-Forwarded-For: " + first, want: peer},
		"member":         {line: front.RelayedClient + ": " + voucher, want: peer},
		"PROXY protocol": {line: "X-Forwarded-For: " + first, preamble: behindPROXY, want: behindPROXY},
	}
	heads := map[string]struct {
		text   string
		reason front.Reason
	}{
		"malformed": {get("/y", "no colon"), front.BadRequest},
		"too large": {get("/y", "Cookie: "+strings.Repeat("a", readSize)), front.BadRequest},
		"late":      {"GET /y HTTP/1.1\r\n", front.Late},
	}
	for senderName, sender := range senders {
		for headName, head := range heads {
			for pace, size := range map[string]int{"pipelined": readSize, "in turn": len(get("/x", sender.line))} {
				t.Run(senderName+"/"+headName+"/"+pace, func(t *testing.T) {
					r := newRig(t, siteDir(t))
					r.port.vouchers = vouchers
					c := &fakeConn{Conn: looptest.Conn{Remote: netip.MustParseAddrPort(peer + ":4000")}}
					preamble, _ := netip.ParseAddrPort(sender.preamble + ":1")
					c.Handler = r.worker.Open(asClient(preamble, c), &r.port.Port)
					r.exchange(c, []byte(get("/x", sender.line)+head.text), size)
					if head.reason == front.Late {
						c.Handler.Timeout()
					}
					f := r.refusal
					if r.statuses[0] != 200 || f.Client == nil || f.Reason != head.reason {
						t.Fatalf("statuses %v and refusal %+v", r.statuses, f)
					}
					if got := f.Client.RemoteAddr().Addr().String(); got != sender.want {
						t.Errorf("the refusal names %s, want %s", got, sender.want)
					}
					if f.Host != nil || f.Path != nil || f.Route != nil || f.User != "" {
						t.Errorf("the refusal has parts of a request: %+v", f)
					}
				})
			}
		}
	}
}

// NTLM and Negotiate log a connection in, so whoever gets that connection is served as its user.
func TestBackendLoginServesNoOtherClientOfAProxy(t *testing.T) {
	r := newRig(t, siteDir(t))
	c := r.connect()
	backendOf := func(lines ...string) *fakeConn {
		r.send(c, []byte(get("/x", lines...)))
		backend := r.backend.asked
		if backend == nil {
			t.Fatalf("%q has reached no backend", lines)
		}
		r.step()
		return backend
	}
	loggedIn := backendOf("X-Forwarded-For: 192.0.2.1", "Authorization: Negotiate YWJj")
	if backendOf("X-Forwarded-For: 192.0.2.1:7") != loggedIn {
		t.Error("the client has lost its login")
	}
	if backendOf("X-Forwarded-For: 192.0.2.2") == loggedIn || loggedIn.isOpen() {
		t.Error("the login has outlived its client")
	}
}

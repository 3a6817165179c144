package rulestest

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"testing"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestTypeChangeInMidFrameCloses1012(t *testing.T) {
	t.Parallel()
	for _, size := range []int{100, 100 << 10} {
		t.Run(fmt.Sprint(size, "-bytes"), func(t *testing.T) {
			t.Parallel()
			c := newCell(t, path{carrier: webSocket, service: echo})
			c.start()
			cl := c.connect(c.subject).wantAdmitted()
			frame := ws.MustCompileFrame(ws.MaskFrame(ws.NewBinaryFrame(make([]byte, size))))
			cl.conn.Write(frame[:size/2])
			await(t, "the gateway has read half of the frame", func() bool {
				return strings.Contains(c.members[0].call("GET", "/api/v1/sessions?filter=bytesIn%3E0", ""), cl.conn.LocalAddr().String())
			})

			c.service, c.backend = proxyTo("ws"), startBackend(t, "ws")
			c.wantReported(c.reload(), true)
			cl.conn.Write(frame[size/2:])
			if cl.awaitEnd().closeCode != 1012 {
				t.Errorf("want close code 1012: %v", cl)
			}
			c.wantArrivals(0)
		})
	}
}

func TestInactivityTimeoutThroughHTTPProxy(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newCell(t, path{carrier: webSocket, service: httpProxyTo("http", "chat")})
	c.acceptOptions = element("ws.inactivity.timeout", "2 s")
	c.start()
	mute := c.connect(c.subject).wantServed()
	mute.record(func(o *observed) { o.isMute = true })
	alive := c.connect(c.bystander).wantServed()
	alive.writeFrames(ws.NewFrame(ws.OpText, false, []byte("before the pings, ")))

	mute.awaitEnd()
	alive.await("three pings arrive, which takes longer than the timeout", func(o observed) bool { return o.pings >= 3 || o.hasEnded() })
	alive.writeFrames(ws.NewFrame(ws.OpContinuation, true, []byte("and after them")))
	alive.wantServed()
	await(t, "the backend connection of the mute client ends", func() bool { _, open := c.backend.counts(); return open == 1 })

	c.closeAll()
	if got := c.backend.received.String(); !strings.Contains(got, "before the pings, and after them") || len(c.backend.invalid) > 0 {
		t.Errorf("the backend got %q, and found %v", got, c.backend.invalid)
	}
}

func TestResumedTLSSessionDoesNotOutliveItsCA(t *testing.T) {
	t.Parallel()
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		for name, remove := range map[string]func(*cell){"reload": func(c *cell) { c.removeCA(); c.reload() }, "file": (*cell).removeCAFromFile} {
			t.Run(tls.VersionName(version)+"/"+name, func(t *testing.T) {
				t.Parallel()
				c := newCell(t, path{carrier: webSocket, service: echo})
				c.requireCertificate()
				c.acceptOptions = element("ssl.protocols", strings.Replace(tls.VersionName(version), " ", "v", 1))
				c.start()
				c.connect(c.subject).wantServed()
				if !c.connect(c.subject).wantServed().conn.Conn.(*tls.Conn).ConnectionState().DidResume {
					t.Fatal("the second connection has not resumed the session")
				}
				remove(c)
				c.connect(c.subject).wantRefused(disconnected)
				c.connect(c.bystander).wantServed()
			})
		}
	}
}

// Not parallel: it fills the memory of the process.
func TestFullMemberAdmitsOperators(t *testing.T) {
	ballast := limitMemory(t)
	ballast.fill()
	c := newCell(t, path{carrier: webSocket, service: echo})
	c.requireLogin()
	center := "http://" + c.address + "/commandcenter"
	m := startMember(t, c.serviceXML("")+c.securityXML()+
		element("service", element("name", "center"), element("accept", center), element("type", "directory"), element("properties", element("directory", "/commandcenter")))+
		element("service", element("name", "management"), element("accept", "ws://"+c.address+"/snmp"), element("type", "management.snmp"), c.constraintsXML()))
	ballast.fill(m)
	c.connect(c.subject).wantRefused(http.StatusServiceUnavailable)

	operator := &http.Client{Jar: testkit.Must(cookiejar.New(nil)), Transport: &http.Transport{DisableKeepAlives: true}, Timeout: *patience}
	for _, call := range []struct{ method, target, body string }{
		{"GET", "/", ""},
		{"POST", "/api/v1/login", fmt.Sprintf(`{"user":%q,"password":%q}`, c.subject.user, password)},
		{"GET", "/api/v1/cluster", ""},
		{"GET", "/api/v1/stream", ""},
	} {
		req := testkit.Must(http.NewRequest(call.method, center+call.target, strings.NewReader(call.body)))
		req.Header.Set("X-Requested-With", "kzfast")
		res, err := operator.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		res.Body.Close()
		if res.StatusCode != http.StatusOK {
			t.Errorf("%s %s: %s", call.method, call.target, res.Status)
		}
	}
}

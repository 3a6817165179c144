package gateway

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/admin"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// sessionsOf lists what an operator sees.
func sessionsOf(t *testing.T, g *Gateway) (list []api.Session) {
	t.Helper()
	if err := g.traffic.Each(t.Context(), admin.AllClients, func(rows []api.Session) bool {
		list = append(list, rows...)
		return true
	}); err != nil {
		t.Fatal(err)
	}
	return list
}

// Whatever a client does shows in the metrics that are for it, and in no other's.
func TestTrafficIsMeasured(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.131")
	s := newStage(t)
	at, raw, back := freeport.At(t, ip), freeport.At(t, ip), freeport.At(t, ip)
	_, port, _ := net.SplitHostPort(at)
	public := "127.0.0.134:" + port
	g := start(t, s.realm("Basic", "<session-timeout>20 s</session-timeout>")+
		echoAt("echo", "ws://"+at+"/echo", "<ws.maximum.message.size>1k</ws.maximum.message.size>")+
		"<service><name>closed</name><accept>ws://"+at+"/closed</accept><type>echo</type>"+protected+"</service>"+
		"<service><name>raw</name><accept>tcp://"+raw+"</accept><type>echo</type></service>"+
		"<service><name>proxy</name><accept>ws://"+at+"/proxy</accept><connect>tcp://"+raw+"</connect><balance>ws://"+public+"/proxy</balance><type>proxy</type></service>"+
		"<service><name>balancer</name><accept>ws://"+public+"/proxy</accept><type>balancer</type></service>"+
		s.directory("http://"+back+"/", "", ""))
	for _, step := range []struct {
		name string
		do   func(t *testing.T)
		want []string // and by how much they grow
	}{
		{"a WebSocket", func(t *testing.T) {
			c := mustEcho(t, ip, "ws://"+at+"/echo", func(o *client.Options) { o.Header = http.Header{"Kz-Redirect": {"followed"}} })
			c.Close(1000, "")
		}, []string{
			"sessions_opened_total echo ws accept 1", "sessions_closed_total echo ws accept client 1", "sessions echo echo ws accept 0",
			"session_duration_seconds echo ws 1", "handshake_duration_seconds echo ws 1", "http_requests_total echo ws 101 1",
			"http_request_duration_seconds echo ws 1", "bytes_total echo ws in 5", "bytes_total echo ws out 5", "messages_total echo ws in binary 1",
			"messages_total echo ws out binary 1", "message_size_bytes echo in<=64 1", "message_size_bytes echo in 1", "ws_control_frames_total echo in close 1",
			"ws_close_total echo client 1000 1", "balancer_arrivals_total echo balancer 1", "service_exceptions_total echo 0",
		}},
		{"a message that is too big", func(t *testing.T) {
			c := mustEcho(t, ip, "ws://"+at+"/echo")
			write(t, c, strings.Repeat("x", 2000))
			closed(t, c)
		}, []string{
			"ws_protocol_errors_total echo too_big 1", "ws_close_total echo server 1009 1", "sessions_closed_total echo ws accept limit 1",
			"balancer_arrivals_total echo direct 1",
		}},
		{"a client that is cut off", func(t *testing.T) {
			c, err := net.Dial("tcp", at)
			if err != nil {
				t.Fatal(err)
			}
			io.WriteString(c, "GET /echo HTTP/1.1\r\nHost: "+at+"\r\n"+strings.Join(upgradeHeaders, "\r\n")+"\r\n\r\n")
			c.Read(make([]byte, 1000))
			c.Close()
		}, []string{"sessions_closed_total echo ws accept error 1", "service_exceptions_total echo 1", "ws_close_total echo client 1006 1"}},
		{"a login that expires", func(t *testing.T) {
			c := mustEcho(t, ip, "ws://"+at+"/closed", func(o *client.Options) { o.Header = http.Header{"Authorization": {"Basic " + token("joe")}} })
			g.listeners.Engine.Advance(20 * time.Second)
			closed(t, c)
		}, []string{"sessions_closed_total closed ws accept auth 1", "session_timeouts_total demo 1"}},
		{"clients that are refused", func(t *testing.T) {
			get(t, at, "/closed", at, with(upgradeHeaders, "Authorization: Basic "+token("eve"))...)
			get(t, at, "/echo", at, with(upgradeHeaders, "Origin: http://evil.example.com")...)
			get(t, at, "/echo", at, "Upgrade: websocket", "Connection: Upgrade", "Sec-WebSocket-Version: 9", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==")
			g.members.Own.Publish(balance.Draining)
			get(t, public, "/proxy", public, upgradeHeaders...)
			g.members.Own.Publish(balance.Up)
			get(t, at, "/", "") // no Host
		}, []string{
			"handshake_failures_total closed unauthorized 1", "handshake_failures_total echo forbidden_origin 1", "handshake_failures_total echo version 1",
			"handshake_failures_total balancer no_target 1", "http_cors_rejected_total echo 1", "http_parse_errors_total " + at + " malformed 1",
			"http_requests_total  http 400 1", "http_requests_total echo ws 403 1",
		}},
		{"an emulated WebSocket", func(t *testing.T) {
			r := ask(t, at, "POST", "/echo/;e/cb", at, "X-WebSocket-Version: wseb-1.0", "X-Sequence-No: 1", "Content-Length: 0")
			urls := strings.Fields(body(t, r))
			if r.StatusCode != 201 || len(urls) < 2 {
				t.Fatalf("create: %s %q", r.Status, urls)
			}
			down := strings.TrimPrefix(urls[1], "http://"+at)
			get(t, at, down, at, "X-Sequence-No: 2")
			get(t, at, down, at, "X-Sequence-No: 3")
			for _, row := range sessionsOf(t, g) {
				if _, err := g.traffic.Close(t.Context(), []uint32{row.ID}, 1000); row.Transport != "wse" || err != nil {
					t.Errorf("%+v is open; %v", row, err)
				}
			}
		}, []string{"sessions_opened_total echo wse accept 1", "wse_reconnects_total echo 1", "http_requests_total echo wse 201 1", "wse_buffered_bytes echo 0"}},
		{"a page", func(t *testing.T) { body(t, get(t, back, "/page.html", back)) }, []string{
			"http_requests_total pages http 200 1", "bytes_total pages http out 4", "sessions_closed_total pages http accept server 1", "http_requests_in_flight pages 0",
		}},
		{"a connection through a proxy", func(t *testing.T) {
			c := mustEcho(t, ip, "ws://"+at+"/proxy")
			if e := g.scrape(); e["sessions proxy proxy tcp connect"] != 1 || e["sessions raw echo tcp accept"] != 1 {
				t.Errorf("the back end's side is not counted: %v", e)
			}
			c.Close(1000, "")
		}, []string{"sessions_opened_total proxy tcp connect 1", "bytes_total raw tcp in 5", "sessions raw echo tcp accept 0", "sessions proxy proxy tcp connect 0"}},
	} {
		before := g.scrape()
		step.do(t)
		for _, w := range step.want {
			i := strings.LastIndexByte(w, ' ')
			grown := ""
			for end := time.Now().Add(patience); time.Now().Before(end) && grown != w[i+1:]; time.Sleep(5 * time.Millisecond) {
				grown = fmt.Sprint(g.scrape()[w[:i]] - before[w[:i]])
			}
			if grown != w[i+1:] {
				t.Errorf("%s: %s has grown by %s", step.name, w, grown)
			}
		}
	}
	me := g.self().Figures
	if me.OpenedTotal < 7 || me.ClosedTotal < me.OpenedTotal-1 || // the emulated one may wait for its client
		me.RefusedTotal < 4 || me.BytesInTotal == 0 || me.RequestsTotal < 10 || me.HandshakeP99 <= 0 {
		t.Errorf("figures %+v", me)
	}
	for _, s := range g.services.Services() {
		if s.Name == "echo" && (s.Opened != api.Kinds{WebSocket: 3, Emulated: 1} || s.Errors != 1 || s.LastError == "" || s.Refused != 2) {
			t.Errorf("service %+v", s)
		}
	}
	for _, r := range g.report.Journal.Refusals() {
		if r.Status == 403 && (r.Service != "echo" || r.Origin != "http://evil.example.com" || r.Config == "" || r.Remedy == "") {
			t.Errorf("refusal %+v", r)
		}
	}
}

// An operator sees who is there, and can close each.
func TestSessionsAreListedAndClosed(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.132")
	const many = 16*64 + 10
	s := newStage(t)
	at := freeport.At(t, ip)
	g := start(t, s.realm("Basic", "")+echoAt("echo", "ws://"+at+"/echo", "")+
		"<service><name>closed</name><accept>ws://"+at+"/closed</accept><type>echo</type>"+protected+"</service>"+
		"<service><name>slow</name><accept>http://"+at+"/slow/</accept><connect>http://"+silentServer(t)+"/</connect><type>http.proxy</type>"+
		"<properties><kz:response.timeout>0</kz:response.timeout></properties></service>")
	earliest := time.Now().Add(-time.Second) // the clock of a loop is coarse
	joe := mustEcho(t, ip, "ws://"+at+"/closed", func(o *client.Options) { o.Header = http.Header{"Authorization": {"Basic " + token("joe")}} })
	latest := time.Now().Add(time.Second)
	for range many {
		c, err := net.Dial("tcp", at)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		io.WriteString(c, "GET /echo HTTP/1.1\r\nHost: "+at+"\r\n"+strings.Join(upgradeHeaders, "\r\n")+"\r\n\r\n")
	}
	waits, err := net.Dial("tcp", at)
	if err != nil {
		t.Fatal(err)
	}
	defer waits.Close()
	io.WriteString(waits, "GET /slow/ HTTP/1.1\r\nHost: "+at+"\r\n\r\n")
	eventually(t, "the request is under way", func() bool { return len(sessionsOf(t, g)) == many+2 })

	seen := make(map[uint32]api.Session)
	var his, slow api.Session
	for _, row := range sessionsOf(t, g) {
		seen[row.ID] = row
		switch row.Service {
		case "closed":
			his = row
		case "slow":
			slow = row
		}
	}
	if len(seen) != many+2 {
		t.Errorf("%d ids for %d sessions", len(seen), many+2)
	}
	if his.User != "joe" || his.Transport != "ws" || his.BytesIn != 5 || his.MessagesOut != 1 || his.Client.Addr().String() != "127.0.0.1" || his.Opened.Before(earliest) || his.Opened.After(latest) {
		t.Errorf("joe's session is %+v", his)
	}
	if slow.Transport != "http" || slow.Type != "http.proxy" {
		t.Errorf("the request is %+v", slow)
	}
	if n, err := g.traffic.Close(t.Context(), []uint32{his.ID, slow.ID, 1<<31 - 1}, 1000); n != 2 || err != nil {
		t.Errorf("%d closed, %v", n, err)
	}
	if code := closed(t, joe); code != 1000 {
		t.Errorf("joe is told %d", code)
	}
	eventually(t, "the two are gone", func() bool { return len(sessionsOf(t, g)) == many })
	if e := g.scrape(); e["sessions_closed_total closed ws accept killed"] != 1 || e["sessions_closed_total slow http accept killed"] != 1 {
		t.Errorf("not counted as killed: %v", e)
	}
}

// silentServer takes connections and never answers.
func silentServer(t *testing.T) string {
	l, err := net.Listen("tcp", freeport.At(t, "127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.Addr().String()
}

// The access log has what was served, and no secrets.
func TestAccessLog(t *testing.T) {
	ip := freeport.Loopback("127.0.0.133")
	s := newStage(t)
	at, pages := freeport.At(t, ip), freeport.At(t, ip)
	var book testkit.Log
	g, err := New(load(t, s.realm("Basic", "")+s.directory("http://"+pages+"/", "", "")+
		"<service><name>closed</name><accept>ws://"+at+"/closed</accept><type>echo</type>"+protected+"</service>"),
		Options{Access: logs.NewAccessLog(&book, true)})
	if err != nil {
		t.Fatal(err)
	}
	if err := g.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer stopGateway(t, g)
	get(t, pages, "/page.html?password=secret", pages, "User-Agent: tester")
	get(t, at, "/nowhere?password=secret", at)
	mustEcho(t, ip, "ws://"+at+"/closed?.kt=secret", func(o *client.Options) { o.Header = http.Header{"Authorization": {"Basic " + token("joe")}} }).Close(1000, "")
	want := []string{
		`"method":"GET","path":"/page.html","status":200,"bytes":4`, `"service":"pages","agent":"tester"`,
		`"path":"/nowhere","status":404`, `"path":"/closed","status":101`, `"user":"joe","service":"closed"`,
		`"service":"closed","client":"127.0.0.1:`, `"bytesIn":5,"bytesOut":5,"messagesIn":1,"messagesOut":1,"code":1000,"reason":"client"`,
	}
	for _, w := range want {
		eventually(t, w, func() bool { return strings.Contains(book.String(), w) })
	}
	if strings.Contains(book.String(), "secret") {
		t.Errorf("a query is in the log:\n%s", &book)
	}
	for _, line := range strings.Split(strings.TrimSpace(book.String()), "\n") {
		if !json.Valid([]byte(line)) {
			t.Errorf("no record: %s", line)
		}
	}
}

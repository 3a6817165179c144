package gateway

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
	"github.com/kzfast/kzfast/wsproto"
)

// A judge is a WebSocket server that remembers what it is asked, answers as it is told, and echoes.
type judge struct {
	mu     sync.Mutex
	seen   []*http.Request
	answer func(r *http.Request, h http.Header) (status int, body string) // nil agrees
}

func (j *judge) last() *http.Request {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.seen[len(j.seen)-1]
}

func (j *judge) count() int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return len(j.seen)
}

func (j *judge) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	status, body := http.StatusSwitchingProtocols, ""
	j.mu.Lock()
	if !isProbe(r) { // a probe may follow any close
		j.seen = append(j.seen, r.Clone(r.Context()))
	}
	answer := j.answer
	j.mu.Unlock()
	if answer != nil {
		status, body = answer(r, w.Header())
	}
	if status != http.StatusSwitchingProtocols {
		w.WriteHeader(status)
		io.WriteString(w, body)
		return
	}
	c, rw, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer c.Close()
	var head strings.Builder
	w.Header().Write(&head)
	fmt.Fprintf(rw, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n%s\r\n",
		wsproto.AppendAccept(nil, []byte(r.Header.Get("Sec-WebSocket-Key"))), head.String())
	rw.Flush()
	echoFrames(rw.Reader, c)
}

// echoFrames answers each frame by its like until the client ends.
func echoFrames(r *bufio.Reader, c io.Writer) {
	var d wsproto.Decoder
	limits := &wsproto.Limits{RSV1: true, NoUTF8: true}
	b := make([]byte, 64<<10)
	for {
		n, err := r.Read(b)
		if err != nil {
			return
		}
		for p := b[:n]; len(p) > 0; {
			var f wsproto.Frame
			n, ok, err := d.Next(p, limits, &f)
			if err != nil {
				return
			}
			if p = p[n:]; !ok {
				break
			}
			if f.Off == 0 {
				c.Write(wsproto.AppendHeader(nil, f.Op, f.Fin, f.RSV1, f.Len))
			}
			c.Write(f.Data)
		}
	}
}

// judged runs a gateway whose service at /app/ has a back end that is asked what clients ask.
func judged(t *testing.T, ip, options, host string) (at, back string, j *judge) {
	t.Helper()
	at, back = freeport.At(t, ip), freeport.At(t, ip)
	j = new(judge)
	serve(t, back, j)
	start(t, "<service><name>app</name><accept>ws://"+at+"/app/</accept><connect>ws://"+back+"/live/?from=gateway</connect><type>proxy</type>"+options+
		"<connect-options><kz:connect.request>client</kz:connect.request>"+host+"</connect-options></service>")
	return at, back, j
}

// The back end is asked what the client has asked, as through nginx.
func TestBackEndIsAskedWhatTheClientAsks(t *testing.T) {
	at, back, j := judged(t, freeport.Loopback("127.0.0.151"), "", "")
	r := get(t, at, "/app/hub%20a/negotiate?id=7&.kl=N&x=%20", at, with(upgradeHeaders,
		"Cookie: session=1; theme=dark", "Authorization: Bearer t", "Origin: http://"+at, "User-Agent: browser/1", "Accept-Language: de",
		"X-Forwarded-For: 192.0.2.1", "X-Forwarded-Proto: gopher", "X-Forwarded-Host: elsewhere", "Forwarded: for=192.0.2.1", "X_Forwarded_Host: elsewhere",
		"X-Mine: 1", "X-Hop: 1", "Connection: X-Hop", "Sec-WebSocket-Protocol: a, b", "Kz-Redirect: follow")...)
	if r.StatusCode != 101 {
		t.Fatal(r.Status)
	}
	q := j.last()
	if q.RequestURI != "/live/hub%20a/negotiate?from=gateway&id=7&x=%20" || q.Host != back {
		t.Errorf("asked %s of %s", q.RequestURI, q.Host)
	}
	for name, want := range map[string]string{
		"Cookie": "session=1; theme=dark", "Authorization": "Bearer t", "Origin": "http://" + at, "User-Agent": "browser/1", "Accept-Language": "de",
		"X-Forwarded-For": "127.0.0.1", "X-Forwarded-Proto": "http", "X-Forwarded-Host": at, "X-Mine": "1", "Sec-WebSocket-Protocol": "a, b",
		"X-Hop": "", "Forwarded": "", "X_forwarded_host": "", "Kz-Redirect": "", "Sec-WebSocket-Version": "13",
	} {
		if got := strings.Join(q.Header.Values(name), " | "); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}

// A proxy in front of us that is trusted knows the client, and what that has asked.
func TestBackEndBehindTwoProxies(t *testing.T) {
	at, _, j := judged(t, freeport.Loopback("127.0.0.157"), "<accept-options><kz:trusted.proxies>127.0.0.0/8</kz:trusted.proxies></accept-options>", "")
	public, _, _ := strings.Cut(at, ":")
	get(t, at, "/app/", at, with(upgradeHeaders, "X-Forwarded-For: 198.51.100.7, 192.0.2.1", "X-Forwarded-Proto: https", "X-Forwarded-Host: "+public)...)
	h := j.last().Header
	if got := []string{h.Get("X-Forwarded-For"), h.Get("X-Forwarded-Proto"), h.Get("X-Forwarded-Host")}; !slices.Equal(got, []string{"198.51.100.7, 192.0.2.1", "https", public}) {
		t.Errorf("the back end is told %q", got)
	}
}

// A server that compares Origin with Host, as gorilla/websocket does, wants the host that the client has
// asked. The cookies of operators are none of its business.
func TestBackEndIsToldThePublicHost(t *testing.T) {
	at, _, j := judged(t, freeport.Loopback("127.0.0.160"), "", "<kz:connect.host>public</kz:connect.host>")
	r := get(t, at, "/app/", at, with(upgradeHeaders, "Origin: http://"+at, "Cookie: a=1; kzfast-0123abcd=secret; b=2")...)
	if q := j.last(); r.StatusCode != 101 || q.Host != at || strings.Contains(q.Header.Get("Cookie"), "secret") || !strings.Contains(q.Header.Get("Cookie"), "a=1") {
		t.Errorf("%s: asked %s with %v", r.Status, q.Host, q.Header)
	}
}

// What the back end agrees to is what the client is told, and the conversation goes on from there.
func TestBackEndsChoiceReachesTheClient(t *testing.T) {
	ip := freeport.Loopback("127.0.0.152")
	at, _, j := judged(t, ip, "", "")
	j.answer = func(_ *http.Request, h http.Header) (int, string) {
		h.Set("Sec-WebSocket-Protocol", "b")
		h["Set-Cookie"] = []string{"one=1; Path=/", "two=2; HttpOnly"}
		h.Set("X-Room", "5")
		return 101, ""
	}
	c := mustEcho(t, ip, "ws://"+at+"/app/room", func(o *client.Options) { o.Subprotocols = []string{"a", "b"} })
	h := c.Header()
	if got := h.Values("Set-Cookie"); !slices.Equal(got, []string{"one=1; Path=/", "two=2; HttpOnly"}) || h.Get("X-Room") != "5" || h.Get("Sec-WebSocket-Protocol") != "b" {
		t.Errorf("the client is told %v", h)
	}
}

// A refusal is the client's as it is: it may have to log in, to wait, or to stay away.
func TestBackEndsRefusalReachesTheClient(t *testing.T) {
	at, _, j := judged(t, freeport.Loopback("127.0.0.153"), "", "")
	for _, tt := range []struct {
		status       int
		name, value  string
		body, length string
	}{
		{401, "WWW-Authenticate", `Basic realm="app"`, "log in", ""}, {403, "X-Reason", "blocked", "", ""}, {404, "X-Reason", "gone", strings.Repeat("no ", 9000), ""},
		{429, "Retry-After", "30", "slowly", "6"}, {503, "Retry-After", "5", "{}", ""}, {302, "Location", "/login", "", ""},
	} {
		j.mu.Lock()
		j.answer = func(_ *http.Request, h http.Header) (int, string) {
			h.Set(tt.name, tt.value)
			if tt.length != "" {
				h.Set("Content-Length", tt.length)
			}
			return tt.status, tt.body
		}
		j.mu.Unlock()
		r := get(t, at, "/app/", at, upgradeHeaders...)
		body, err := io.ReadAll(r.Body)
		if r.StatusCode != tt.status || r.Header.Get(tt.name) != tt.value || string(body) != tt.body || err != nil {
			t.Errorf("%d: got %s with %v and %d bytes, %v", tt.status, r.Status, r.Header, len(body), err)
		}
	}
}

// What a client sends before it has its answer arrives, and one that has gone is forgotten.
func TestClientWhileTheBackEndThinks(t *testing.T) {
	at, _, j := judged(t, freeport.Loopback("127.0.0.155"), "", "")
	goOn, left := make(chan bool), make(chan bool, 1)
	j.answer = func(r *http.Request, _ http.Header) (int, string) {
		select {
		case <-goOn:
		case <-r.Context().Done():
			left <- true
		}
		return 101, ""
	}
	ask := func(more string) net.Conn {
		c, err := net.Dial("tcp", at)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		c.SetDeadline(time.Now().Add(patience))
		io.WriteString(c, "GET /app/ HTTP/1.1\r\nHost: "+at+"\r\n"+strings.Join(upgradeHeaders, "\r\n")+"\r\n\r\n"+more)
		return c
	}
	c := ask("\x82\x85\x00\x00\x00\x00early")
	eventually(t, "the back end is asked", func() bool { return j.count() == 1 })
	goOn <- true
	b := bufio.NewReader(c)
	r, err := http.ReadResponse(b, nil)
	if err != nil || r.StatusCode != 101 {
		t.Fatal(r, err)
	}
	got := make([]byte, 7)
	if _, err := io.ReadFull(b, got); err != nil || string(got) != "\x82\x05early" {
		t.Errorf("%secho %q, %v", integrity.MarkRead(err), got, err)
	}
	c = ask("")
	eventually(t, "the back end is asked again", func() bool { return j.count() == 2 })
	c.Close()
	select {
	case <-left:
	case <-time.After(patience):
		t.Error("the back end is not told that the client has gone")
	}
}

// KAAZING Gateway's clients, and pages that can open no WebSocket, get to the same back end. It is
// told of them too.
func TestOtherClientsOfABackEndThatIsAsked(t *testing.T) {
	ip := freeport.Loopback("127.0.0.156")
	at, _, j := judged(t, ip, "", "")
	j.answer = func(_ *http.Request, h http.Header) (int, string) {
		h.Set("Sec-WebSocket-Protocol", "b")
		h.Set("Set-Cookie", "room=5; Path=/")
		return 101, ""
	}
	for name, emulated := range map[string]bool{"extended handshake": false, "emulated": true} {
		jar, _ := cookiejar.New(nil)
		u, _ := url.Parse("http://" + at + "/app/")
		jar.SetCookies(u, []*http.Cookie{{Name: "session", Value: "1"}})
		protocols := []string{"a", "b"}
		if !emulated {
			protocols = protocols[1:] // the first is what it is told before the back end is asked
		}
		c, err := vendorclient.Dial(t.Context(), "ws://"+at+"/app/?id=7", vendorclient.Options{NoNative: emulated, Jar: jar, Protocols: protocols})
		if err != nil {
			t.Fatal(name, err)
		}
		if err := c.Send(vendorclient.Text("hi")); err != nil {
			t.Fatal(name, err)
		}
		m, err := c.Receive(t.Context())
		if q := j.last(); err != nil || string(m.Data) != "hi" || c.Protocol() != "b" || q.RequestURI != "/live/?from=gateway&id=7" || q.Header.Get("Cookie") != "session=1" {
			t.Errorf("%s: echo %q, %v; protocol %q; asked %s with %v", name, m.Data, err, c.Protocol(), q.RequestURI, q.Header)
		}
		if set := jar.Cookies(u); emulated && len(set) != 2 {
			t.Errorf("%s: cookies %v", name, set)
		}
		c.Close(1000, "")
	}
	j.mu.Lock()
	j.answer = func(*http.Request, http.Header) (int, string) { return 403, "" }
	j.mu.Unlock()
	if r := ask(t, at, "POST", "/app/room/;e/cb", at, "X-Sequence-No: 0", "X-WebSocket-Version: wseb-1.0", "Content-Length: 0"); r.StatusCode != 403 || !strings.HasPrefix(j.last().RequestURI, "/live/room?") {
		t.Errorf("emulated client of a path below: %s, asked %s", r.Status, j.last().RequestURI)
	}
}

// Whoever has to log in below one accept cannot get there by a path of another that the back end takes
// for the same.
func TestNoWayAroundALogin(t *testing.T) {
	ip := freeport.Loopback("127.0.0.158")
	s := newStage(t)
	at, back := freeport.At(t, ip), freeport.At(t, ip)
	j := new(judge)
	serve(t, back, j)
	service := func(name, path, more string) string {
		return "<service><name>" + name + "</name><accept>ws://" + at + path + "</accept><connect>ws://" + back + path + "</connect><type>proxy</type>" +
			"<connect-options><kz:connect.request>client</kz:connect.request></connect-options>" + more + "</service>"
	}
	start(t, s.realm("Basic", "")+service("all", "/", "")+service("admin", "/admin/", protected))
	for path, want := range map[string]int{"/": 101, "/adm": 101, "/a%2Fb": 101, "/admin/": 401, "/admin": 401, "/ADMIN/x": 401, "/admin%2Fx": 401, "/admin;a=1/x": 401} {
		n := j.count()
		if r := get(t, at, path, at, upgradeHeaders...); r.StatusCode != want || (j.count() > n) != (want == 101) {
			t.Errorf("%s: %s, and the back end was asked %d times; want %d", path, r.Status, j.count()-n, want)
		}
	}
	if r := get(t, at, "/ADMIN/x", at, with(upgradeHeaders, "Authorization: Basic "+token("joe"))...); r.StatusCode != 101 {
		t.Errorf("a user: %s", r.Status)
	}
	for _, emulated := range []bool{false, true} {
		for path, open := range map[string]bool{"/adm": true, "/ADMIN/x": false} {
			n := j.count()
			c, err := vendorclient.Dial(t.Context(), "ws://"+at+path, vendorclient.Options{NoNative: emulated})
			if err == nil {
				err = c.Send(vendorclient.Text("hi"))
			}
			if err == nil {
				_, err = c.Receive(t.Context())
			}
			if (err == nil) != open || (j.count() > n) != open {
				t.Errorf("%s, KAAZING Gateway's client, emulated %v: %v, and the back end was asked %d times", path, emulated, err, j.count()-n)
			}
		}
	}
}

// A client that offers several subprotocols is told the one that the back end speaks, also where that is
// asked nothing else of it. If the back end speaks none, or does not answer, all is as for other clients.
func TestBackEndChoosesTheSubprotocol(t *testing.T) {
	ip := freeport.Loopback("127.0.0.161")
	at, back := freeport.At(t, ip), freeport.At(t, ip)
	j := new(judge)
	serve(t, back, j)
	start(t, "<service><name>app</name><accept>ws://"+at+"/app</accept><connect>ws://"+back+"/</connect><type>proxy</type></service>"+
		"<service><name>dead</name><accept>ws://"+at+"/dead</accept><connect>ws://"+freeport.At(t, ip)+"/</connect><type>proxy</type></service>")
	offer := func(o *client.Options) { o.Subprotocols = []string{"a", "b"} }
	for chosen, want := range map[string]string{"b": "b", "a": "a", "": "a"} {
		j.mu.Lock()
		j.answer = func(r *http.Request, h http.Header) (int, string) {
			if r.Header.Get("Sec-WebSocket-Protocol") != "a, b" || r.Header.Get("User-Agent") != "kzfast" || r.RequestURI != "/" {
				t.Errorf("asked %s with %v", r.RequestURI, r.Header)
			}
			if chosen != "" {
				h.Set("Sec-WebSocket-Protocol", chosen)
			}
			return 101, ""
		}
		j.mu.Unlock()
		if c := mustEcho(t, ip, "ws://"+at+"/app", offer); c.Header().Get("Sec-WebSocket-Protocol") != want {
			t.Errorf("the back end speaks %q, the client is told %v", chosen, c.Header())
		}
	}
	j.mu.Lock()
	j.answer = func(*http.Request, http.Header) (int, string) { return 403, "" }
	j.mu.Unlock()
	for _, path := range []string{"/app", "/dead"} {
		c, err := dialAs(t, ip, "ws://"+at+path, offer)
		if err != nil {
			t.Fatal(err)
		}
		var end *client.CloseError
		if _, err := c.Read(t.Context()); !errors.As(err, &end) || end.Code != wsproto.CodeTryAgainLater {
			t.Errorf("%s: %v, want a close with 1013", path, err)
		}
	}
}

//go:build linux

package timers

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
)

const (
	inactivity  = "6 s"
	requestHead = "GET / HTTP/1.1\r\nHost: gw.test\r\n\r\n"
)

func timeoutCases() []timeoutCase {
	const s = time.Second
	return []timeoutCase{
		{"first byte", 30 * s, stalledRequest("", requestHead)},
		{"request head", 5 * s, stalledRequest("GET / HTTP/1.1\r\n", "Host: gw.test\r\n\r\n")},
		{"request body", 30 * s, stalledRequest("POST / HTTP/1.1\r\nHost: gw.test\r\nContent-Length: 2\r\n\r\na", "b")},
		{"keep-alive", 30 * s, stalledKeepAlive},
		{"TLS handshake", 5 * s, stalledTLSHandshake},
		{"HTTP2 request body", 30 * s, stalledHTTP2Body},
		{"send timeout", 10 * s, stalledReader},
		{"ping to a client of echo", 3 * s, stalledPongOfClient("echo")},
		{"ping to a client of proxy", 3 * s, stalledPongOfClient("proxy")},
		{"ping to a client of http.proxy", 3 * s, stalledPongOfClient("http.proxy")},
		{"ping to a backend", 3 * s, stalledPongOfBackend},
		{"closing handshake", 5 * s, stalledCloseFrame},
		{"emulated WebSocket", 10 * s, stalledEmulatedClient},
		{"resumable stream", 10 * s, stalledReturn},
		{"UDP client", 10 * s, stalledDatagrams},
		{"dial", 10 * s, stalledDial},
		{"handshake of a backend", 10 * s, stalledBackendHandshake},
		{"response", 10 * s, stalledResponse},
		{"queue of proxy", 10 * s, stalledSlot("proxy", "ws", "kz:handover.wait")},
		{"queue of http.proxy", 10 * s, stalledSlot("http.proxy", "http", "kz:response.timeout")},
		{"health check", 10 * s, stalledHealthCheck},
		{"login server", 5 * s, stalledLogin},
		{"forward authentication", 10 * s, stalledForwardAuth},
		{"wait for a tunnel", 10 * s, stalledInnerGateway},
	}
}

func (r *rig) dialTCP(address string) net.Conn {
	c, err := net.Dial("tcp", address)
	r.must(err)
	return c
}

// startSite starts an http.proxy, whose backend reads each request and responds with 200.
func (p *pauseTrial) startSite(accept, more string, properties ...string) {
	p.serve("backend", func(_ http.ResponseWriter, req *http.Request) { io.Copy(io.Discard, req.Body) })
	p.gateway = p.start("gw", siteService(accept, properties...)+more)
}

func siteService(accept string, properties ...string) string {
	return service("app", accept, "http.proxy", "connect", "http://backend.test/", "properties", elements(properties...))
}

// startTLSSite is startSite with TLS.
func (p *pauseTrial) startTLSSite() {
	certFile, keyFile := p.Certificate(time.Time{}, "gw.test")
	cert, certErr := os.ReadFile(certFile)
	key, keyErr := os.ReadFile(keyFile)
	p.must(errors.Join(certErr, keyErr))
	p.startSite("https://gw.test/", elements("security", elements("keystore", elements("file", p.file("keystore.pem", string(cert)+string(key))))))
}

func wantOK(res *http.Response, err error) error {
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode/100 != 2 {
		return errors.New(res.Status)
	}
	return nil
}

func readOK(c net.Conn) error { return wantOK(http.ReadResponse(bufio.NewReader(c), nil)) }

// sendRequest has no timeout of its own.
func (r *rig) sendRequest(head string) error {
	c := r.dialTCP("gw.test:80")
	fmt.Fprint(c, head)
	return readOK(c)
}

func stalledRequest(before, after string) func(*pauseTrial) error {
	return func(p *pauseTrial) error {
		p.startSite("http://gw.test/", "")
		c := p.dialTCP("gw.test:80")
		fmt.Fprint(c, before)
		p.afterStall(func() { fmt.Fprint(c, after) })
		return readOK(c)
	}
}

func stalledKeepAlive(p *pauseTrial) error {
	p.startSite("http://gw.test/", "")
	c := p.dialTCP("gw.test:80")
	fmt.Fprint(c, requestHead)
	p.must(readOK(c))
	p.afterStall(func() { fmt.Fprint(c, requestHead) })
	return readOK(c)
}

// A stallingConn holds back each write after the first until the stall is over.
type stallingConn struct {
	net.Conn
	hasWritten bool
	held       chan []byte
}

func (c *stallingConn) Write(b []byte) (int, error) {
	if c.hasWritten {
		c.held <- append([]byte(nil), b...)
		return len(b), nil
	}
	c.hasWritten = true
	return c.Conn.Write(b)
}

func stalledTLSHandshake(p *pauseTrial) error {
	p.startTLSSite()
	raw := &stallingConn{Conn: p.dialTCP("gw.test:443"), held: make(chan []byte, 8)}
	p.afterStall(func() {
		for b := range raw.held {
			raw.Conn.Write(b)
		}
	})
	config := p.ClientTLS().Clone()
	config.ServerName = "gw.test"
	c := tls.Client(raw, config)
	fmt.Fprint(c, requestHead)
	return readOK(c)
}

func stalledHTTP2Body(p *pauseTrial) error {
	p.startTLSSite()
	protocols := new(http.Protocols)
	protocols.SetHTTP2(true)
	browser := http.Client{Transport: &http.Transport{TLSClientConfig: p.ClientTLS().Clone(), Protocols: protocols}}
	body, upload := io.Pipe()
	go func() {
		fmt.Fprint(upload, "a")
		p.stall()
		upload.Close()
	}()
	return wantOK(browser.Post("https://gw.test/", "text/plain", body))
}

// stalledReader has a client that reads nothing of a download. Its backend notices when the gateway gives up.
func stalledReader(p *pauseTrial) error {
	result := make(chan error, 1)
	p.serve("backend", func(w http.ResponseWriter, _ *http.Request) {
		_, err := w.Write(make([]byte, 16<<20))
		result <- err
	})
	p.gateway = p.start("gw", siteService("http://gw.test/")+settings("kz:send.timeout", "10 s"))
	c := p.dialTCP("gw.test:80")
	fmt.Fprint(c, requestHead)
	time.Sleep(time.Second) // the buffers fill
	p.afterStall(func() { io.Copy(io.Discard, c) })
	return <-result
}

// pingingService has the inactivity timeouts of clients and backends. An empty one is none.
func pingingService(kind, ofClient, ofBackend string) string {
	options := func(timeout string) string {
		if timeout == "" {
			return ""
		}
		return elements("ws.inactivity.timeout", timeout)
	}
	switch kind {
	case "echo":
		return service("app", "ws://gw.test/", kind, "accept-options", options(ofClient))
	case "proxy":
		return service("app", "ws://gw.test/", kind, "connect", "ws://backend.test/", "accept-options", options(ofClient), "connect-options", options(ofBackend))
	}
	return service("app", "http://gw.test/", kind, "connect", "http://backend.test/", "accept-options", options(ofClient))
}

// answerPings reads until the WebSocket ends, and calls delay before each Pong. A server also echoes messages.
func answerPings(c io.ReadWriter, side ws.State, delay func()) error {
	for {
		messages, err := wsutil.ReadMessage(c, side, nil)
		if err != nil {
			return err
		}
		switch m := messages[0]; {
		case m.OpCode == ws.OpClose:
			return errors.New("a Close frame")
		case m.OpCode == ws.OpPing:
			go func() {
				delay()
				wsutil.WriteMessage(c, side, ws.OpPong, m.Payload)
			}()
		case m.OpCode.IsData() && side.ServerSide():
			wsutil.WriteMessage(c, side, m.OpCode, m.Payload)
		}
	}
}

func pingedBackend(delay func()) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		if c, _, _, err := ws.UpgradeHTTP(req, w); err == nil {
			defer c.Close()
			answerPings(c, ws.StateServerSide, delay)
		}
	}
}

// outlastsAnswer returns nil if what watch waits for has not happened a while after the peer has answered.
func (p *pauseTrial) outlastsAnswer(watch func() error) error {
	result := make(chan error, 2)
	go func() { result <- watch() }()
	go func() {
		<-p.answered
		time.Sleep(20 * time.Second)
		result <- nil
	}()
	return <-result
}

func stalledPongOfClient(kind string) func(*pauseTrial) error {
	return func(p *pauseTrial) error {
		p.serve("backend", echoMessages)
		p.gateway = p.start("gw", pingingService(kind, inactivity, ""))
		s := p.open("ws://gw.test/")
		return p.outlastsAnswer(func() error { return answerPings(s, ws.StateClientSide, p.stall) })
	}
}

func stalledPongOfBackend(p *pauseTrial) error {
	p.serve("backend", pingedBackend(p.stall))
	p.gateway = p.start("gw", pingingService("proxy", "", inactivity))
	s := p.open("ws://gw.test/")
	return p.outlastsAnswer(func() error { return answerPings(s, ws.StateClientSide, func() {}) })
}

// stalledCloseFrame has a backend that is late to answer the Close frame of a client that has sent a message.
func stalledCloseFrame(p *pauseTrial) error {
	const code = 4000
	frame := ws.NewCloseFrameBody(code, "")
	p.serve("backend", func(w http.ResponseWriter, req *http.Request) {
		if c, _, _, err := ws.UpgradeHTTP(req, w); err == nil {
			answerPings(c, ws.StateServerSide, func() {})
			p.stall()
			wsutil.WriteServerMessage(c, ws.OpClose, frame)
		}
	})
	p.gateway = p.start("gw", pingingService("proxy", "", ""))
	s := p.open("ws://gw.test/")
	wsutil.WriteClientMessage(s, ws.OpClose, frame)
	if got := s.awaitEnd(time.Time{}); got != code {
		return fmt.Errorf("close code %d", got)
	}
	return nil
}

// awaitRelease starts a backend on which serve runs, and returns a function that waits until the gateway closes its connection.
func (p *pauseTrial) awaitRelease(serve http.HandlerFunc) func() error {
	released := make(chan error, 1)
	p.serve("backend", func(w http.ResponseWriter, req *http.Request) {
		serve(w, req)
		released <- errors.New("the backend connection was closed")
	})
	return func() error { return <-released }
}

// stalledEmulatedClient has a client that is late to open the downstream of its session.
func stalledEmulatedClient(p *pauseTrial) error {
	released := p.awaitRelease(echoMessages)
	p.gateway = p.start("gw", pingingService("proxy", "", "")+settings("kz:wse.idle.timeout", "10 s"))
	create, _ := http.NewRequest("POST", "http://gw.test/;e/cb", nil)
	create.Header = http.Header{"X-Websocket-Version": {"wseb-1.0"}, "X-Sequence-No": {"0"}}
	res, err := newBrowser().Do(create)
	p.must(err)
	locations, _ := io.ReadAll(res.Body)
	down, _ := http.NewRequest("GET", strings.Fields(string(locations))[1], nil)
	down.Header.Set("X-Sequence-No", "1")
	p.afterStall(func() { newBrowser().Do(down) })
	return p.outlastsAnswer(released)
}

// stalledReturn has the client of a resumable event stream return late.
func stalledReturn(p *pauseTrial) error {
	released := p.awaitRelease(func(w http.ResponseWriter, req *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		http.NewResponseController(w).Flush()
		<-req.Context().Done()
	})
	p.gateway = p.start("gw", siteService("http://gw.test/", "kz:client.grace", "10 s"))
	request := func(query, session string) *http.Response {
		req, _ := http.NewRequest("GET", "http://gw.test/"+query, nil)
		req.Header.Set("Kz-Session", session)
		res, err := newBrowser().Do(req)
		p.must(err)
		return res
	}
	stream := request("", "stream")
	time.Sleep(time.Second) // an earlier FIN would be a half-close
	stream.Body.Close()
	session := strings.Fields(stream.Header.Get("Kz-Session"))
	p.afterStall(func() { request("?.kresume="+session[0], session[1]+" 0") })
	return p.outlastsAnswer(released)
}

func stalledDatagrams(p *pauseTrial) error {
	released := p.awaitRelease(echoMessages)
	p.gateway = p.start("gw", service("app", "udp://{ip}:53", "proxy", "connect", "ws://backend.test/")+settings("kz:udp.idle.timeout", "10 s"))
	c, err := net.Dial("udp", "gw.test:53")
	p.must(err)
	fmt.Fprint(c, greeting)
	p.afterStall(func() {
		for ; ; time.Sleep(time.Second) {
			fmt.Fprint(c, greeting)
		}
	})
	return p.outlastsAnswer(released)
}

func stalledDial(p *pauseTrial) error {
	p.startSite("http://gw.test/", "")
	p.afterStall(p.block(p.gateway.host, p.Host("backend")))
	return p.sendRequest(requestHead)
}

// stalling returns a handler that stalls first.
func (p *pauseTrial) stalling(then http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		p.stall()
		then(w, req)
	}
}

func stalledBackendHandshake(p *pauseTrial) error {
	p.serve("backend", p.stalling(echoMessages))
	p.gateway = p.start("gw", pingingService("proxy", "", ""))
	return visit("ws://gw.test/")
}

func stalledResponse(p *pauseTrial) error {
	p.serve("backend", p.stalling(admit))
	p.gateway = p.start("gw", siteService("http://gw.test/", "kz:response.timeout", "10 s"))
	return p.sendRequest(requestHead)
}

// stalledSlot has a client wait for the only slot of a backend.
func stalledSlot(kind, scheme, waitOption string) func(*pauseTrial) error {
	return func(p *pauseTrial) error {
		p.serve("backend", echoMessages)
		p.gateway = p.start("gw", service("app", scheme+"://gw.test/", kind, "connect", scheme+"://backend.test/",
			"properties", elements("kz:connect.maximum", "1", waitOption, "10 s")))
		holder := p.open("ws://gw.test/")
		p.afterStall(func() { holder.Close() })
		return visit("ws://gw.test/")
	}
}

func stalledHealthCheck(p *pauseTrial) error {
	isWarm := false
	p.serve("backend", func(http.ResponseWriter, *http.Request) {
		if isWarm {
			p.stall()
		}
	})
	p.gateway = p.start("gw", siteService("http://gw.test/", "kz:connect.probe", "/health"))
	time.Sleep(time.Second)
	isWarm = true
	return p.outlastsAnswer(func() error {
		for p.gateway.sum("gateway_upstream_up") != 0 {
			time.Sleep(100 * time.Millisecond)
		}
		return errors.New("the backend is marked down")
	})
}

// admit is the response of a login server to a user with the role USER.
func admit(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Remote-User", "joe")
	w.Header().Set("Remote-Groups", "USER")
}

// protectedEcho is an echo service behind the login server, with more settings of its authentication.
func protectedEcho(more ...string) string {
	module := elements("type", "kz:http", "success", "required", "options", elements("url", "http://login.test/"))
	authentication := elements("http-challenge-scheme", "Basic") + elements(more...) + elements("login-modules", elements("login-module", module))
	return elements("security", elements("realm", elements("name", "users", "description", "Users", "authentication", authentication))) +
		service("app", "ws://gw.test/", "echo", "realm-name", "users", "authorization-constraint", elements("require-role", "USER"))
}

func logIn() (*socket, error) {
	return dial("", "ws://gw.test/", http.Header{"Authorization": {credentials}})
}

func stalledLogin(p *pauseTrial) error {
	p.serve("login", func(w http.ResponseWriter, req *http.Request) {
		if req.Header.Get("Authorization") != "" {
			p.stall()
		}
		admit(w, req)
	})
	p.gateway = p.start("gw", protectedEcho())
	_, err := logIn()
	return err
}

func stalledForwardAuth(p *pauseTrial) error {
	p.serve("login", p.stalling(admit))
	p.serve("backend", admit)
	p.gateway = p.start("gw", service("app", "http://gw.test/", "http.proxy", "connect", "http://backend.test/",
		"accept-options", elements("kz:forward.auth", "http://login.test/", "kz:forward.auth.timeout", "10 s")))
	return p.sendRequest(requestHead)
}

func stalledInnerGateway(p *pauseTrial) error {
	p.gateway = p.start("gw", byReverse("{ip}").outward("ws://gw.test/", officeChat))
	p.afterStall(func() { p.start("inner", byReverse(p.gateway.ip).inward(officeChat, "")) })
	return visit("ws://gw.test/")
}

package gateway

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
)

// A framePath is a service that decodes the WebSockets between its clients and its backend.
type framePath struct {
	kind            string
	grace, handover bool
}

var framePaths = []framePath{
	{"proxy", false, false}, {"proxy", true, false}, {"proxy", false, true}, {"proxy", true, true},
	{"http.proxy", true, false}, {"http.proxy", false, true}, {"http.proxy", true, true},
}

// A frameRig is a gateway with one framePath. The test plays both the clients and the backend.
type frameRig struct {
	*reloading
	framePath
	options   string // properties of every configuration
	at, back  string
	backends  chan *frameEnd
	sessionID string
	secret    string
	attempts  int
	offers    atomic.Int32 // of compression, to the backend
}

// localFrames has the gateway answer pings itself, and turns compression off.
const localFrames = "<kz:control.frames>local</kz:control.frames><kz:ws.compression>disabled</kz:ws.compression>"

// onFramePaths runs test for the paths that match, or for all if match is nil.
func onFramePaths(t *testing.T, options string, match func(framePath) bool, test func(*testing.T, *frameRig)) {
	for _, p := range framePaths {
		if match == nil || match(p) {
			t.Run(fmt.Sprintf("%+v", p), func(t *testing.T) {
				t.Parallel()
				test(t, newFrameRig(t, p, options))
			})
		}
	}
}

func newFrameRig(t *testing.T, p framePath, options string) *frameRig {
	l := testkit.Must(net.Listen("tcp", "127.0.0.1:0"))
	r := &frameRig{reloading: &reloading{t: t}, framePath: p, options: options, at: localAddr(t), back: l.Addr().String(), backends: make(chan *frameEnd, 4)}
	handle(t, l, r.acceptBackend)
	r.Gateway = testkit.Must(New(r.config("", ""), Options{Logger: testLogger(t)}))
	if err := r.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stopGateway(t, r.Gateway) })
	return r
}

func (r *frameRig) config(properties, acceptOptions string) *conf.Config {
	scheme := map[string]string{"proxy": "ws", "http.proxy": "http"}[r.kind]
	if r.grace {
		properties += "<kz:client.grace>5 minutes</kz:client.grace><kz:client.silence>0</kz:client.silence>" // no timer may ping or answer
	}
	if r.handover {
		properties += "<kz:handover>restart</kz:handover>"
	}
	return loadKzfastFile(r.t, fmt.Sprintf(
		"<service><name>app</name><accept>%[1]s://%[2]s/</accept><connect>%[1]s://%[3]s/</connect><type>%[4]s</type>"+
			"<properties>%[5]s</properties><accept-options>%[6]s</accept-options></service>",
		scheme, r.at, r.back, r.kind, r.options+properties, acceptOptions))
}

func loadKzfastFile(t *testing.T, services string) *conf.Config {
	cfg, faults := check.Load(writeConfig(t, services), conf.Options{Kind: conf.KzfastFile})
	if cfg == nil {
		t.Fatal(faults)
	}
	return cfg
}

const deflateOffer = "Sec-WebSocket-Extensions: permessage-deflate; client_max_window_bits"

// acceptBackend agrees to compression unless the client's query is "plain". It rejects the offer if that is "strict", and
// any handshake if it is "bad". A parameter "terms" replaces its answer, which otherwise repeats the offer.
func (r *frameRig) acceptBackend(c net.Conn) {
	e := &frameEnd{t: r.t, Conn: c, in: bufio.NewReader(c)}
	req, err := http.ReadRequest(e.in)
	if err != nil || req.Header.Get("Sec-WebSocket-Key") == "" {
		io.WriteString(c, "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n") // for health checks
		return
	}
	offer := req.Header.Get("Sec-WebSocket-Extensions")
	if e.extensions = offer; offer != "" {
		r.offers.Add(1)
	}
	if req.URL.RawQuery == "bad" || offer != "" && req.URL.RawQuery == "strict" {
		io.WriteString(c, "HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Length: 2\r\n\r\nno")
		return
	}
	head := fmt.Sprintf("HTTP/1.1 101 OK\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n",
		wsproto.AppendAccept(nil, []byte(req.Header.Get("Sec-WebSocket-Key"))))
	if offer != "" && req.URL.RawQuery != "plain" {
		terms := cmp.Or(req.URL.Query().Get("terms"), strings.TrimSuffix(offer, "; client_max_window_bits"))
		head, e.deflates = head+"Sec-WebSocket-Extensions: "+terms+"\r\n", true
	}
	io.WriteString(c, head+"\r\n")
	r.backends <- e
	<-r.t.Context().Done()
}

func (r *frameRig) nextBackend() *frameEnd {
	r.t.Helper()
	select {
	case e := <-r.backends:
		return e
	case <-time.After(patience):
		r.t.Fatal("the backend got no connection")
		return nil
	}
}

func (r *frameRig) dial(target string, lines ...string) *frameEnd {
	r.t.Helper()
	c := testkit.Must(net.Dial("tcp", r.at))
	r.t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(patience))
	fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: %s\r\n%s\r\n\r\n", target, r.at, strings.Join(with(upgradeHeaders, lines...), "\r\n"))
	e := &frameEnd{t: r.t, Conn: c, in: bufio.NewReader(c), isClient: true}
	res, err := http.ReadResponse(e.in, nil)
	if err != nil || res.StatusCode != http.StatusSwitchingProtocols {
		r.t.Fatalf("got %v, %v; want 101", res, err)
	}
	e.extensions = res.Header.Get("Sec-WebSocket-Extensions")
	e.deflates = e.extensions != ""
	return e
}

// status returns the status of the response to a handshake.
func (r *frameRig) status(target string, lines ...string) int {
	r.t.Helper()
	c := testkit.Must(net.Dial("tcp", r.at))
	defer c.Close()
	c.SetDeadline(time.Now().Add(patience))
	fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: %s\r\n%s\r\n\r\n", target, r.at, strings.Join(with(upgradeHeaders, lines...), "\r\n"))
	return testkit.Must(http.ReadResponse(bufio.NewReader(c), nil)).StatusCode
}

// open returns both ends of a WebSocket, which is resumable if the path has grace. Each side has sent one message.
func (r *frameRig) open(target string, lines ...string) (client, backend *frameEnd) {
	r.t.Helper()
	if r.grace {
		client = r.dial(target, with(lines, "Kz-Session: word")...)
		greeting := strings.Fields(string(client.next().Payload))
		r.secret, r.sessionID = greeting[1], greeting[2]
		client.send(ws.OpText, r.control('A', "0"))
	} else {
		client = r.dial(target, lines...)
	}
	backend = r.nextBackend()
	client.passes(backend, ws.OpText, "hello")
	backend.passes(client, ws.OpText, "hello")
	return client, backend
}

// resume returns to the session with the first message of the backend. It does not read the gateway's reply.
func (r *frameRig) resume(lines ...string) *frameEnd {
	r.t.Helper()
	client := r.dial("/", with(lines, "Kz-Session: word."+r.sessionID)...)
	client.next()
	r.attempts++
	client.send(ws.OpText, r.control('C', fmt.Sprint(r.attempts, " 1")))
	return client
}

func (r *frameRig) control(letter byte, fields string) string {
	return "\uf0ff" + string(letter) + r.secret + " " + fields
}

// A frameEnd is a client's or a backend's end of a WebSocket.
type frameEnd struct {
	t *testing.T
	net.Conn
	in                 *bufio.Reader
	isClient, deflates bool
	extensions         string // extensions is the header that this end has received.
}

func (e *frameEnd) sendFrame(f ws.Frame) {
	if e.isClient {
		f = ws.MaskFrame(f)
	}
	e.SetWriteDeadline(time.Now().Add(patience))
	e.Write(ws.MustCompileFrame(f))
}

func (e *frameEnd) send(op ws.OpCode, payload string) {
	e.sendFrame(ws.NewFrame(op, true, []byte(payload)))
}

// next returns the next frame that is no acknowledgement.
func (e *frameEnd) next() ws.Frame {
	e.t.Helper()
	for {
		e.SetReadDeadline(time.Now().Add(patience))
		header, err := ws.ReadHeader(e.in)
		if err != nil {
			e.t.Fatal(err)
		}
		f := ws.Frame{Header: header, Payload: make([]byte, header.Length)}
		if _, err := io.ReadFull(e.in, f.Payload); err != nil {
			e.t.Fatal(err)
		}
		if ws.Cipher(f.Payload, f.Header.Mask, 0); !strings.HasPrefix(string(f.Payload), "\uf0ffA") {
			return f
		}
	}
}

func (e *frameEnd) want(op ws.OpCode, payload string) ws.Header {
	e.t.Helper()
	f := e.next()
	if f.Header.OpCode != op || string(f.Payload) != payload {
		e.t.Fatalf("got opcode %d with %.60q, want %d with %.60q", f.Header.OpCode, f.Payload, op, payload)
	}
	return f.Header
}

// passes sends a frame, which must be the next one that to receives.
func (e *frameEnd) passes(to *frameEnd, op ws.OpCode, payload string) {
	e.t.Helper()
	e.send(op, payload)
	to.want(op, payload)
}

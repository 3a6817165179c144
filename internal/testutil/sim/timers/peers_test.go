//go:build linux

package timers

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
)

// serve starts an HTTP server on port 80 of a host.
func (r *rig) serve(host string, handler http.HandlerFunc) *kernel.Process {
	return r.listen(host, func(l net.Listener) { http.Serve(l, handler) })
}

// serveTCPEcho starts an echo server on port 80 of a host.
func (r *rig) serveTCPEcho(host string) *kernel.Process {
	return r.listen(host, func(l net.Listener) {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go func() {
				defer c.Close()
				io.Copy(c, c)
			}()
		}
	})
}

func (r *rig) listen(host string, serve func(net.Listener)) *kernel.Process {
	p := r.Host(host).Start(host, nil)
	p.Do(func() {
		l, err := net.Listen("tcp", ":80")
		r.must(err)
		go serve(l)
	})
	return p
}

// echoMessages is a WebSocket backend that echoes messages, and answers Ping and Close frames.
func echoMessages(w http.ResponseWriter, req *http.Request) {
	c, _, _, err := ws.UpgradeHTTP(req, w)
	if err != nil {
		return
	}
	defer c.Close()
	for {
		message, op, err := wsutil.ReadClientData(c)
		if err != nil || wsutil.WriteServerMessage(c, op, message) != nil {
			return
		}
	}
}

// newBrowser returns an HTTP client that opens a connection for each request.
func newBrowser() *http.Client {
	return &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: patience}
}

// A socket is an ordinary WebSocket client, which knows nothing of kzfast.
type socket struct {
	net.Conn
	in *bufio.Reader
}

func (s *socket) Read(p []byte) (int, error) { return s.in.Read(p) }

// dial opens a WebSocket at an address, or at the host of the URI if the address is empty.
func dial(address, uri string, header http.Header) (*socket, error) {
	d := ws.Dialer{Timeout: patience, Header: ws.HandshakeHeaderHTTP(header)}
	if address != "" {
		d.NetDial = dialTo(func() string { return address })
	}
	c, in, _, err := d.Dial(context.Background(), uri)
	if err != nil {
		return nil, err
	}
	if in == nil {
		in = bufio.NewReader(c)
	}
	return &socket{c, in}, nil
}

func dialTo(route func() string) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, route())
	}
}

// visit opens a WebSocket, wants an echo, and closes the connection.
func visit(uri string) error {
	s, err := dial("", uri, nil)
	if err != nil {
		return err
	}
	defer s.Close()
	return s.echo()
}

// open returns a WebSocket that has echoed a message.
func (r *rig) open(uri string) *socket {
	s, err := dial("", uri, nil)
	r.must(err)
	r.must(s.echo())
	return s
}

func (s *socket) echo() error {
	s.SetDeadline(time.Now().Add(patience))
	defer s.SetDeadline(time.Time{})
	if err := wsutil.WriteClientBinary(s, []byte("hello")); err != nil {
		return err
	}
	got, _, err := wsutil.ReadServerData(s)
	if err == nil && string(got) != "hello" {
		return errors.New("the echo is " + string(got))
	}
	return err
}

// awaitEnd reads until the WebSocket ends. It returns the close code, 1006 if there is none, or 0 at the deadline.
func (s *socket) awaitEnd(deadline time.Time) ws.StatusCode {
	defer s.Close()
	s.SetDeadline(deadline)
	for {
		header, err := ws.ReadHeader(s)
		var payload []byte
		if err == nil {
			payload, err = io.ReadAll(io.LimitReader(s, header.Length))
		}
		switch {
		case err != nil && !deadline.IsZero() && !time.Now().Before(deadline):
			return 0
		case err != nil:
			return ws.StatusAbnormalClosure
		case header.OpCode == ws.OpPing:
			wsutil.WriteClientMessage(s, ws.OpPong, payload)
		case header.OpCode == ws.OpClose:
			wsutil.WriteClientMessage(s, ws.OpClose, payload)
			code, _ := ws.ParseCloseFrameData(payload)
			return code
		}
	}
}

// connect returns a connection of our Go client that has echoed a message. It sends no pings, so only a gateway ends it.
func (r *rig) connect(uri string, resumable bool) *client.Conn {
	c, err := client.Dial(context.Background(), uri, client.Options{Ping: -1, NoResume: !resumable, DialContext: new(net.Dialer).DialContext})
	r.must(err)
	r.wantEcho(c)
	return c
}

func (r *rig) wantEcho(c *client.Conn) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	text := r.Elapsed().String()
	r.must(c.Write(ctx, client.Message{Data: []byte(text)}))
	if got, err := c.Read(ctx); string(got.Data) != text {
		r.fatalf("the echo is %q, %v; want %q", got.Data, err, text)
	}
}

// A mover is our Go client, which a gateway can ask to move.
type mover struct {
	*client.Client
	member               string // the URI that it is connected to
	opens, moves, losses int
}

// startMover connects to whatever address the route names at the time. With a nil route, DNS decides.
func (r *rig) startMover(uri string, resumable bool, route func() string) *mover {
	m := new(mover)
	o := client.Options{NoResume: !resumable, Ping: -1, Retry: client.Retry{Cap: 50 * time.Millisecond}, DialContext: new(net.Dialer).DialContext}
	if route != nil {
		o.DialContext = dialTo(route)
	}
	var err error
	m.Client, err = client.New(uri, o, client.Handlers{State: m.onState})
	r.must(err)
	go m.Run(context.Background())
	if !holds(func() bool { return m.opens > 0 }) {
		r.fatalf("a client does not get in at %s", uri)
	}
	return m
}

func (m *mover) onState(s client.State) {
	switch {
	case s.Phase == client.Open && s.Moved:
		m.member, m.moves = s.Member, m.moves+1
	case s.Phase == client.Open:
		m.member, m.opens = s.Member, m.opens+1
	case s.Phase == client.Closed && !s.Moved:
		m.losses++
	}
}

// startTalkers starts n clients of the balancer, which each send five messages a second.
func (r *rig) startTalkers(n int) (clients []*mover) {
	for range n {
		c := r.startMover(balancerURI, true, nil)
		clients = append(clients, c)
		go func() {
			for ; ; time.Sleep(200 * time.Millisecond) {
				c.Send(context.Background(), client.Text("question"))
			}
		}()
	}
	return clients
}

// inTurn returns a route to port 80 of each member in turn, and from then on to the last.
func inTurn(ips ...string) func() string {
	n := 0
	return func() string {
		n++
		return ips[min(n, len(ips))-1] + ":80"
	}
}

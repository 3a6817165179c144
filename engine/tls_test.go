//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"bufio"
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/netip"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// testTransport is what a session needs of either kind of conn.
type testTransport interface {
	Write([]byte)
	Send([]byte)
	Pending() int
	Congested() bool
	SetHighWater(int)
	SetLimit(int)
	Pause()
	Resume()
	Close()
	CloseFast()
	CloseWrite() bool
	Abort()
	SetTimeout(time.Duration)
	SetHandler(Handler)
	Loop() *Loop
	LocalAddr() netip.AddrPort
	RemoteAddr() netip.AddrPort
	Control(func(int) error) error
	Move(*Loop, []byte)
}

var (
	_ testTransport = (*Conn)(nil)
	_ testTransport = (*TLS)(nil)
	_ Handler       = (*TLS)(nil)
	_ Moved         = (*TLS)(nil)
	_ net.Conn      = (*memConn)(nil)
)

type tlsFuncs struct {
	funcs
	c      *TLS
	data   func(c *TLS, p []byte)
	eof    func(c *TLS)
	closed func(err error)
}

func (f *tlsFuncs) Data(p []byte) { f.data(f.c, p) }
func (f *tlsFuncs) EOF() {
	if f.eof != nil {
		f.eof(f.c)
		return
	}
	f.c.Close()
}
func (f *tlsFuncs) Closed(err error) {
	if f.closed != nil {
		f.closed(err)
	}
}

var selfSignedOnce = sync.OnceValues(func() (tls.Certificate, *x509.CertPool) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		panic(err)
	}
	tmpl := &x509.Certificate{
		SerialNumber: big.NewInt(1), DNSNames: []string{"localhost"}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, tmpl, &key.PublicKey, key)
	if err != nil {
		panic(err)
	}
	pool := x509.NewCertPool()
	leaf, _ := x509.ParseCertificate(der)
	pool.AddCert(leaf)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, pool
})

func selfSigned(t *testing.T) (tls.Certificate, *x509.CertPool) {
	t.Helper()
	return selfSignedOnce()
}

var tlsVersions = map[string]uint16{"1.2": tls.VersionTLS12, "1.3": tls.VersionTLS13}

func tlsEcho(c *TLS) Handler {
	return &tlsFuncs{c: c, data: func(c *TLS, p []byte) { c.Write(p) }}
}

// cutter is a client's net.Conn that sends in pieces: the first write after arm is
// cut at byte cut, and the rest follows only when the loop has taken the first piece.
type cutter struct {
	net.Conn
	t   *testing.T
	e   *Engine
	cut int
	one bool // byte by byte, always
}

func (c *cutter) Write(p []byte) (int, error) {
	pieces := [][]byte{p}
	switch {
	case c.one:
		pieces = nil
		for i := range p {
			pieces = append(pieces, p[i:i+1])
		}
	case c.cut > 0 && c.cut < len(p):
		pieces = [][]byte{p[:c.cut], p[c.cut:]}
	}
	for _, q := range pieces {
		want := exactStats(c.e).BytesIn + int64(len(q))
		if _, err := c.Conn.Write(q); err != nil {
			return 0, err
		}
		if len(pieces) > 1 {
			testkit.Eventually(c.t, "piece read", func() bool { return c.e.Stats().BytesIn >= want })
		}
	}
	return len(p), nil
}

// Echo through TLS with the ciphertext cut at every byte boundary.
func TestTLSEchoEverySplit(t *testing.T) {
	cert, pool := selfSigned(t)
	for name, v := range tlsVersions {
		t.Run(name, func(t *testing.T) {
			e := start(t, Options{Loops: 1})
			h := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}, MinVersion: v, MaxVersion: v}, HandshakeOptions{})
			ln := listen(t, e, h.Open(tlsEcho))
			wire := &cutter{Conn: dial(t, ln.Addr()), t: t, e: e}
			client := tls.Client(wire, &tls.Config{RootCAs: pool, ServerName: "localhost"})
			roundTrip(t, client, []byte("shake hands"))
			for cut := 1; cut < 60; cut++ {
				wire.cut = cut
				roundTrip(t, client, fmt.Appendf(nil, "cut at byte %d", cut))
			}
			wire.cut = 0
			big := pattern(300_000)
			go client.Write(big)
			wantRead(t, client, big)
			if err := client.Close(); err != nil {
				t.Error(err)
			}
			if s := exactStats(e); s.Handshakes != 1 || s.HandshakeErrs != 0 || s.Panics != 0 {
				t.Errorf("stats %+v", s)
			}
		})
	}
}

func TestTLSHandshakeByteByByte(t *testing.T) {
	cert, pool := selfSigned(t)
	for name, v := range tlsVersions {
		t.Run(name, func(t *testing.T) {
			e := start(t, Options{Loops: 1})
			h := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}, MinVersion: v, MaxVersion: v}, HandshakeOptions{Timeout: patience})
			ln := listen(t, e, h.Open(tlsEcho))
			wire := &cutter{Conn: dial(t, ln.Addr()), t: t, e: e, one: true}
			client := tls.Client(wire, &tls.Config{RootCAs: pool, ServerName: "localhost"})
			roundTrip(t, client, []byte("x"))
		})
	}
}

// TestTLSResumes pins the behaviour of crypto/tls that the whole design rests on: a Read
// that ends in a temporary net.Error loses nothing, at any byte boundary.
func TestTLSResumes(t *testing.T) {
	cert, pool := selfSigned(t)
	for name, v := range tlsVersions {
		t.Run(name, func(t *testing.T) {
			a, b := net.Pipe()
			client := tls.Client(a, &tls.Config{RootCAs: pool, ServerName: "localhost"})
			mem := &memConn{}
			split := &handshakeThenMem{Conn: b, mem: mem}
			server := tls.Server(split, &tls.Config{Certificates: []tls.Certificate{cert}, MinVersion: v, MaxVersion: v, SessionTicketsDisabled: true})
			done := make(chan error, 1)
			go func() { done <- server.Handshake() }()
			if err := client.Handshake(); err != nil {
				t.Fatal(err)
			}
			if err := receive(t, "handshake", done); err != nil {
				t.Fatal(err)
			}
			split.onMem = true
			var cipher bytes.Buffer
			record := func(p []byte) []byte {
				cipher.Reset()
				go func() { client.Write(p); a.Close() }()
				io.Copy(&cipher, b)
				return cipher.Bytes()
			}
			var msg []byte
			for i := range 40 {
				msg = fmt.Appendf(msg, "message %d;", i)
			}
			wire := record(msg)
			buf := make([]byte, 1<<10)
			if n, err := server.Read(buf); n > 0 || !errors.As(err, new(wouldBlock)) {
				t.Fatalf("empty: %d, %v", n, err)
			}
			var got []byte
			for i := range wire {
				mem.in = wire[i : i+1]
				n, err := server.Read(buf)
				got = append(got, buf[:n]...)
				if err != nil && !errors.As(err, new(wouldBlock)) {
					t.Fatalf("byte %d of %d: %v", i, len(wire), err)
				}
			}
			if !bytes.Equal(got, msg) {
				t.Errorf(integrity.Marker+"got %d bytes, want %d", len(got), len(msg))
			}
		})
	}
}

// handshakeThenMem is a network for the handshake and a memConn afterwards.
type handshakeThenMem struct {
	net.Conn
	mem   *memConn
	onMem bool
}

func (c *handshakeThenMem) Read(p []byte) (int, error) {
	if c.onMem {
		return c.mem.Read(p)
	}
	return c.Conn.Read(p)
}

// Few places for many handshakes: all get their turn; those that never speak end
// at the deadline and block nobody else's loop.
func TestTLSHandshakesAreBounded(t *testing.T) {
	cert, pool := selfSigned(t)
	e := start(t, Options{Loops: 1})
	failed := make(chan error, 100)
	h := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{
		Max: 2, Timeout: 300 * time.Millisecond, Ended: func(s Shaken) { failed <- s.Err },
	})
	ln := listen(t, e, h.Open(tlsEcho))
	plain := dial(t, listen(t, e, echoSend.on).Addr())
	const silent = 6
	var quiet []*net.TCPConn
	for range silent {
		quiet = append(quiet, dial(t, ln.Addr()))
	}
	testkit.Eventually(t, "silent conns accepted", func() bool { return e.Stats().Accepted == silent+1 })
	roundTrip(t, plain, []byte("plain goes on"))
	for _, nc := range quiet {
		_, _ = io.ReadAll(nc)
		if err := receive(t, "the reason", failed); err != ErrHandshakeTimeout {
			t.Errorf("failed with %v", err)
		}
	}
	testkit.Eventually(t, "a handshake after the silent ones", func() bool {
		client := tls.Client(dial(t, ln.Addr()), &tls.Config{RootCAs: pool, ServerName: "localhost"})
		return client.Handshake() == nil
	})
	if s := exactStats(e); s.HandshakeErrs < silent {
		t.Errorf("stats %+v", s)
	}
}

// Pause keeps what has come in encrypted; Resume delivers it; back-pressure works through TLS.
func TestTLSBackPressure(t *testing.T) {
	cert, pool := selfSigned(t)
	e := start(t, Options{Loops: 1, HighWater: 64 << 10})
	h := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{})
	pauses := 0
	ln := listen(t, e, func(c *Conn) Handler {
		smallBuffers(c)
		return h.Open(func(c *TLS) Handler {
			return &tlsRelay{c: c, pauses: &pauses}
		})(c)
	})
	client := tls.Client(dial(t, ln.Addr()), &tls.Config{RootCAs: pool, ServerName: "localhost"})
	msg := pattern(8 << 20)
	sent := make(chan error, 1)
	go func() { _, err := client.Write(msg); sent <- err }()
	testkit.Eventually(t, "a pause", func() bool {
		n := 0
		onLoop(t, e.Loop(0), func() { n = pauses })
		return n > 0
	})
	wantRead(t, client, msg)
	if err := receive(t, "writer", sent); err != nil {
		t.Error(err)
	}
}

type tlsRelay struct {
	funcs
	c      *TLS
	pauses *int
}

func (r *tlsRelay) Data(p []byte) {
	r.c.Write(p)
	if r.c.Congested() {
		*r.pauses++
		r.c.Pause()
	}
}
func (r *tlsRelay) Drained()     { r.c.Resume() }
func (r *tlsRelay) EOF()         { r.c.Close() }
func (r *tlsRelay) Closed(error) {}

func TestTLSEnds(t *testing.T) {
	cert, pool := selfSigned(t)
	for _, tc := range []struct {
		name   string
		client func(wire *net.TCPConn, client *tls.Conn)
		ok     bool
		eof    bool
	}{
		{"close_notify", func(_ *net.TCPConn, c *tls.Conn) { c.Close() }, true, true},
		{"bare FIN", func(w *net.TCPConn, _ *tls.Conn) { w.CloseWrite(); io.Copy(io.Discard, w); w.Close() }, true, true},
		{"reset", func(w *net.TCPConn, _ *tls.Conn) { w.SetLinger(0); w.Close() }, false, false},
		{"garbage", func(w *net.TCPConn, _ *tls.Conn) {
			w.Write([]byte("\x17\x03\x03\x00\x20this is no record of this session"))
			io.Copy(io.Discard, w)
			w.Close()
		}, false, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			e := start(t, Options{Loops: 1})
			h := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{})
			closed := make(chan error, 2)
			eofs := 0
			ln := listen(t, e, h.Open(func(c *TLS) Handler {
				return &tlsFuncs{c: c, data: func(c *TLS, p []byte) { c.Write(p) },
					eof: func(c *TLS) { eofs++; c.Close() }, closed: func(err error) { closed <- err }}
			}))
			wire := dial(t, ln.Addr())
			client := tls.Client(wire, &tls.Config{RootCAs: pool, ServerName: "localhost"})
			roundTrip(t, client, []byte("hello"))
			tc.client(wire, client)
			err := receive(t, "Closed", closed)
			if (err == nil) != tc.ok || (eofs == 1) != tc.eof || eofs > 1 {
				t.Errorf("Closed(%v), %d EOF", err, eofs)
			}
		})
	}
}

// Stop in the middle of handshakes leaves no goroutine (TestMain looks).
func TestTLSStopDuringHandshakes(t *testing.T) {
	cert, _ := selfSigned(t)
	e := start(t, Options{})
	h := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{Max: 3})
	ln := listen(t, e, h.Open(tlsEcho))
	for range 10 {
		dial(t, ln.Addr())
	}
	testkit.Eventually(t, "accepted", func() bool { return e.Stats().Accepted == 10 })
	stop(t, e)
	if n := h.slots.free; n != 3 {
		t.Errorf("%d handshakes compute after Stop", 3-n)
	}
}

// We as the client, after Dial, and Move between loops under TLS.
func TestTLSClientAndMove(t *testing.T) {
	cert, pool := selfSigned(t)
	e := start(t, Options{Loops: 2})
	server := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{})
	ln := listen(t, e, server.Open(func(c *TLS) Handler {
		return &tlsFuncs{c: c, data: func(c *TLS, p []byte) {
			if len(p) > 0 && p[0] == '>' {
				c.Move(e.Loop(1-c.Loop().Index()), append([]byte("moved "), p[1:]...))
				return
			}
			c.Write(p)
		}}
	}))
	client := NewHandshaker(&tls.Config{RootCAs: pool, ServerName: "localhost"}, HandshakeOptions{Client: true})
	answers := make(chan string, 10)
	l := e.Loop(0)
	onLoop(t, l, func() {
		l.Dial(ln.Addr(), patience, client.Open(func(c *TLS) Handler {
			c.Write([]byte(">hello"))
			return &tlsFuncs{c: c, data: func(c *TLS, p []byte) {
				answers <- string(p)
				if len(answers) < 5 {
					c.Write([]byte(">again"))
				}
			}}
		}))
	})
	for i := range 5 {
		want := "moved again"
		if i == 0 {
			want = "moved hello"
		}
		if got := receive(t, "answer", answers); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// openssl speaks to us as others do: every suite, and KeyUpdates from its side.
func TestTLSWithOpenSSL(t *testing.T) {
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip("openssl is not installed: apt install openssl")
	}
	cert, _ := selfSigned(t)
	e := start(t, Options{Loops: 1})
	h := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{})
	ln := listen(t, e, h.Open(tlsEcho))
	for _, id := range []uint16{tls.TLS_AES_128_GCM_SHA256, tls.TLS_AES_256_GCM_SHA384, tls.TLS_CHACHA20_POLY1305_SHA256} {
		t.Run(tls.CipherSuiteName(id), func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			cmd := exec.CommandContext(ctx, "openssl", "s_client", "-connect", ln.Addr().String(), "-tls1_3", "-ciphersuites", tls.CipherSuiteName(id), "-brief")
			in, _ := cmd.StdinPipe()
			out, _ := cmd.StdoutPipe()
			log, _ := cmd.StderrPipe()
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			defer cmd.Wait()
			defer in.Close()
			lines := bufio.NewScanner(log)
			for _, update := range []string{"", "k\n", "K\n", "k\n"} { // K asks for ours
				if update != "" {
					io.WriteString(in, update)
					for lines.Scan() && lines.Text() != "KEYUPDATE" {
					}
				}
				io.WriteString(in, "hello\n")
				wantRead(t, out, []byte("hello\n"))
			}
		})
	}
}

// What ends a conn is told to its peer and to its handler.
func TestTLSAlerts(t *testing.T) {
	cert, pool := selfSigned(t)
	e := start(t, Options{Loops: 1})
	closed := make(chan error, 1)
	conns := make(chan *TLS, 1)
	h := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{})
	ln := listen(t, e, h.Open(func(c *TLS) Handler {
		conns <- c
		return &tlsFuncs{c: c, data: func(c *TLS, p []byte) { c.Write(p) }, closed: func(err error) { closed <- err }}
	}))
	wire := dial(t, ln.Addr())
	client := tls.Client(wire, &tls.Config{RootCAs: pool, ServerName: "localhost"})
	roundTrip(t, client, []byte("hello"))
	c := receive(t, "conn", conns)
	wire.Write([]byte("\x17\x03\x03\x00\x20this is no record of this session"))
	if _, err := client.Read(make([]byte, 1)); err == nil || err.Error() != "remote error: tls: bad record MAC" {
		t.Errorf("client sees %v", err)
	}
	wire.Close()
	if err := receive(t, "Closed", closed); !errors.Is(err, alertBadRecordMAC) {
		t.Errorf("Closed(%v)", err)
	}
	onLoop(t, e.Loop(0), func() {
		if c.tx != (direction{}) || c.rx != (direction{}) || c.keys != nil || len(e.Loop(0).keys) > 0 {
			t.Error("secrets are still there")
		}
	})
}

// A close_notify behind data, while the handler has paused: EOF waits for Resume.
func TestTLSPausedEnd(t *testing.T) {
	cert, pool := selfSigned(t)
	for name, v := range tlsVersions {
		t.Run(name, func(t *testing.T) {
			e := start(t, Options{Loops: 1})
			got := make(chan string, 10)
			paused := make(chan *TLS, 1)
			h := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}, MaxVersion: v}, HandshakeOptions{})
			ln := listen(t, e, h.Open(func(c *TLS) Handler {
				return &tlsFuncs{c: c, data: func(c *TLS, p []byte) { got <- string(p); c.Pause(); paused <- c },
					eof: func(c *TLS) { got <- "EOF"; c.Close() }}
			}))
			wire := &tape{Conn: dial(t, ln.Addr())}
			client := tls.Client(wire, &tls.Config{RootCAs: pool, ServerName: "localhost"})
			if err := client.Handshake(); err != nil {
				t.Fatal(err)
			}
			wire.done = true
			client.Write([]byte("data"))
			client.CloseWrite()
			_ = wire.Conn.SetWriteDeadline(time.Time{}) // crypto/tls has let it pass
			wire.Conn.Write(wire.written())
			c := receive(t, "pause", paused)
			onLoop(t, e.Loop(0), func() {
				if len(got) != 1 {
					t.Errorf("%d calls while paused", len(got))
				}
				c.Resume()
			})
			if a, b := receive(t, "data", got), receive(t, "EOF", got); a != "data" || b != "EOF" {
				t.Errorf("%q, %q", a, b)
			}
		})
	}
}

// HasEOF tells a half-close from a failure, so an EOF that the handler never got does not count.
func TestTLSUndeliveredEOFIsNotReported(t *testing.T) {
	cert, pool := selfSigned(t)
	e := start(t, Options{Loops: 1})
	paused, hasEOF := make(chan *TLS, 1), make(chan bool, 1)
	h := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{})
	ln := listen(t, e, h.Open(func(c *TLS) Handler {
		return &tlsFuncs{c: c, data: func(c *TLS, _ []byte) { c.Pause(); paused <- c }, closed: func(error) { hasEOF <- c.HasEOF() }}
	}))
	wire := &tape{Conn: dial(t, ln.Addr())}
	client := tls.Client(wire, &tls.Config{RootCAs: pool, ServerName: "localhost"})
	if err := client.Handshake(); err != nil {
		t.Fatal(err)
	}
	wire.done = true
	_, _ = client.Write([]byte("data"))
	_ = client.CloseWrite()
	_ = wire.SetWriteDeadline(time.Time{})
	_, _ = wire.Conn.Write(wire.written())
	c := receive(t, "pause", paused)
	onLoop(t, e.Loop(0), c.Abort)
	if receive(t, "Closed", hasEOF) {
		t.Error("HasEOF, but the handler has not got EOF")
	}
}

// Clients resume at a member that has the same secret, with both versions.
func TestTicketKeys(t *testing.T) {
	cert, pool := selfSigned(t)
	for name, v := range tlsVersions {
		t.Run(name, func(t *testing.T) {
			config := &tls.Config{RootCAs: pool, ServerName: "localhost", MaxVersion: v, ClientSessionCache: tls.NewLRUClientSessionCache(8)}
			for i, member := range []struct {
				secret  string
				resumes bool
			}{{"one", false}, {"one", true}, {"two", false}, {"", false}, {"", false}} {
				var keys func() [][32]byte
				if member.secret != "" {
					keys = TicketKeys([]byte(member.secret))
				}
				e := start(t, Options{Loops: 1})
				h := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{TicketKeys: keys})
				ln := listen(t, e, h.Open(tlsEcho))
				for again := range 2 {
					client := tls.Client(dial(t, ln.Addr()), config)
					roundTrip(t, client, []byte("hello")) // reads the ticket too
					if got, want := client.ConnectionState().DidResume, member.resumes || again == 1; got != want {
						t.Errorf("member %d, connection %d: resumed %v, want %v", i, again, got, want)
					}
				}
			}
		})
	}
	now := time.Unix(1e9, 0)
	before, present := ticketKeys([]byte("one"), now), ticketKeys([]byte("one"), now.Add(ticketPeriod))
	if before[0] != present[1] || before[2] != present[0] || before[0] == present[0] {
		t.Error("keys do not rotate as they should")
	}
}

// Our conns to back ends resume sessions, and their record layer is ours all the same.
func TestTLSClientResumes(t *testing.T) {
	cert, pool := selfSigned(t)
	back, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{cert}})
	if err != nil {
		t.Fatal(err)
	}
	defer back.Close()
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait) // its handshakes read what useSuite changes in later tests
	serving.Go(func() {
		for {
			c, err := back.Accept()
			if err != nil {
				return
			}
			serving.Go(func() {
				defer c.Close()
				_, _ = io.Copy(c, c)
			})
		}
	})
	e := start(t, Options{Loops: 1})
	config := &tls.Config{RootCAs: pool, ServerName: "localhost", ClientSessionCache: tls.NewLRUClientSessionCache(8)}
	resumed := make(chan bool, 1)
	client := NewHandshaker(config, HandshakeOptions{Client: true, Ended: func(s Shaken) { resumed <- s.Resumed }})
	addr := netip.MustParseAddrPort(back.Addr().String())
	for i := range 3 {
		answers := make(chan string)
		onLoop(t, e.Loop(0), func() {
			e.Loop(0).Dial(addr, patience, client.Open(func(c *TLS) Handler {
				c.Write([]byte("hello"))
				return &tlsFuncs{c: c, data: func(c *TLS, p []byte) {
					if _, ok := c.Keep(); !ok || c.lib != nil {
						t.Errorf("connection %d: crypto/tls is still there", i)
					}
					answers <- string(p)
				}}
			}))
		})
		if got := receive(t, "answer", answers); got != "hello" {
			t.Errorf("got %q", got)
		}
		if got := receive(t, "end of the handshake", resumed); got != (i > 0) {
			t.Errorf("connection %d: resumed %v", i, got)
		}
	}
}

// A client's certificate is known for as long as its conn.
func TestTLSClientCertificate(t *testing.T) {
	cert, pool := selfSigned(t)
	e := start(t, Options{Loops: 1})
	h := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}, ClientAuth: tls.RequireAnyClientCert}, HandshakeOptions{})
	ln := listen(t, e, h.Open(func(c *TLS) Handler {
		return &tlsFuncs{c: c, data: func(c *TLS, p []byte) {
			c.Write([]byte(c.ConnectionState().PeerCertificates[0].DNSNames[0]))
		}}
	}))
	client := tls.Client(dial(t, ln.Addr()), &tls.Config{RootCAs: pool, ServerName: "localhost", Certificates: []tls.Certificate{cert}})
	client.Write([]byte("who am I?"))
	wantRead(t, client, []byte("localhost"))
}

// gatherer sends the first write, and keeps the others until they are sent together.
type gatherer struct {
	net.Conn
	writes int
	kept   []byte
}

func (g *gatherer) Write(p []byte) (int, error) {
	if g.writes++; g.writes == 1 {
		return g.Conn.Write(p)
	}
	g.kept = append(g.kept, p...)
	return len(p), nil
}

// The config of a conn that stays with crypto/tls leads to its meeting, which must not keep
// secrets and bytes of the handshake for as long as the conn lasts.
func TestTLSHandshakeIsForgotten(t *testing.T) {
	cert, pool := selfSigned(t)
	e := start(t, Options{Loops: 1})
	var meet *meeting
	kept := make(chan bool, 1)
	open := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}, MaxVersion: tls.VersionTLS12}, HandshakeOptions{}).Open(func(*TLS) Handler {
		kept <- meet.in != nil || meet.sent != nil || meet.secrets != trafficSecrets{}
		return nil
	})
	ln := listen(t, e, func(c *Conn) Handler {
		h := open(c)
		meet = h.(*TLS).lib.meet
		return h
	})
	client := tls.Client(dial(t, ln.Addr()), &tls.Config{RootCAs: pool, ServerName: "localhost"})
	if err := client.Handshake(); err != nil {
		t.Fatal(err)
	}
	if receive(t, "end of the handshake", kept) {
		t.Error("the meeting keeps what it was told")
	}
}

// What a client sends together with the end of its handshake waits for a handler that
// pauses the conn.
func TestTLSEarlyData(t *testing.T) {
	cert, pool := selfSigned(t)
	e := start(t, Options{Loops: 1})
	got := make(chan string, 1)
	paused := make(chan *TLS, 1)
	h := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{})
	ln := listen(t, e, h.Open(func(c *TLS) Handler {
		c.Pause()
		paused <- c
		return &tlsFuncs{c: c, data: func(_ *TLS, p []byte) { got <- string(p) }}
	}))
	wire := &gatherer{Conn: dial(t, ln.Addr())}
	client := tls.Client(wire, &tls.Config{RootCAs: pool, ServerName: "localhost"})
	client.Write([]byte("early"))
	wire.Conn.Write(wire.kept)
	c := receive(t, "pause", paused)
	onLoop(t, e.Loop(0), func() {
		if len(got) > 0 {
			t.Error("data while paused")
		}
		c.Resume()
	})
	if s := receive(t, "data", got); s != "early" {
		t.Errorf("got %q", s)
	}
}

// A client that does not trust our certificate says so, in plain text if it is OpenSSL's.
func TestTLSRefusedCertificate(t *testing.T) {
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip("openssl is not installed: apt install openssl")
	}
	cert, _ := selfSigned(t)
	e := start(t, Options{Loops: 1})
	failed := make(chan error, 2)
	h := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{Ended: func(s Shaken) { failed <- s.Err }})
	ln := listen(t, e, h.Open(tlsEcho))
	for _, version := range []string{"-tls1_2", "-tls1_3"} {
		_ = exec.CommandContext(t.Context(), "openssl", "s_client", "-connect", ln.Addr().String(), version, "-verify_return_error").Run()
		if err := receive(t, "failure", failed); err == nil || err.Error() != "remote error: tls: unknown certificate authority" {
			t.Errorf("%s: %v", version, err)
		}
	}
}

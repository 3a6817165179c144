package accept

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/service/httpproxy"
)

// A reading is one request as net/http's server has read it.
type reading struct {
	*http.Request
	body      []byte
	err       string // why the server has refused the head or the body; "" if it has not
	continues bool   // the next request has begun where it should
}

const nextRequest = "GET /next HTTP/1.1\r\nHost: next\r\n\r\n"

// readByNetHTTP gives text to a real server, and returns the first request. If isWhole, text is meant to be exactly one request.
func readByNetHTTP(t testing.TB, text []byte, isWhole bool) (first reading) {
	conn := &scriptedConn{in: bytes.NewReader(text), closed: make(chan struct{})}
	if isWhole {
		conn.in = io.MultiReader(conn.in, strings.NewReader(nextRequest))
	}
	var later []string
	server := &http.Server{DisableGeneralOptionsHandler: true, ErrorLog: log.New(io.Discard, "", 0)}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if first.Request != nil {
			later = append(later, r.Method+" "+r.Host+r.RequestURI)
			return
		}
		var err error
		first.Request = r
		if first.body, err = io.ReadAll(r.Body); err != nil {
			first.err = err.Error()
			panic(http.ErrAbortHandler)
		}
	})
	server.Serve(&oneConn{conn: conn})
	<-conn.closed
	if first.Request == nil {
		_, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(text))) // the response does not always say why
		status, _, _ := strings.Cut(conn.out.String(), "\r\n")
		first.err = fmt.Sprint(status, ": ", err)
	}
	first.continues = slices.Equal(later, []string{"GET next/next"})
	_, response, _ := strings.Cut(conn.out.String(), " 200 OK\r\n")
	response, more, _ := strings.Cut(response, "\r\n\r\n")
	if isWhole && first.err == "" && !first.continues && (more != "" || !first.Close && !strings.Contains(response, "Connection: close")) {
		t.Fatalf("net/http ends the request elsewhere, and finds %q behind it: %s", later, abridged(text))
	}
	return first
}

// A scriptedConn is a client that has sent all it has.
type scriptedConn struct {
	net.Conn
	in     io.Reader
	out    bytes.Buffer
	closed chan struct{}
}

func (c *scriptedConn) Read(p []byte) (int, error)     { return c.in.Read(p) }
func (c *scriptedConn) Write(p []byte) (int, error)    { return c.out.Write(p) }
func (c *scriptedConn) Close() error                   { close(c.closed); return nil }
func (*scriptedConn) LocalAddr() net.Addr              { return new(net.TCPAddr) }
func (*scriptedConn) RemoteAddr() net.Addr             { return new(net.TCPAddr) }
func (*scriptedConn) SetDeadline(time.Time) error      { return nil }
func (*scriptedConn) SetReadDeadline(time.Time) error  { return nil }
func (*scriptedConn) SetWriteDeadline(time.Time) error { return nil }

// A oneConn is a listener with one connection.
type oneConn struct{ conn net.Conn }

func (l *oneConn) Accept() (net.Conn, error) {
	c := l.conn
	if l.conn = nil; c == nil {
		return nil, net.ErrClosed
	}
	return c, nil
}

func (*oneConn) Close() error   { return nil }
func (*oneConn) Addr() net.Addr { return new(net.TCPAddr) }

// An outcome is what the gateway has done with one request.
type outcome struct {
	status    int    // 0 if the request is incomplete
	err       error  // of its refusal
	forwarded []byte // what the backend has received
}

// outcomesOf sends text through a port with one proxy, in reads of size bytes.
func outcomesOf(t testing.TB, text []byte, size int, conventions bool) (all []outcome, isOpen bool) {
	r := newEmptyRig(t)
	r.addProxy("/", &front.Route{Origins: &origin.Policy{Open: true}, NoConventions: !conventions}, httpproxy.Options{PublicHost: true, NoVia: true})
	c := r.connect()
	var forwarded []byte
	r.onServed = func() {
		all = append(all, outcome{r.statuses[len(all)], r.refusal.Err, append(forwarded, r.backend.received...)})
		forwarded, r.backend.received, r.backend.asked, r.refusal.Err = nil, nil, nil, nil
	}
	for piece := range slices.Chunk(bytes.Clone(text), size) {
		c.Handler.Data(piece) // the gateway holds what it has not asked for
		r.settle()
	}
	for r.backend.asked != nil {
		forwarded = bytes.Clone(r.backend.received)
		r.step()
	}
	if forwarded != nil {
		all = append(all, outcome{forwarded: forwarded})
	}
	return all, c.isOpen()
}

// cutRequest returns the length of the request at the front of text as the gateway frames it, or 0, and its body.
func cutRequest(text []byte) (n int, body []byte) {
	var r http1.Request
	if n, _ = r.Parse(text, http1.Limits{}); n == 0 {
		return 0, nil
	}
	for b := http1.BodyOf(&r); !b.Done(); {
		data, m, err := b.Next(text[n:])
		if m == 0 || err != nil {
			return 0, nil
		}
		n, body = n+m, append(body, data...)
	}
	return n, body
}

// differencesIn compares the gateway with net/http on the requests in text. It fails the test at once if they disagree on
// the body or the end of a request that both accept.
func differencesIn(t testing.TB, text []byte, size int, conventions bool) (all []difference) {
	outcomes, isOpen := outcomesOf(t, text, size, conventions)
	for i, ours := range outcomes {
		n, body := cutRequest(text)
		if n == 0 || ours.status != http.StatusOK || len(ours.forwarded) == 0 {
			if len(ours.forwarded) > 0 && readByNetHTTP(t, ours.forwarded, false).err == "" {
				t.Fatalf("a backend takes a part of a request for all of it: %s", abridged(ours.forwarded))
			}
			if theirs := readByNetHTTP(t, text, false); theirs.err == "" {
				all = append(all, difference{kind: weRefuse, detail: fmt.Sprint(ours.status, " ", errors.Unwrap(ours.err)), client: theirs})
			}
			text = text[n:]
			continue
		}
		sent, received := readByNetHTTP(t, text[:n], true), readByNetHTTP(t, ours.forwarded, true)
		for _, r := range []reading{sent, received} {
			if r.err != "" {
				all = append(all, difference{kind: theyRefuse, detail: r.err, text: text[:n]})
			} else if !bytes.Equal(r.body, body) {
				t.Fatalf("body %.80q, net/http has %.80q: %s", body, r.body, abridged(text[:n]))
			}
		}
		if sent.err == "" && received.err == "" {
			all = append(all, compareReadings(sent, received)...)
			if continues := isOpen || i+1 < len(outcomes); continues != sent.continues {
				all = append(all, difference{kind: closing, detail: fmt.Sprint("continues ", continues), client: sent})
			}
		}
		text = text[n:]
	}
	if isOpen && len(text) > 0 && readByNetHTTP(t, text, false).err == "" {
		t.Fatalf("the gateway still waits for a complete request: %s", abridged(text))
	}
	for i := range all {
		all[i].conventions = conventions
	}
	return all
}

// compareReadings compares the request of the client with the one that its backend has received.
func compareReadings(sent, received reading) (all []difference) {
	compare := func(k kind, name string, a, b []string) {
		if !slices.Equal(a, b) {
			all = append(all, difference{kind: k, detail: name, client: sent, forwarded: b})
		}
	}
	compare(inStartLine, "method", []string{sent.Method}, []string{received.Method})
	compare(inStartLine, "target", []string{sent.RequestURI}, []string{received.RequestURI})
	compare(inStartLine, "host", []string{sent.Host}, []string{received.Host})
	for k, pair := range map[kind][2]http.Header{inField: {sent.Header, received.Header}, inTrailer: {sent.Trailer, received.Trailer}} {
		names := slices.Concat(slices.Collect(maps.Keys(pair[0])), slices.Collect(maps.Keys(pair[1])))
		slices.SortFunc(names, cmp.Compare)
		for _, name := range slices.Compact(names) {
			compare(k, name, pair[0][name], pair[1][name])
		}
	}
	return all
}

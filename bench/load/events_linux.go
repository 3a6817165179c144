package load

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"
)

// eventStreams are both ends of server-sent events through a proxy: its HTTP/2 clients and its backend.
// Each stream has one event in flight.
type eventStreams struct {
	g        *generator
	tabs     map[*conn]*tab
	backends sync.Map // the net.Conn of each client's number; stored by the HTTP server's goroutines

	sent, count int64
	more        bool // each event is followed by another
}

func (g *generator) events() error {
	l, err := net.Listen("tcp", g.o.Publish)
	if err != nil {
		return err
	}
	s := &eventStreams{g: g, tabs: map[*conn]*tab{}, sent: int64(g.o.Conns)}
	server := &http.Server{Handler: http.HandlerFunc(s.accept), ReadHeaderTimeout: stall}
	go func() { _ = server.Serve(l) }() // the clients report a backend that fails
	defer func() {
		_ = server.Close()
		for _, backend := range s.backends.Range {
			_ = backend.(net.Conn).Close()
		}
	}()
	if _, err := g.open(g.o.Conns, s, browserPreface); err != nil {
		return err
	}
	return g.rounds(s.round)
}

// accept begins a stream with its first event, and leaves the connection to the generator.
func (s *eventStreams) accept(w http.ResponseWriter, r *http.Request) {
	client, err := strconv.Atoi(r.URL.RawQuery)
	if err != nil {
		http.NotFound(w, r)
		return
	}
	backend, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	s.backends.Store(client, backend)
	_ = s.send("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nCache-Control: no-cache\r\nTransfer-Encoding: chunked\r\n\r\n", client, 0)
}

func (s *eventStreams) event(client int, seq uint32) []byte {
	return fmt.Appendf(nil, "id: %d\ndata: %0*d\n\n", seq, s.g.o.Size, client)
}

func (s *eventStreams) send(head string, client int, seq uint32) error {
	backend, ok := s.backends.Load(client)
	if !ok {
		return errors.New("the stream did not come from the backend")
	}
	event := s.event(client, seq)
	_, err := fmt.Fprintf(backend.(net.Conn), "%s%x\r\n%s\r\n", head, len(event), event)
	return err
}

func (s *eventStreams) next(c *conn) error {
	s.sent++
	return s.send("", c.at, c.v.seq)
}

func (s *eventStreams) round(end time.Time) (int64, error) {
	before := s.count
	for _, c := range s.g.conns {
		if err := s.next(c); err != nil {
			return 0, err
		}
	}
	err := s.g.until("events", func() int64 { return s.count }, func() bool {
		s.more = time.Now().Before(end)
		return s.count == s.sent
	})
	return s.count - before, err
}

func (s *eventStreams) data(c *conn, p []byte) error {
	t := s.tabs[c]
	if t == nil {
		browser := Browser{Dest: eventSource, Cookies: s.g.o.Browser.Cookies}
		t = newTab(browser.newEncoder(c.at, s.g.to.host, ""))
		t.request(fmt.Sprint(s.g.to.path, "?", c.at), nil)
		s.tabs[c] = t
	}
	defer t.flush(s.g, c)
	return t.feed(p, func(r *response) error {
		want := s.event(c.at, c.v.seq)
		if r.ended || !bytes.HasPrefix(want, r.body) {
			return fmt.Errorf("connection %d: wrong event or end of stream: got %q, want %q", c.at, r.body, want)
		}
		if len(r.body) < len(want) {
			return nil
		}
		r.body, c.open = r.body[:0], true
		c.v.seq++
		if s.count++; !s.more {
			return nil
		}
		return s.next(c)
	})
}

func (s *eventStreams) gone(c *conn, err error) error { return lost(c, err) }

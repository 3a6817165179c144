package load

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/kzfast/kzfast/bench/wire"
)

// A pager asks for one page again and again, on connections that it keeps as long as the
// server does. What comes is compared with the page, byte by byte.
type pager struct {
	g       *generator
	page    []byte
	request []byte
	bodies  []body // by connection
	unzip   gzip.Reader
	count   int64
	waiting int  // requests without a complete response
	more    bool // each answer is followed by a request
}

// A body is the part of a response that follows its head.
type body struct {
	left int  // bytes to come
	last bool // the server closes the connection after it
}

// pages is a closed loop.
func (g *generator) pages() (err error) {
	p := &pager{g: g, bodies: make([]body, g.o.Conns), waiting: g.o.Conns}
	if g.o.Location == "" {
		if p.page, err = os.ReadFile(g.o.Page); err != nil {
			return err
		}
	}
	p.request = fmt.Appendf(nil, "GET %s HTTP/1.1\r\nHost: %s\r\n", g.to.path, g.to.host)
	if g.o.Gzip {
		p.request = append(p.request, "Accept-Encoding: gzip\r\n"...)
	}
	p.request = append(p.request, "\r\n"...)
	if _, err := g.open(g.o.Conns, p, p.request); err != nil {
		return err
	}
	if g.o.Next != nil {
		return g.rounds(p.round)
	}
	if err := p.begin(); err != nil {
		return err
	}
	return g.steady("pages", &p.count, func(time.Time) {})
}

// begin sends a request on every connection.
func (p *pager) begin() error {
	p.more = true
	for _, c := range p.g.conns {
		p.waiting++
		if err := p.ask(c); err != nil {
			return err
		}
	}
	return nil
}

// ask sends the request, on a new connection if the server has closed the last one.
func (p *pager) ask(c *conn) error {
	if c.fd < 0 {
		return p.g.dial(c, p.g.to.door(c.at), p.request)
	}
	p.g.write(c, p.request)
	return nil
}

func (p *pager) data(c *conn, b []byte) error {
	receive := p.receive
	if p.g.o.Gzip {
		receive = p.receiveGzip
	}
	if whole, err := receive(c, b); err != nil || !whole {
		return err
	}
	if p.bodies[c.at].last {
		p.g.close(c)
	}
	p.count++
	c.open = true
	if p.more {
		return p.ask(c)
	}
	p.waiting--
	return nil
}

// receive compares a body as it arrives, so a large one needs no buffer.
func (p *pager) receive(c *conn, b []byte) (whole bool, err error) {
	body := &p.bodies[c.at]
	if body.left == 0 {
		r, rest, ok, err := c.response(b)
		if err != nil || !ok {
			return false, err
		}
		if err := p.checkHead(&r); err != nil {
			return false, err
		}
		body.left, body.last, b = max(r.ContentLength(), 0), strings.EqualFold(r.Header("Connection"), "close"), rest
	}
	if len(b) > body.left {
		return false, fmt.Errorf("page: %.80q came after the response", b[body.left:])
	}
	if at := len(p.page) - body.left; p.g.o.Location == "" && !bytes.HasPrefix(p.page[at:], b) {
		return false, fmt.Errorf("page: %.80q came at byte %d, want %.80q", b, at, p.page[at:])
	}
	body.left -= len(b)
	return body.left == 0, nil
}

func (p *pager) checkHead(r *wire.Response) error {
	if p.g.o.Location != "" {
		return p.g.checkRedirect(r)
	}
	if r.Status != 200 || r.ContentLength() != len(p.page) {
		return fmt.Errorf("page: got status %d and %d bytes, want 200 and %d", r.Status, r.ContentLength(), len(p.page))
	}
	return nil
}

// receiveGzip collects a response, which may be chunked, and decompresses it when it is complete.
func (p *pager) receiveGzip(c *conn, b []byte) (whole bool, err error) {
	c.head = append(c.head, b...)
	head, n := wire.ParseResponse(c.head)
	if n == 0 {
		return false, nil
	}
	if coding := head.Header("Content-Encoding"); head.Status != 200 || coding != "gzip" {
		return false, fmt.Errorf("page: got status %d and encoding %q, want 200 and gzip", head.Status, coding)
	}
	if length := head.ContentLength(); len(c.head)-n < length || length < 0 && !bytes.HasSuffix(c.head, []byte("\r\n0\r\n\r\n")) {
		return false, nil
	}
	r, err := http.ReadResponse(bufio.NewReader(bytes.NewReader(c.head)), nil)
	if err != nil {
		return false, fmt.Errorf("page: %w", err)
	}
	defer r.Body.Close()
	if err := p.unzip.Reset(r.Body); err != nil {
		return false, fmt.Errorf("page: %w", err)
	}
	text, err := io.ReadAll(&p.unzip)
	if err != nil {
		return false, fmt.Errorf("page: %w", err)
	}
	if !bytes.Equal(text, p.page) {
		return false, fmt.Errorf("page: its %d bytes were decompressed to %d others", len(p.page), len(text))
	}
	c.head, p.bodies[c.at].last = c.head[:0], r.Close
	return true, nil
}

func (p *pager) gone(c *conn, err error) error {
	if p.waiting == 0 { // between two rounds
		return nil
	}
	if left := p.bodies[c.at].left; left > 0 {
		return fmt.Errorf("page: the connection ended %d bytes early: %w", left, err)
	}
	if err := p.g.fail(p.count, err); err != nil {
		return err
	}
	return p.ask(c)
}

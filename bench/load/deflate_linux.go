package load

import (
	"bytes"
	"compress/flate"
	"errors"
	"fmt"
	"io"

	"github.com/kzfast/kzfast/bench/wire"
)

// A packer receives records in JSON, as compressed messages (RFC 7692) without context takeover, which take turns. They
// may be compressed in another way than ours, or not at all.
type packer struct {
	g        *generator
	messages []packed
	clients  map[*conn]*unpacking
	heard    func(c *conn, next int) // after each message; next is what follows it
	optional bool                    // the server need not agree to compression
}

type packed struct {
	text, deflated []byte
	frame          []byte // masked
}

// An unpacking is the message that a client receives.
type unpacking struct {
	next     int // which of the messages
	unread   []byte
	payload  []byte
	deflated bool
}

// variants is the number of messages that take turns.
const variants = 16

// packedEcho is a closed loop with one message of each client in flight.
func (g *generator) packedEcho() error {
	p := &packer{g: g}
	l := &closedLoop{g: g, what: "compressed echo", send: func(c *conn) { g.write(c, p.messages[p.clients[c].next].frame) }}
	p.heard = func(c *conn, _ int) { l.answered(c) }
	var err error
	if l.conns, err = p.open(); err != nil {
		return err
	}
	for i, c := range l.conns {
		p.clients[c].next = i % variants
	}
	return l.run()
}

// open makes the messages and opens all connections.
func (p *packer) open() ([]*conn, error) {
	g := p.g
	for i := range variants {
		m, err := g.pack(i)
		if err != nil {
			return nil, err
		}
		p.messages = append(p.messages, m)
	}
	request := g.request
	if g.o.Browser == nil { // a browser's handshake has an offer
		request = bytes.Clone(bytes.TrimSuffix(request, []byte("\r\n")))
		request = append(request, "Sec-WebSocket-Extensions: permessage-deflate; server_no_context_takeover; client_no_context_takeover\r\n\r\n"...)
	}
	conns, err := g.open(g.o.Conns, p, request)
	p.clients = map[*conn]*unpacking{}
	for _, c := range conns {
		p.clients[c] = new(unpacking)
	}
	return conns, err
}

// pack makes message number i.
func (g *generator) pack(i int) (m packed, err error) {
	for n := i * 1000; len(m.text) < g.o.Size; n++ {
		m.text = fmt.Appendf(m.text, `{"id":%d,"name":"customer %d","open":true,"balance":%d.50},`, n, n*7919%1000, n*104729%100000)
	}
	m.text = append(m.text[:g.o.Size-1], '\n') // by which a gateway can tell them apart
	var b bytes.Buffer
	w, err := flate.NewWriter(&b, flate.DefaultCompression)
	if err != nil {
		return m, err
	}
	if _, err = w.Write(m.text); err == nil {
		err = w.Flush()
	}
	m.deflated = bytes.TrimSuffix(b.Bytes(), []byte(flushed))
	m.frame = wire.AppendFrame(nil, wire.OpText, m.deflated, g.pat.key)
	m.frame[0] |= 0x40
	return m, err
}

// flushed ends what flate writes, and is not sent (RFC 7692 §7.2.1).
const flushed = "\x00\x00\xff\xff"

func (p *packer) data(c *conn, b []byte) error {
	if !c.open {
		agreed := bytes.Contains(append(c.head, b...), []byte("permessage-deflate"))
		_, ok, err := p.g.upgraded(c, b)
		if ok && !agreed && !p.optional {
			err = errors.New("handshake: the server does not agree to compression")
		}
		return err
	}
	u := p.clients[c]
	b = append(u.unread, b...)
	for len(b) > 0 {
		h, n := wire.ParseHeader(b)
		if n == 0 || int64(len(b)-n) < h.Len {
			break
		}
		payload := b[n : n+int(h.Len)]
		b = b[n+int(h.Len):]
		if h.Op > wire.OpBinary {
			return fmt.Errorf("connection %d: opcode %#x", c.at, h.Op)
		}
		if h.Op != wire.OpContinuation {
			u.payload, u.deflated = u.payload[:0], h.RSV != 0
		}
		u.payload = append(u.payload, payload...)
		if !h.Fin {
			continue
		}
		if err := u.check(&p.messages[u.next]); err != nil {
			return fmt.Errorf("connection %d: %w", c.at, err)
		}
		u.next = (u.next + 1) % variants
		p.heard(c, u.next)
	}
	u.unread = append(u.unread[:0], b...)
	return nil
}

func (u *unpacking) check(m *packed) error {
	text := u.payload
	if u.deflated {
		if bytes.Equal(text, m.deflated) {
			return nil
		}
		var err error
		if text, err = io.ReadAll(flate.NewReader(io.MultiReader(bytes.NewReader(u.payload), bytes.NewReader([]byte(flushed+"\x01\x00\x00\xff\xff"))))); err != nil {
			return err
		}
	}
	if !bytes.Equal(text, m.text) {
		return fmt.Errorf("%d bytes came back as %d others", len(m.text), len(text))
	}
	if u.deflated {
		m.deflated = bytes.Clone(u.payload) // others get the same
	}
	return nil
}

func (p *packer) gone(c *conn, err error) error { return lost(c, err) }

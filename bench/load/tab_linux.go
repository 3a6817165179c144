package load

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"golang.org/x/net/http2/hpack"
)

// Chrome's receive windows, and the one that every connection starts with.
const (
	streamWindow     = 6 << 20
	connectionWindow = 15 << 20
	initialWindow    = 65535
)

// browserPreface sets the size of the header table, disables push, and opens the windows.
var browserPreface = slices.Concat([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"),
	h2Frame(h2Settings, 0, 0, slices.Concat(setting(1, headerTableSize), setting(2, 0), setting(4, streamWindow))),
	windowUpdate(0, connectionWindow-initialWindow))

func setting(id byte, value uint32) []byte {
	return binary.BigEndian.AppendUint32([]byte{0, id}, value)
}

func windowUpdate(stream uint32, n int) []byte {
	return h2Frame(h2Window, 0, stream, binary.BigEndian.AppendUint32(nil, uint32(n)))
}

// A tab is a browser's HTTP/2 connection.
type tab struct {
	encoder  *headerEncoder
	decoder  *hpack.Decoder
	streams  map[uint32]*response
	spare    [][]byte // buffers of finished responses
	requests uint32   // sent so far
	window   int      // for request bodies
	unacked  int      // bytes received since the last window update
	in, out  []byte   // an unfinished frame; frames to send
}

// A response is what a stream has received.
type response struct {
	status, encoding string
	body             []byte
	unacked          int
	ended            bool
}

func newTab(encoder *headerEncoder) *tab {
	t := &tab{encoder: encoder, decoder: hpack.NewDecoder(4096, nil), streams: map[uint32]*response{}, window: initialWindow}
	t.decoder.SetAllowedMaxDynamicTableSize(headerTableSize)
	return t
}

// request queues a request.
func (t *tab) request(path string, body []byte) {
	id, r := 2*t.requests+1, new(response)
	if n := len(t.spare); n > 0 {
		r.body, t.spare = t.spare[n-1], t.spare[:n-1]
	}
	t.streams[id] = r
	t.requests++
	if len(body) == 0 {
		t.out = append(t.out, h2Frame(h2Headers, h2EndHeaders|h2End, id, t.encoder.encode(path))...)
		return
	}
	t.out = append(t.out, h2Frame(h2Headers, h2EndHeaders, id, t.encoder.encode(path))...)
	t.out = append(t.out, h2Frame(h2Data, h2End, id, body)...)
	t.window -= len(body)
}

// flush sends the queued frames.
func (t *tab) flush(g *generator, c *conn) {
	if len(t.out) > 0 {
		g.write(c, t.out)
		t.out = t.out[:0]
	}
}

// feed parses received bytes, and calls grown after each frame of a response.
func (t *tab) feed(p []byte, grown func(*response) error) error {
	if len(t.in) > 0 {
		t.in = append(t.in, p...)
		p = t.in
	}
	for len(p) >= h2Head {
		n := h2Head + int(binary.BigEndian.Uint32(p)>>8)
		if len(p) < n {
			break
		}
		var err error
		if kind, flags, payload := p[3], p[4], p[h2Head:n]; kind == h2Data || kind == h2Headers {
			err = t.responseFrame(kind, flags, binary.BigEndian.Uint32(p[5:]), payload, grown)
		} else {
			err = t.controlFrame(kind, flags, binary.BigEndian.Uint32(p[5:]), payload)
		}
		if err != nil {
			return err
		}
		p = p[n:]
	}
	t.in = append(t.in[:0], p...)
	return nil
}

func (t *tab) controlFrame(kind, flags byte, id uint32, payload []byte) error {
	const ack = 1
	switch {
	case kind == h2Settings && flags&ack == 0:
		for ; len(payload) >= 6; payload = payload[6:] {
			if binary.BigEndian.Uint16(payload) == 1 {
				t.encoder.table.SetMaxDynamicTableSize(binary.BigEndian.Uint32(payload[2:]))
			}
		}
		t.out = append(t.out, h2Frame(h2Settings, ack, 0, nil)...)
	case kind == h2Ping && flags&ack == 0:
		t.out = append(t.out, h2Frame(h2Ping, ack, 0, payload)...)
	case kind == h2Window && id == 0 && len(payload) == 4:
		t.window += int(binary.BigEndian.Uint32(payload))
	case kind == h2Reset && t.streams[id] != nil:
		return fmt.Errorf("stream %d was reset with code %x", id, payload)
	case kind == h2GoAway:
		return fmt.Errorf("GOAWAY after %d requests: %q", t.requests, payload)
	}
	return nil
}

func (t *tab) responseFrame(kind, flags byte, id uint32, payload []byte, grown func(*response) error) error {
	r := t.streams[id]
	if r == nil {
		return fmt.Errorf("a response on stream %d, which is not open", id)
	}
	if kind == h2Data {
		r.body = append(r.body, payload...)
		t.acknowledge(0, &t.unacked, len(payload), connectionWindow)
		t.acknowledge(id, &r.unacked, len(payload), streamWindow)
	} else if err := t.readHeaders(r, payload); err != nil {
		return err
	}
	if r.status != "200" {
		return fmt.Errorf("got status %q, want 200", r.status)
	}
	if r.ended = flags&h2End != 0; r.ended {
		delete(t.streams, id)
		t.spare = append(t.spare, r.body[:0])
	}
	return grown(r)
}

func (t *tab) readHeaders(r *response, block []byte) error {
	t.decoder.SetEmitFunc(func(f hpack.HeaderField) {
		switch f.Name {
		case ":status":
			r.status = f.Value
		case "content-encoding":
			r.encoding = f.Value
		}
	})
	_, err := t.decoder.Write(block)
	return cmp.Or(err, t.decoder.Close())
}

// acknowledge refills a window when half of it is used.
func (t *tab) acknowledge(id uint32, unacked *int, n, window int) {
	if *unacked += n; *unacked > window/2 {
		t.out, *unacked = append(t.out, windowUpdate(id, *unacked)...), 0
	}
}

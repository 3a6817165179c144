package load

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/kzfast/kzfast/bench/wire"
)

// browsers keep Options.Depth requests in flight on each connection, and verify the responses.
type browsers struct {
	g          *generator
	conns      []*conn
	tabs       map[*conn]*tab
	random     *rand.Rand
	tokens     []string
	page, body []byte
	verified   map[string]bool // compressed forms of the page

	sent, count int64
	limit       int64 // of sent
}

// maxVerified bounds the compressed forms that need not be decompressed again.
const maxVerified = 16

// openBrowsers opens n connections, each of which completes one request.
func (g *generator) openBrowsers(n int) (b *browsers, err error) {
	b = &browsers{g: g, tabs: map[*conn]*tab{}, random: rand.New(rand.NewPCG(1, 2)), tokens: []string{""},
		body: bytes.Repeat([]byte("x"), g.o.Browser.Body), verified: map[string]bool{}}
	if b.page, err = os.ReadFile(g.o.Page); err != nil {
		return nil, err
	}
	if file := g.o.Browser.Tokens; file != "" {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		b.tokens = strings.Split(strings.TrimSpace(string(text)), "\n")
	}
	b.conns, err = g.open(n, b, browserPreface)
	return b, err
}

func (g *generator) browse() error {
	b, err := g.openBrowsers(g.o.Conns)
	if err != nil {
		return err
	}
	if g.o.Total > 0 {
		return g.total(&b.count, b.total)
	}
	b.begin(b.sent + int64(g.o.Browser.Prime))
	if err := b.drain(); err != nil {
		return err
	}
	if g.o.Browser.Probe != "" {
		return b.probe()
	}
	return g.rounds(b.round)
}

// begin sends requests until limit have been sent in all.
func (b *browsers) begin(limit int64) {
	b.limit = limit
	for _, c := range b.conns {
		b.fill(c, b.tabs[c])
	}
}

func (b *browsers) progress() int64 { return b.count }

func (b *browsers) drain() error {
	return b.g.until("waiting for the last responses", b.progress, func() bool { return b.count >= max(b.sent, b.limit) })
}

func (b *browsers) round(end time.Time) (int64, error) {
	before := b.count
	b.begin(math.MaxInt64)
	if err := b.g.until("requests", b.progress, func() bool { return !time.Now().Before(end) }); err != nil {
		return 0, err
	}
	b.limit = 0
	err := b.drain()
	return b.count - before, err
}

// probe plays rounds of bursts, and times the round trip of a WebSocket message that follows each burst.
func (b *browsers) probe() error {
	g, e := b.g, &echoer{g: b.g}
	g.config = g.config.Clone()
	g.config.NextProtos = nil
	socket, err := g.open(1, e, g.o.Browser.upgradeRequest(wire.AppendRequest(nil, g.to.host, g.o.Browser.Probe, g.key), g.to.host, true))
	if err != nil {
		return err
	}
	return g.rounds(func(end time.Time) (int64, error) {
		before, record := b.count, newRecord()
		for b.count == before || time.Now().Before(end) {
			b.begin(b.sent + int64(g.o.Conns*g.o.Depth))
			start := time.Now()
			e.send(socket[0], 1)
			if err := e.drain(); err != nil {
				return 0, err
			}
			_ = record.RecordValue(time.Since(start).Nanoseconds()) // drain gives up well within the record's range
			if err := b.drain(); err != nil {
				return 0, err
			}
		}
		g.storeLatency(record)
		return b.count - before, nil
	})
}

// fill sends the requests that c has room for. The first of a connection is exempt from the limit.
func (b *browsers) fill(c *conn, t *tab) {
	for t.requests == 0 || b.sent < b.limit && len(t.streams) < b.g.o.Depth && t.window >= len(b.body) {
		t.request(strings.Replace(b.g.to.path, "*", strconv.Itoa(b.random.IntN(max(b.g.o.Browser.Paths, 1))), 1), b.body)
		b.sent++
	}
	t.flush(b.g, c)
}

func (b *browsers) data(c *conn, p []byte) error {
	t := b.tabs[c]
	if t == nil {
		t = newTab(b.g.o.Browser.newEncoder(c.at, b.g.to.host, b.tokens[c.at%len(b.tokens)]))
		b.tabs[c] = t
	}
	err := t.feed(p, func(r *response) error {
		if !r.ended {
			return nil
		}
		b.count++
		c.open = true
		return b.verify(r)
	})
	if err != nil {
		return fmt.Errorf("connection %d: %w", c.at, err)
	}
	b.fill(c, t)
	return nil
}

func (b *browsers) gone(c *conn, err error) error { return lost(c, err) }

func (b *browsers) verify(r *response) error {
	compressed := r.encoding != ""
	if compressed != b.g.o.Browser.Compressed {
		return fmt.Errorf("unexpected Content-Encoding %q", r.encoding)
	}
	if compressed && b.verified[string(r.body)] {
		return nil
	}
	content, err := r.content()
	if err != nil {
		return fmt.Errorf("decoding %s: %w", r.encoding, err)
	}
	if !bytes.Equal(content, b.page) {
		return fmt.Errorf("wrong content: %d bytes for a page of %d: %.60q", len(content), len(b.page), content)
	}
	if compressed && len(b.verified) < maxVerified {
		b.verified[string(r.body)] = true
	}
	return nil
}

// content is the body without its encoding.
func (r *response) content() ([]byte, error) {
	switch r.encoding {
	case "gzip":
		z, err := gzip.NewReader(bytes.NewReader(r.body))
		if err != nil {
			return nil, err
		}
		return io.ReadAll(z)
	case "zstd":
		return zstd.DecodeTo(nil, r.body)
	}
	return r.body, nil
}

package h2server

import (
	"fmt"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
)

// A page is a handler that answers each request at once.
type page struct {
	s    *Stream
	text []byte
}

func (p *page) Data([]byte)  { p.s.Send(p.text); p.s.Close() }
func (p *page) EOF()         {}
func (p *page) Drained()     {}
func (p *page) Timeout()     {}
func (p *page) Closed(error) {}

// BenchmarkRequest is a request, whose fields the connection knows already, and its answer of 2 kB.
func BenchmarkRequest(b *testing.B) {
	loop, conn := new(looptest.Loop[session.Transport]), new(looptest.Conn)
	text := fmt.Appendf(nil, "HTTP/1.1 200 OK\r\nDate: Thu, 01 Jan 1970 00:00:00 GMT\r\nContent-Type: text/html\r\nContent-Length: 2000\r\n\r\n%s", repeat(2000))
	c := NewWorker(loop).Open(conn, &Options{MaxHeadBytes: 64 << 10, IdleTimeout: 1, Open: func(s *Stream) session.Handler { return &page{s, text} }})
	first := []byte{0x82, 0x87, 0x44, 2, '/', 'a', 0x41, 1, 'h', 0x40, 3, 'x', '-', 'a', 1, 'b'}
	c.Data(append(append([]byte(http2.Preface), http2.AppendSettings(nil, http2.Setting{ID: http2.InitialWindowSize, Value: http2.MaxWindow})...),
		append(http2.Header{Length: len(first), Type: http2.Headers, Flags: http2.EndHeaders | http2.EndStream, Stream: 1}.Append(nil), first...)...))
	next := []byte{0x82, 0x87, 0xC0, 0xBF, 0xBE}
	request := append(http2.Header{Length: len(next), Type: http2.Headers, Flags: http2.EndHeaders | http2.EndStream}.Append(nil), next...)
	b.ReportAllocs()
	for stream := uint32(3); b.Loop(); stream += 2 {
		c.(*Conn).window = http2.FirstWindow
		http2.Header{Length: len(next), Type: http2.Headers, Flags: http2.EndHeaders | http2.EndStream, Stream: stream}.Put(request)
		conn.Out.Reset()
		c.Data(request)
	}
	if conn.Out.Len() < 2000 {
		b.Fatalf("the last answer is %q", conn.Out.Bytes())
	}
}

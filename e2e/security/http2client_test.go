//go:build linux

package security

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"testing"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/kzfast/kzfast/e2e/harness"
)

const siteHost = "www.example.com"

// startSite runs a member with an http.proxy over TLS in front of handler. properties are those of the service.
func startSite(t *testing.T, handler http.HandlerFunc, properties ...string) *harness.Member {
	t.Helper()
	r := harness.NewRig(t, 1)
	listener, err := net.Listen("tcp4", r.Members[0].IP+":0")
	if err != nil {
		t.Fatal(err)
	}
	backend := &http.Server{Handler: handler}
	t.Cleanup(func() { backend.Close() })
	go backend.Serve(listener)
	store, _ := harness.MakeCertificate(t, siteHost)
	return r.Run(0, "<service>"+harness.Elements("name", "site", "accept", "https://"+siteHost+"/", "connect", "http://"+listener.Addr().String()+"/", "type", "http.proxy")+
		harness.Props(properties...)+harness.Options("https.bind", r.Members[0].Addr())+"</service>"+
		"<security><keystore><file>"+store+"</file></keystore></security>")
}

func dialSite(t *testing.T, m *harness.Member, protocol string) *tls.Conn {
	t.Helper()
	c, err := tls.Dial("tcp4", m.Addr(), &tls.Config{InsecureSkipVerify: true, ServerName: siteHost, NextProtos: []string{protocol}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// A frameClient writes HTTP/2 frame by frame. Nothing is sent before flush.
type frameClient struct {
	*http2.Framer
	t        *testing.T
	conn     net.Conn
	out      bytes.Buffer
	encoder  *hpack.Encoder // writes to block
	block    bytes.Buffer
	stream   uint32     // of the latest request
	received [256]int64 // frames of each type that await has read
}

func dialFrames(t *testing.T, m *harness.Member) *frameClient {
	t.Helper()
	c := &frameClient{t: t, conn: dialSite(t, m, "h2")}
	c.Framer, c.encoder = http2.NewFramer(&c.out, c.conn), hpack.NewEncoder(&c.block)
	c.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	c.out.WriteString(http2.ClientPreface)
	c.WriteSettings()
	c.WriteWindowUpdate(0, 1<<30)
	return c
}

// redial replaces a connection on which nothing has been sent.
func (c *frameClient) redial(m *harness.Member) {
	c.conn = dialSite(c.t, m, "h2")
	c.Framer = http2.NewFramer(&c.out, c.conn)
	c.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
}

func pseudoHeaders(method, path string, more ...string) []string {
	return append([]string{":method", method, ":scheme", "https", ":authority", siteHost, ":path", path}, more...)
}

// request begins a new stream. fields are names and values in turn.
func (c *frameClient) request(end bool, fields []string) {
	c.stream = (c.stream + 1) | 1
	c.headers(end, fields)
}

// headers writes a header block to the latest stream.
func (c *frameClient) headers(end bool, fields []string) {
	const frameSize = 16 << 10
	for i := 0; i < len(fields); i += 2 {
		c.encoder.WriteField(hpack.HeaderField{Name: fields[i], Value: fields[i+1]})
	}
	c.WriteHeaders(http2.HeadersFrameParam{StreamID: c.stream, BlockFragment: c.block.Next(frameSize), EndHeaders: c.block.Len() == 0, EndStream: end})
	for c.block.Len() > 0 {
		piece := c.block.Next(frameSize)
		c.WriteContinuation(c.stream, c.block.Len() == 0, piece)
	}
}

// flush sends what has been written, and returns its length.
func (c *frameClient) flush() int {
	c.t.Helper()
	c.conn.SetDeadline(harness.Deadline())
	n, err := io.Copy(c.conn, &c.out)
	if err != nil {
		c.t.Fatal(err)
	}
	return int(n)
}

// await reads until n frames of a type have come in all.
func (c *frameClient) await(kind http2.FrameType, n int64) {
	c.t.Helper()
	for c.received[kind] < n {
		frame, err := c.ReadFrame()
		if err != nil {
			c.t.Fatalf("after %d of %d frames of type %v, and %d resets: %v", c.received[kind], n, kind, c.received[http2.FrameRSTStream], err)
		}
		c.received[frame.Header().Type]++
	}
}

// status reads up to the response to the latest request, and returns its status, or the code of its reset.
func (c *frameClient) status() string {
	c.t.Helper()
	for {
		frame, err := c.ReadFrame()
		if err != nil {
			c.t.Fatal(err)
		}
		switch frame := frame.(type) {
		case *http2.GoAwayFrame:
			c.t.Fatalf("GOAWAY with %v", frame.ErrCode)
		case *http2.MetaHeadersFrame:
			if frame.StreamID == c.stream {
				return frame.PseudoValue("status")
			}
		case *http2.RSTStreamFrame:
			if frame.StreamID == c.stream {
				return frame.ErrCode.String()
			}
		}
	}
}

package gateway

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/wsproto"
)

// A packer is a client that compresses.
type packer struct {
	t *testing.T
	net.Conn
	in *bufio.Reader
}

func openPacker(t *testing.T, at, path string) *packer {
	t.Helper()
	c, err := net.Dial("tcp", at)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(patience))
	p := &packer{t, c, bufio.NewReader(c)}
	io.WriteString(c, "GET "+path+" HTTP/1.1\r\nHost: "+at+"\r\n"+strings.Join(upgradeHeaders, "\r\n")+"\r\nSec-WebSocket-Extensions: permessage-deflate; client_max_window_bits\r\n\r\n")
	r, err := http.ReadResponse(p.in, nil)
	if err != nil || r.StatusCode != 101 || !strings.HasPrefix(r.Header.Get("Sec-WebSocket-Extensions"), "permessage-deflate") {
		t.Fatalf("%v, %v", r, err)
	}
	return p
}

// says sends a message in n compressed fragments.
func (p *packer) says(op wsproto.Opcode, deflated []byte, n int) {
	for i := range n {
		part := deflated[i*len(deflated)/n : (i+1)*len(deflated)/n]
		if i > 0 {
			op = wsproto.OpContinuation
		}
		frame := wsproto.AppendMaskedHeader(nil, op, i == n-1, i == 0, int64(len(part)), [4]byte{})
		p.Write(append(frame, part...))
	}
}

// hears reads a frame.
func (p *packer) hears() (op wsproto.Opcode, deflated bool, payload []byte) {
	p.t.Helper()
	head, err := p.in.Peek(2)
	if err != nil {
		p.t.Fatal(err)
	}
	n, size := int(head[1]), 2
	switch n {
	case 126:
		head, _ = p.in.Peek(4)
		n, size = int(head[2])<<8|int(head[3]), 4
	case 127:
		head, _ = p.in.Peek(10)
		n, size = int(head[7])<<16|int(head[8])<<8|int(head[9]), 10
	}
	op, deflated = wsproto.Opcode(head[0]&15), head[0]&0x40 != 0
	frame := make([]byte, size+n)
	if _, err := io.ReadFull(p.in, frame); err != nil {
		p.t.Fatal(err)
	}
	return op, deflated, frame[size:]
}

func TestGoClientCompresses(t *testing.T) {
	t.Parallel()
	at := freeport.At(t, freeport.Loopback("127.0.0.159"))
	start(t, "<service><name>echo</name><accept>ws://"+at+"/echo</accept><type>echo</type>"+
		"<accept-options><kz:ws.compression>enabled</kz:ws.compression></accept-options></service>")
	c, err := client.Dial(t.Context(), "ws://"+at+"/echo", client.Options{Compress: true, AnswerTimeout: patience, HandshakeTimeout: patience})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(wsproto.CodeNormal, "")
	if got := c.Header().Get("Sec-WebSocket-Extensions"); !strings.HasPrefix(got, "permessage-deflate") {
		t.Errorf("the gateway agrees to %q", got)
	}
	for _, text := range []string{"short", strings.Repeat("long, ", 10000)} {
		if err := c.Write(t.Context(), client.Text(text)); err != nil {
			t.Fatal(err)
		}
		if m, err := c.Read(t.Context()); err != nil || string(m.Data) != text {
			t.Errorf("%s%d bytes came back, %v", integrity.MarkRead(err), len(m.Data), err)
		}
	}
}

// With kz:ws.compression enabled, messages pass as they are if the backend agrees to compression. Otherwise the
// gateway compresses them.
func TestCompressedMessagesPass(t *testing.T) {
	t.Parallel()
	const agrees = "permessage-deflate; server_no_context_takeover; client_no_context_takeover"
	text := []byte(strings.Repeat(`{"price":1.5},`, 1000))
	deflated := wsproto.Deflate(nil, text)
	deflated = append(deflated[:len(deflated):len(deflated)], 0, 0, 0xff, 0xff, 0) // as no compressor of ours writes it
	for _, request := range []string{"own", "client"} {
		for _, tt := range []struct {
			name, answer string
		}{{"agrees", agrees}, {"agrees with a small window", agrees + "; server_max_window_bits=10"}, {"declines", ""}, {"keeps its context", "permessage-deflate"}} {
			t.Run(request+" "+tt.name, func(t *testing.T) {
				passes := tt.answer != ""
				ip := freeport.Loopback("127.0.0.159")
				at, back := freeport.At(t, ip), freeport.At(t, ip)
				j := &judge{answer: func(r *http.Request, h http.Header) (int, string) {
					if offer := r.Header.Get("Sec-WebSocket-Extensions"); offer != "" && tt.answer != "" {
						h.Set("Sec-WebSocket-Extensions", tt.answer)
					}
					return 101, ""
				}}
				serve(t, back, j)
				start(t, "<service><name>app</name><accept>ws://"+at+"/app</accept><connect>ws://"+back+"/</connect><type>proxy</type>"+
					"<accept-options><ws.maximum.message.size>64k</ws.maximum.message.size><kz:ws.compression>enabled</kz:ws.compression></accept-options>"+
					"<connect-options><kz:connect.request>"+request+"</kz:connect.request></connect-options></service>")
				p := openPacker(t, at, "/app")
				eventually(t, "the back end has agreed", func() bool {
					p.says(wsproto.OpText, deflated, 1)
					_, _, got := p.hears()
					return bytes.Equal(got, deflated) == passes
				})
				for _, fragments := range []int{1, 3} {
					p.says(wsproto.OpText, deflated, fragments)
					op, packed, got := p.hears()
					var err error
					same := bytes.Equal(got, deflated)
					if packed {
						got, err = wsproto.Inflate(nil, got, 1<<20)
					}
					if op != wsproto.OpText || err != nil || !bytes.Equal(got, text) || !packed || same != passes {
						t.Errorf("%sin %d fragments: %d bytes, %v, compressed %v, the same %v", integrity.MarkIf(!bytes.Equal(got, text)), fragments, len(got), err, packed, same)
					}
				}
				if n := j.count(); n != 1 {
					t.Errorf("the backend got %d handshakes, want 1", n)
				}
				refused := map[wsproto.Code][]byte{wsproto.CodeTooBig: wsproto.Deflate(nil, make([]byte, 64<<10+1))}
				if !passes { // Only decompressed text is checked.
					refused[wsproto.CodeInvalidPayload] = wsproto.Deflate(nil, bytes.Repeat([]byte("\xff"), 100))
				}
				for code, bad := range refused {
					p := openPacker(t, at, "/app")
					p.says(wsproto.OpText, bad, 1)
					if op, _, why := p.hears(); op != wsproto.OpClose || len(why) < 2 || wsproto.Code(why[0])<<8|wsproto.Code(why[1]) != code {
						t.Errorf("opcode %v with % x, want a close with %v", op, why, code)
					}
				}
			})
		}
	}
}

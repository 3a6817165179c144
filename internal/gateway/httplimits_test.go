package gateway

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestRefusalAtEachHTTP1LimitIsLogged(t *testing.T) {
	t.Parallel()
	const (
		post     = "POST / HTTP/1.1\r\nHost: h\r\n"
		chunked  = post + "Transfer-Encoding: chunked\r\n\r\n"
		proxied  = "<kz:trusted.proxies>127.0.0.1/32</kz:trusted.proxies><kz:proxy.protocol>enabled</kz:proxy.protocol>"
		bodyMax  = "<kz:request.body.max>1k</kz:request.body.max>"
		tooSlow  = "the request timed out"
		trailers = "trailers or chunk extensions over the limit"
	)
	long := strings.Repeat("a", 9000)
	for name, c := range map[string]struct{ options, sent, logged string }{
		"head":            {"", post + strings.Repeat("A: "+long+"\r\n", 8), "request head of more than 65536 bytes"},
		"fields":          {"", post + strings.Repeat("A: b\r\n", 256), "more than 256 header lines"},
		"target":          {"", "GET /" + long, "request target over its limit"},
		"extension":       {"", chunked + "1;" + long, trailers},
		"trailer":         {"", chunked + "0\r\nA: " + long, trailers},
		"length":          {bodyMax, post + "Content-Length: 9000\r\n\r\n", "request body over the limit"},
		"chunks":          {bodyMax, chunked + "ffff\r\n" + long, "request body over the limit"},
		"slow head":       {"", post, tooSlow},
		"PROXY line":      {proxied, "PROXY " + long, "the PROXY protocol header is too long"},
		"PROXY TLVs":      {proxied, "\r\n\r\n\x00\r\nQUIT\n\x21\x11\xff\xff", "the PROXY protocol header is too long"},
		"slow PROXY head": {proxied, "PROXY TCP4", tooSlow},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			backend, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			handle(t, backend, func(c net.Conn) { io.Copy(io.Discard, c) })
			at, book := localAddr(t), new(testkit.Log)
			g := startWith(t, book, serviceXML("site", "http.proxy", "http://h/",
				"<connect>http://"+backend.Addr().String()+"/</connect><accept-options><tcp.bind>"+at+"</tcp.bind>"+c.options+"</accept-options>"))
			conn, err := net.Dial("tcp", at)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			io.WriteString(conn, c.sent)
			if c.logged == tooSlow {
				pass(t, g, 100*time.Millisecond) // in steps, so that the loop reads before the time is over
			}
			eventually(t, "the refusal is logged", func() bool {
				return strings.Contains(book.String(), "client refused") && strings.Contains(book.String(), c.logged)
			})
		})
	}
}

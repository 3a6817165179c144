package gateway

import (
	"crypto/rand"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
)

// A limitRig is a gateway whose limits a test exceeds.
type limitRig struct {
	t      *testing.T
	ip, at string
}

// dial connects, and sends text unless it is empty.
func (r limitRig) dial(network, text string) net.Conn {
	r.t.Helper()
	c, err := net.Dial(network, r.at)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { c.Close() })
	if _, err := io.WriteString(c, text); err != nil {
		r.t.Fatal(err)
	}
	return c
}

// mute opens a WebSocket that neither reads further nor answers pings.
func (r limitRig) mute() net.Conn {
	r.t.Helper()
	c := r.dial("tcp", "GET /s HTTP/1.1\r\nHost: "+r.at+"\r\n"+strings.Join(upgradeHeaders, "\r\n")+"\r\n\r\n")
	if _, err := c.Read(make([]byte, 1024)); err != nil {
		r.t.Fatal(err)
	}
	return c
}

// emulated creates an emulated WebSocket, and returns the path of its upstream.
func (r limitRig) emulated() string {
	r.t.Helper()
	res := ask(r.t, r.at, "POST", "/s/;e/cbm", r.at, "X-WebSocket-Version: wseb-1.0", "X-Sequence-No: 0", "Content-Length: 0")
	up, _, _ := strings.Cut(body(r.t, res), "\n")
	return strings.TrimPrefix(up, "http://"+r.at)
}

func (r limitRig) sendTooMuch() {
	r.t.Helper()
	c := mustEcho(r.t, r.ip, "ws://"+r.at+"/s")
	write(r.t, c, strings.Repeat("x", 2000))
	if code := closed(r.t, c); code != wsproto.CodeTooBig {
		r.t.Errorf("closed with %d", code)
	}
}

func TestEveryLimitThatClosesAClientIsLoggedAndListed(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.58")
	echo := func(options string) string { return echoAt("s", "ws://{at}/s", options) }
	global := func(option, value string) string {
		return fmt.Sprintf("<kz:gateway><%s>%s</%[1]s></kz:gateway>", option, value)
	}
	source := freeport.At(t, ip)
	for name, c := range map[string]struct {
		config string
		exceed func(limitRig)
		want   []string // in the entry of the journal, and in the log
	}{
		"message size": {
			echo("<ws.maximum.message.size>1k</ws.maximum.message.size>"), limitRig.sendTooMuch,
			[]string{"ws.maximum.message.size", "2000 more, limit 1024", "127.0.0.", ".xml:"},
		},
		"message size of an emulated WebSocket": {
			echo("<ws.maximum.message.size>1k</ws.maximum.message.size>"),
			func(r limitRig) {
				r.dial("tcp", "POST "+r.emulated()+" HTTP/1.1\r\nHost: "+r.at+"\r\nX-Sequence-No: 1\r\nContent-Type: application/octet-stream\r\nContent-Length: 2003\r\n\r\n\x80\x8f\x50")
			},
			[]string{"ws.maximum.message.size", "message of 2000 bytes"},
		},
		"message for an emulated WebSocket": {
			"<service><name>s</name><accept>ws://{at}/s</accept><connect>ws://" + greeter(t, ip, 2<<20) + "/</connect><type>proxy</type></service>",
			func(r limitRig) { r.emulated() },
			[]string{"too large for an emulated WebSocket", "kz:maximum.pending.bytes"},
		},
		"control frames": {
			echo(""),
			func(r limitRig) { _, _ = io.WriteString(r.mute(), strings.Repeat("\x8a\x80\x00\x00\x00\x00", 1000)) },
			[]string{"fixed limit", "too many control frames"},
		},
		"inactivity": {
			echo("<ws.inactivity.timeout>1 s</ws.inactivity.timeout>"), func(r limitRig) { r.mute() },
			[]string{"silent for too long", "ws.inactivity.timeout", "127.0.0."},
		},
		"idle emulated WebSocket": {
			global("kz:wse.idle.timeout", "1 s") + echo(""), func(r limitRig) { r.emulated() },
			[]string{"emulated WebSocket", "kz:wse.idle.timeout"},
		},
		"idle UDP client": {
			global("kz:udp.idle.timeout", "1 s") + echoAt("s", "udp://{at}", ""), func(r limitRig) { r.dial("udp", "hello") },
			[]string{"UDP client", "kz:udp.idle.timeout"},
		},
		"slow subscriber": {
			"<service><name>s</name><accept>ws://{at}/s</accept><connect>tcp://" + source + "</connect><type>broadcast</type>" +
				"<properties><kz:maximum.pending.bytes>128k</kz:maximum.pending.bytes></properties></service>",
			func(r limitRig) { r.mute(); pourFrom(r.t, source, 32<<20) },
			[]string{"subscriber reads too slowly", "kz:maximum.pending.bytes", "<properties>", "127.0.0."},
		},
		"send timeout": {
			global("kz:send.timeout", "1 s") + "<service><name>s</name><accept>ws://{at}/s</accept><connect>ws://" + greeter(t, ip, 16<<20) + "/</connect><type>proxy</type></service>",
			func(r limitRig) { r.mute() },
			[]string{"stopped reading", "kz:send.timeout", "127.0.0."},
		},
		"request head": {
			echo("<kz:http.header.max>4k</kz:http.header.max>"),
			func(r limitRig) { r.dial("tcp", "GET /s HTTP/1.1\r\nCookie: "+strings.Repeat("x", 5000)+"\r\n\r\n") },
			[]string{"headers are too large", "kz:http.header.max"},
		},
		"request target": {
			echo(""), func(r limitRig) { r.dial("tcp", "GET /s?"+strings.Repeat("x", 9000)+" HTTP/1.1\r\n\r\n") },
			[]string{"target is too long", "kz:http.uri.max"},
		},
		"handshake timeout": {
			global("kz:handshake.timeout", "1 s") + echo(""), func(r limitRig) { r.dial("tcp", "GET /s HTTP/1.1\r\n") },
			[]string{"request timed out", "kz:handshake.timeout"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := limitRig{t, ip, freeport.At(t, ip)}
			var book testkit.Log
			g := startWith(t, &book, strings.ReplaceAll(c.config, "{at}", r.at))
			c.exceed(r)
			eventually(t, fmt.Sprintf("%q in the journal", c.want), func() bool {
				return slices.ContainsFunc(g.report.Journal.Refusals(), func(e api.Refusal) bool { return e.Remedy != "" && containsAll(fmt.Sprint(e), c.want) })
			})
			eventually(t, fmt.Sprintf("%q in the log", c.want), func() bool {
				return slices.ContainsFunc(strings.Split(book.String(), "\n"), func(line string) bool { return containsAll(line, c.want) })
			})
		})
	}
}

// greeter is a WebSocket backend that sends each client one message of size bytes. It returns its address.
func greeter(t *testing.T, ip string, size int) string {
	t.Helper()
	at := freeport.At(t, ip)
	serve(t, at, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer c.Close()
		sum := sha1.Sum([]byte(r.Header.Get("Sec-WebSocket-Key") + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"))
		fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n\r\n", base64.StdEncoding.EncodeToString(sum[:]))
		_, _ = c.Write(wsproto.AppendFrame(nil, wsproto.OpBinary, make([]byte, size)))
		_, _ = io.Copy(io.Discard, c)
	}))
	return at
}

// pourFrom is a TCP backend at an address that sends each connection size bytes.
func pourFrom(t *testing.T, at string, size int) {
	t.Helper()
	l, err := net.Listen("tcp", at)
	if err != nil {
		t.Fatal(err)
	}
	handle(t, l, func(c net.Conn) {
		_, _ = c.Write(make([]byte, size))
		_, _ = io.Copy(io.Discard, c)
	})
}

// A client that reconnects and sends the same large message again raises an alarm. It is not
// counted as refused, and does not flood the log.
func TestRepeatedOversizedMessagesRaiseAnAlarm(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.58")
	const times = 17
	r := limitRig{t, ip, freeport.At(t, ip)}
	var book testkit.Log
	g := startWith(t, &book, echoAt("s", "ws://"+r.at+"/s", "<ws.maximum.message.size>1k</ws.maximum.message.size>"))
	began := time.Now()
	for range times {
		r.sendTooMuch()
	}
	g.wantTrouble(t, "message_too_large", "service s has closed 17 clients", "raise ws.maximum.message.size", ".xml:")
	if lines, most := strings.Count(book.String(), "closed at a limit"), 2+int(time.Since(began)/time.Second); lines == 0 || lines > most {
		t.Errorf("%d lines in the log, want 1 to %d", lines, most)
	}
	if n := g.refusals.Total(); n != 0 {
		t.Errorf("%d clients count as refused", n)
	}
}

// A compressed message is written to the backend whole, so it has to fit into the queue, and into
// what is held while the backend is being connected.
func TestCompressedMessageOfMaximumSizeReachesBackend(t *testing.T) { // not parallel: it needs the CPUs
	testkit.Slow(t)
	ip := freeport.Loopback("127.0.0.58")
	const size = 24 << 20
	var text strings.Builder
	for text.Len() < size { // compressible, but less so than a bomb
		fmt.Fprintf(&text, "%-1024s", rand.Text())
	}
	message := text.String()
	for _, strategy := range []string{"immediate", "deferred"} {
		t.Run(strategy, func(t *testing.T) {
			t.Parallel()
			l, err := net.Listen("tcp", freeport.At(t, ip))
			if err != nil {
				t.Fatal(err)
			}
			handle(t, l, func(c net.Conn) {
				n, _ := io.CopyN(io.Discard, c, size)
				fmt.Fprint(c, n)
				_, _ = io.Copy(io.Discard, c)
			})
			at := freeport.At(t, ip)
			start(t, fmt.Sprintf(`<service><name>s</name><accept>ws://%s/s</accept><connect>tcp://%s</connect><type>proxy</type>
<properties><connect.strategy>%s</connect.strategy></properties>
<accept-options><ws.maximum.message.size>24m</ws.maximum.message.size><kz:ws.compression>enabled</kz:ws.compression></accept-options></service>`, at, l.Addr(), strategy))
			c, err := dialAs(t, ip, "ws://"+at+"/s", func(o *client.Options) { o.Compress = true })
			if err != nil {
				t.Fatal(err)
			}
			write(t, c, message)
			if got := read(t, c); got != fmt.Sprint(size) {
				t.Errorf(integrity.Marker+"the backend got %s bytes, want %d", got, size)
			}
		})
	}
}

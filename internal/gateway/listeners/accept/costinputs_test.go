package accept

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/testutil/cost"
)

// fill repeats text up to that many kB.
func fill(text string, kB int) string { return strings.Repeat(text, kB*1000/len(text)) }

// numbered joins count results of a format with one number.
func numbered(format string, count int, separator string) string {
	items := make([]string, count)
	for i := range items {
		items[i] = fmt.Sprintf(format, i)
	}
	return strings.Join(items, separator)
}

// A costlyInput is one of the most expensive inputs that are known.
type costlyInput struct {
	name     string
	text     string // ID and SECRET stand for those of a live stream
	readSize int    // 0 for as much as fits
	status   int
}

func costlyInputs() []costlyInput {
	preflight := "Origin: http://a\r\nAccess-Control-Request-Method: PUT\r\nAccess-Control-Request-Headers: "
	setCookies := numbered("n%d=", 50, "\n")
	longNames := strings.Repeat("x", 120) + "%03d"
	return []costlyInput{
		{"long value in single bytes", get("/", "X: "+fill("a", 64)), 1, 200},
		{"long name in single bytes", get("/", fill("a", 64)+":"), 1, 200},
		{"long target in single bytes", get("/" + fill("a", 8)), 1, 200},
		{"many fields in single bytes", get("/", numbered("%x:", 250, "\r\n"), "X: "+fill("a", 8)), 1, 200},
		{"folded value in single bytes", get("/", "X: a"+fill("\r\n a", 64)), 1, 200},
		{"pipeline", fill(get("/"), 128), 0, 200},
		{"Connection against many fields", get("/", "Connection: "+fill("a,", 60), numbered("%x:", 250, "\r\n")), 0, 200},
		{"Connection names every field", get("/", "Connection: "+numbered("%x", 250, ","), numbered("%x:", 250, "\r\n")), 0, 200},
		{"Connection names long fields", get("/", "Connection: "+numbered(longNames, 250, ","), numbered(longNames+":", 250, "\r\n")), 0, 200},
		{"many Connection lines", get("/", numbered("Connection: %d"+strings.Repeat(",", 230), 250, "\r\n")), 0, 200},
		{"many fields", get("/app/", numbered("%x:", 250, "\r\n")), 0, 200},
		{"Upgrade", get("/", "Connection: upgrade", "Upgrade: "+fill("a,", 64)), 0, 200},
		{"Via", get("/", "Via: "+fill("a b,", 64)), 0, 200},
		{"subprotocols with a token", get("/app/", "Sec-WebSocket-Protocol: token,"+fill("a,", 64)), 0, 200},
		{"X-Forwarded-For", get("/app/", "X-Forwarded-For: "+fill("::1,", 64)), 0, 200},
		{"X-Forwarded-Host", get("/app/", "X-Forwarded-Host: "+fill("a,", 64)), 0, 200},
		{"X-Forwarded-Host of ours", get("/app/", "X-Forwarded-Host: a,"+fill("h,", 64)), 0, 200},
		{"X-Forwarded-Host with IPv6", get("/app/", "X-Forwarded-Host: a,"+fill("[0::1],", 64)), 0, 200},
		{"Forwarded elements", get("/app/", "Forwarded: host=a,"+fill("a=,", 64)), 0, 200},
		{"Forwarded parameters", get("/app/", "Forwarded: "+fill("a;", 64)+"host=a"), 0, 200},
		{"Forwarded hosts", get("/app/", "Forwarded: host=a,"+fill("host=h,", 64)), 0, 200},
		{"Forwarded with IPv6", get("/app/", "Forwarded: host=a;"+fill("host=[0::1];", 64)), 0, 200},
		{"Forwarded with names", get("/app/", "Forwarded: host=a;"+fill("hosts;", 64)), 0, 200},
		{"Forwarded with proxies, small", get("/app/", "Forwarded: "+fill("for=::1,", 2)), 0, 200},
		{"Forwarded within its limit", get("/app/", "Forwarded: host=a;"+strings.Repeat("host=[0::1];", 250)), 0, 200},
		{"X-Forwarded-Host within its limit", get("/app/", "X-Forwarded-Host: a,"+strings.Repeat("h,", 250)), 0, 200},
		{"Forwarded proxies", get("/app/", "Forwarded: "+fill("for=::1,", 64)), 0, 200},
		{"preflight that the backend repeats", request("OPTIONS", "/app/", preflight+fill("(,", 60)+numbered("%x", 600, ",")), 0, 200},
		{"preflight with Last-Event-ID", request("OPTIONS", "/stream/", preflight+fill(",", 64)+"last-event-id"), 0, 200},
		{"Accept-Encoding", get("/files/index.html", "Accept-Encoding: "+fill("a,", 64)), 0, 200},
		{"tiny weights", get("/app/", "Accept-Encoding: "+fill("br;q=1e-320,", 64)), 0, 200},
		{"If-None-Match", get("/files/index.html", "If-None-Match: "+fill("a,", 64)), 0, 200},
		{"Range", get("/files/index.html", "Range: bytes="+fill("0-0,", 64)), 0, 200},
		{"path segments", get("/files/" + fill("a/", 8)), 0, 200},
		{"parameter with escaped slashes", get("/;" + fill("%2Fa", 8)), 0, 200},
		{"parameter that repeats an accept", get("/;" + fill(`\app`, 8)), 0, 200},
		{"empty segments of Windows", get("/" + fill(`\`, 8) + "APP/"), 0, 200},
		{"owner with many fields", get("/APP/x", numbered("x%d:", 250, "\r\n")), 0, 200},
		{"path beyond ASCII", get("/app/" + fill("θ", 8)), 0, 200},
		{"path that the log escapes", get("/app/" + fill("\xff", 8)), 0, 200},
		{"sticky cookie", get("/app/", "Cookie: "+fill("a;", 64)), 0, 200},
		{"hidden cookie", get("/app/", "Cookie: kzfast-0123abcd=1"+fill(";", 64)), 0, 200},
		{"cookie helper", request("POST", "/app/;api/set-cookies", "Origin: http://h", "Cookie: "+fill("a;", 60), "Content-Type: text/plain",
			fmt.Sprint("Content-Length: ", len(setCookies))) + setCookies, 0, 200},
		{"credentials of a stream", get("/stream/", "Kz-Session: stream", "Cookie: "+fill("a;", 64)), 0, 200},
		{"credentials of a small request", get("/stream/", "Kz-Session: stream", "Cookie: "+fill("a;", 1)), 0, 200},
		{"cookies of a return", get("/stream/?.kresume=ID", "Kz-Session: SECRET 0", "Cookie: "+fill("a;", 64)), 0, 410},
		{"query of a return", get("/stream/?.kresume=ID"+fill("&a", 8), "Kz-Session: SECRET 0"), 0, 410},
		{"query of a stream", get("/stream/?.kresume=stream" + fill("&a", 8)), 0, 200},
		{"repeated acknowledgement", fill(get("/stream/?.kresume=ID", "Kz-Session: SECRET ack 1"), 16), 0, 204},
		{"tiny chunks", chunked(fill("1\r\na\r\n", 64) + "0\r\n\r\n"), 0, 200},
		{"tiny trailers", chunked("0\r\n" + fill("a:\r\n", 16) + "\r\n"), 0, 200},
		{"head over the limit", get("/", "X: "+fill("a", 70)), 0, 431},
	}
}

// prepare returns a warm rig, and the text of in for it.
func (in costlyInput) prepare(t testing.TB) (r *rig, text []byte, size int) {
	r = newRig(t, siteDir(t))
	r.port.Head = http1.Limits{ObsFold: true}
	r.warmUp()
	s := r.beginStream("Cookie: sid=1")
	s.write(20_000, 1)
	if size = in.readSize; size == 0 {
		size = readSize
	}
	return r, []byte(strings.NewReplacer("=ID", "="+s.id, "SECRET", s.secret).Replace(in.text)), size
}

func TestCostOfCostlyInputs(t *testing.T) {
	for _, in := range costlyInputs() {
		t.Run(in.name, func(t *testing.T) {
			r, text, size := in.prepare(t)
			r.checkCost(r.connect(), text, size)
			if len(r.statuses) == 0 || r.statuses[len(r.statuses)-1] != in.status {
				t.Errorf("statuses %v, want %d", r.statuses, in.status)
			}
		})
	}
}

// Every response lets the gateway read again. That must not let a client add a whole read for each request that is served.
func TestPipelineIsReadOnlyAsFastAsItIsServed(t *testing.T) {
	for name, response := range map[string]string{
		"kept backend connection": "HTTP/1.1 204 No Content\r\n\r\n",
		"new backend connections": "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			r, one := newRig(t, siteDir(t)), get("/")
			c, read, sent := r.connect(), fill(one, 60), 0
			for range 5000 {
				if !c.Paused {
					r.send(c, []byte(read))
					sent += len(read)
				}
				if held := sent - len(r.statuses)*len(one); held > 2*readSize {
					t.Fatalf("%d bytes are held after %d responses", held, len(r.statuses))
				}
				r.backend.asked.Says(response)
				r.settle()
			}
			if len(r.statuses) != 5000 {
				t.Errorf("%d responses, want 5000", len(r.statuses))
			}
		})
	}
}

// ordinary returns traffic of the size and shape of text: as many requests for the same services, with a browser's headers and
// cookies, or with a body in chunks of 4 KiB.
func ordinary(text []byte) []byte {
	line, _, _ := bytes.Cut(text, []byte("\r\n"))
	requests, target := bytes.Count(text, line), "/"
	for _, known := range []string{"/app/", "/stream/", "/files/"} {
		if bytes.Contains(line, []byte(known)) {
			target = strings.Replace(known, "/files/", "/files/index.html", 1)
		}
	}
	size := len(text) / requests
	if bytes.Contains(text, []byte("chunked")) {
		chunk := "1000\r\n" + strings.Repeat("a", 4096) + "\r\n"
		return []byte(request("POST", target, "Transfer-Encoding: chunked") + strings.Repeat(chunk, size/len(chunk)) + "0\r\n\r\n")
	}
	if size < 400 {
		return []byte(strings.Repeat(get(target), requests))
	}
	cookies := numbered("cookie%d="+strings.Repeat("v", 300), size/300+1, "; ")
	one := get(target, "User-Agent: Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0", "Accept: text/html", "Accept-Language: en",
		"Accept-Encoding: gzip, deflate, br, zstd", "Connection: keep-alive", "X-Forwarded-For: 198.51.100.7", "Cookie: "+cookies)
	return []byte(strings.Repeat(one[:min(size, 65_000)-4]+"\r\n\r\n", requests))
}

// BenchmarkCostHTTP1 compares each costly input with an ordinary one. The fake loop makes no system calls, so both also pass
// through a loopback connection: as a proxy does, that writes and reads the requests and a response once.
// The further system calls of small reads and of pipelined requests are left out, which can only raise the ratio.
func BenchmarkCostHTTP1(b *testing.B) {
	for _, in := range costlyInputs() {
		b.Run(in.name, func(b *testing.B) {
			r, text, size := in.prepare(b)
			carry, buffer := loopback(b), make([]byte, 2*len(text)+readSize)
			run := func(text []byte) func() {
				return func() {
					r.statuses = r.statuses[:0]
					carry(buffer, text)
					c := r.connect()
					r.exchange(c, buffer[:len(text)], size)
					carry(buffer, c.text())
					c.Handler.Closed(nil)
				}
			}
			cost.Benchmark(b, len(text), run(ordinary(text)), run(text))
		})
	}
}

// loopback returns a function that copies src to dst through a TCP connection.
func loopback(b *testing.B) func(dst, src []byte) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	defer l.Close()
	near, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		b.Fatal(err)
	}
	far, err := l.Accept()
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { near.Close(); far.Close() })
	return func(dst, src []byte) {
		for at := 0; at < len(src); at += 32 << 10 { // which fits the socket's buffers
			n, _ := near.Write(src[at:min(at+32<<10, len(src))])
			if _, err := io.ReadFull(far, dst[at:at+n]); err != nil {
				b.Fatal(err)
			}
		}
	}
}

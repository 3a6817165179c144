package accept

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/cost"
)

// What a client may buy with each byte, read and request. An ordinary small request takes 900 to 2,000 steps, and a list of
// one-letter elements about five steps per byte for each pass over it.
var (
	perByte    = cost.Usage{Steps: 24, Bytes: 16}
	perRead    = cost.Usage{Steps: 40}
	perRequest = cost.Usage{Steps: 3000, Bytes: 16 << 10}
)

// The start of a request buys more. It may hold the few hundred hosts or cookies that are examined closely, and the path,
// which a directory copies several times.
const (
	earlyStepBytes, stepsPerEarlyByte = 2 << 10, 80
	pathBytes, bytesPerPathByte       = 8 << 10, 48
)

// poolRefill is the memory of the buffers that a garbage collection may have taken out of their pools.
const poolRefill = 256 << 10

// limitOf returns the limit for that many requests, which have size bytes in all and come in reads of readSize.
func limitOf(requests, size, readSize int) cost.Limit {
	n, reads := int64(requests+1), int64(size/readSize+1) // the last request may be incomplete
	return cost.Limit{PerByte: perByte, Fixed: cost.Usage{
		Steps: n*perRequest.Steps + min(int64(size), n*earlyStepBytes)*stepsPerEarlyByte + reads*perRead.Steps,
		Bytes: n*perRequest.Bytes + min(int64(size), n*pathBytes)*bytesPerPathByte + poolRefill,
	}}
}

// checkCost sends text on c in reads of size bytes, and fails the test if that costs more than its limit.
func (r *rig) checkCost(c *fakeConn, text []byte, size int) {
	r.t.Helper()
	input, before := bytes.Clone(text), len(r.statuses)
	used := cost.Measure(func() { r.exchange(c, input, size) })
	r.t.Logf("%d bytes, %d requests, %d reads: %+v", len(text), len(r.statuses)-before, len(text)/size+1, used)
	limitOf(len(r.statuses)-before, len(text), size).Verify(r.t, len(text), used)
	if r.t.Failed() {
		r.t.Fatalf("%d requests in reads of %d bytes: %s", len(r.statuses)-before, size, abridged(text))
	}
}

// abridged quotes the beginning of the first lines of text.
func abridged(text []byte) (s string) {
	lines := slices.Collect(bytes.Lines(text))
	for _, line := range lines[:min(len(lines), 16)] {
		s += fmt.Sprintf("\n%6d %.80q", len(line), line)
	}
	return s
}

func chooseReadSize(r *cost.Recipe) int {
	if r.Bool() {
		return r.Count(readSize)
	}
	return readSize
}

// A vocabulary has the words of the headers that the gateway reads.
type vocabulary []struct {
	name  string
	words []string
}

var (
	hostWords   = []string{",", ", ", "h", "a", "localhost", "[::1]", "[0::]", ":", "80", ".", `"`}
	cookieWords = []string{";", "; ", "=", "a", "sid", "sid-at", "sid-to", ".", "theme", "_ga", " ", "kzfast-0123abcd", "f", `"`}
	tagWords    = []string{",", " ", `"`, "W/", "a", "*", `-kz-gzip"`, `W/"a-kz-zstd"`}
	dateWords   = []string{"Mon, 02 Jan 2006 15:04:05 GMT", " ", "0", `"`, "W/"}
	originWords = []string{"http://", "https://", "h", "a", ".", ":", "80", "null", "[::1]", "%"}

	headerWords = vocabulary{
		{"Connection", []string{",", " ", "a", "x", "close", "upgrade", "keep-alive", "Cookie"}},
		{"Forwarded", []string{",", ";", "=", " ", `"`, `\`, "a", "h", "for=", "host=", "host", "proto=https", "for=10.0.0.1", `"[::1]"`, "_"}},
		{"X-Forwarded-For", []string{",", " ", "::1", "10.0.0.1", ":80", "[", "]", "a", `"`}},
		{"X-Forwarded-Host", hostWords},
		{"X_Forwarded_Host", hostWords},
		{"X-Real-IP", hostWords},
		{"Cookie", cookieWords},
		{"Accept-Encoding", []string{",", " ", "gzip", "br", "a", "*", ";q=", "0.", "0", "1e-320"}},
		{"Cache-Control", []string{",", " ", "a", "no-transform"}},
		{"If-None-Match", tagWords},
		{"If-Match", tagWords},
		{"If-Range", dateWords},
		{"If-Modified-Since", dateWords},
		{"Range", []string{"bytes=", "0", "-", ",", " ", "9"}},
		{"Origin", originWords},
		{"X-Origin", originWords},
		{"Referer", append([]string{"/", "?", "#", "@", "\xff"}, originWords...)},
		{"User-Agent", []string{"a", `"`, "\xff", "\t", "é"}},
		{"Accept", []string{",", ";", " ", "a", "text/html", "text/event-stream"}},
		{"Access-Control-Request-Headers", []string{",", " ", "a", "x", "(", "last-event-id"}},
		{"Authorization", []string{"Basic ", "Bearer ", "NTLM", " ", "a"}},
		{"Upgrade", []string{",", " ", "a", "/", "h2c", "websocket"}},
		{"Sec-WebSocket-Protocol", []string{",", " ", "a", "token"}},
		{"Via", []string{",", " ", "1.1", "a", "kzfast-"}},
		{"TE", []string{",", " ", "a", "trailers"}},
		{front.RelayedClient, []string{"a", ".", " ", "A"}},
		{"Last-Event-ID", []string{"kz.", ".", "A", "0"}},
		{"X-Origin-a", originWords},
		{"X", []string{"a", " ", "\t", "\r\n ", ":"}},
	}
	pathWords  = []string{"/", "a", "index.html", ".", "%41", "%2f", "%25", "%20", ";", "é", "K", `\`, "app/", ";api/"}
	queryWords = []string{"&", "=", "a", "room", "%41", "+", ".kresume=stream", ".km=P", ".ko=", "lastEventId"}
)

// maxHead leaves the limit on a request head within reach.
const maxHead = 66 << 10

// appendFields appends header lines up to a head of maxHead bytes. Some are repeated, with the same name or with numbered ones.
func (v vocabulary) appendFields(head []byte, r *cost.Recipe) []byte {
	for range r.Intn(6) {
		header, lines, isNumbered := v[r.Intn(len(v))], 1, false
		if r.Bool() {
			lines, isNumbered = r.Count(250), r.Bool()
		}
		value := r.Text(max((maxHead-len(head))/lines-len(header.name), 64), header.words...)
		for i := range lines {
			if isNumbered {
				head = fmt.Appendf(head, "x%d: \r\n", i)
			} else {
				head = fmt.Appendf(head, "%s: %s\r\n", header.name, value)
			}
		}
	}
	return head
}

// appendRequest appends a request for one of the services of the rig.
func appendRequest(dst []byte, r *cost.Recipe) []byte {
	base := r.Pick("/app/", "/app/", "/files/", "/files/index.html", "/stream/", "/", "/;post/app/", "http://h/app/")
	head := []byte(r.Pick("GET", "GET", "GET", "OPTIONS", "HEAD", "POST") + " " + base)
	if r.Intn(4) == 3 {
		head = append(head, r.Text(8<<10, pathWords...)...)
	}
	if r.Intn(4) == 3 {
		head = append(append(head, '?'), r.Text(max(8<<10-len(head), 64), queryWords...)...)
	}
	head = append(head, r.Pick(" HTTP/1.1", " HTTP/1.1", " HTTP/1.1", " HTTP/1.0")+"\r\nHost: h\r\n"...)
	head = append(head, r.Pick("", "", "Origin: http://a\r\nAccess-Control-Request-Method: PUT\r\n", "Connection: upgrade\r\n", "Kz-Session: stream\r\n")...)
	dst = append(dst, headerWords.appendFields(head, r)...)
	if strings.HasPrefix(base, "/files/") || r.Intn(4) < 3 {
		return append(dst, "\r\n"...)
	}
	return appendChunks(append(dst, "Transfer-Encoding: chunked\r\n\r\n"...), r)
}

func appendChunks(dst []byte, r *cost.Recipe) []byte {
	for range r.Intn(3) {
		size := r.Count(4 << 10)
		chunk := fmt.Appendf(nil, "%0*x;%s\r\n%s\r\n", r.Count(15), size, r.Text(size+r.Intn(8), "a", ";", "=", `"`, " "), bytes.Repeat([]byte{'x'}, size))
		dst = append(dst, bytes.Repeat(chunk, r.Count(64<<10/len(chunk)))...)
	}
	dst = append(dst, "0\r\n"...)
	if r.Bool() {
		dst = append(append(dst, r.Text(32<<10, "a", ":", "\r\na", "\r\nHost", "\r\nForwarded:", " ")...), "\r\n"...)
	}
	return append(dst, "\r\n"...)
}

// FuzzCostHTTP1 takes pipelined requests all the way to a backend or a file, and to the access log.
func FuzzCostHTTP1(f *testing.F) {
	cost.Seed(f, 200)
	dir := siteDir(f)
	f.Fuzz(func(t *testing.T, data []byte) {
		recipe, r := cost.NewRecipe(data), newRig(t, dir)
		r.port.Head = http1.Limits{ObsFold: recipe.Bool()}
		size := chooseReadSize(recipe)
		var text []byte
		for i := 0; i < 3 && len(text) < maxHead && (i == 0 || recipe.More()); i++ {
			one := appendRequest(nil, recipe)
			text = append(text, bytes.Repeat(one, recipe.Count(min(2*readSize/len(one), 2000)))...)
		}
		r.warmUp()
		r.checkCost(r.connect(), text, size)
	})
}

// FuzzCostCookies gives the same cookies to all that read them: a sticky proxy, the cookie helper, the credentials of a
// stream and of its return, and a balancer.
func FuzzCostCookies(f *testing.F) {
	cost.Seed(f, 100)
	dir := siteDir(f)
	affinity, err := balance.NewAffinity(balance.AffinityOptions{Service: "s", Keys: []balance.Key{{Secret: make([]byte, 32)}}})
	if err != nil {
		f.Fatal(err)
	}
	words := append([]string{"gwha-", "__Host-", "1.00.ffffffff.AAAAAAAAAAAA.AAAAAAAAAAAAAAAAAAAAAA"}, cookieWords...)
	f.Fuzz(func(t *testing.T, data []byte) {
		recipe, r := cost.NewRecipe(data), newRig(t, dir)
		r.warmUp()
		count := recipe.Count(200)
		value := recipe.Text(60<<10/count, words...)
		cookies := strings.Join(slices.Repeat([]string{"Cookie: " + string(value)}, count), "\r\n")
		r.checkCost(r.connect(), []byte(get("/app/", cookies)), readSize)

		body := recipe.Text(4<<10, "\n", "=\n", "=", "a", "sid", ";", "Path=/", "Domain=h", " ")
		set := request("POST", "/app/;api/set-cookies", cookies, "Origin: http://h", "Content-Type: text/plain", fmt.Sprint("Content-Length: ", len(body)))
		r.checkCost(r.connect(), append([]byte(set), body...), readSize)

		r.checkCost(r.connect(), []byte(get("/stream/", cookies, "Kz-Session: stream")), readSize)
		s := r.beginStream("Cookie: " + string(recipe.Text(1<<10, "a", "=", ";", "sid")))
		r.checkCost(r.connect(), []byte(get("/stream/?.kresume="+s.id, cookies, "Kz-Session: "+s.secret+" 0")), readSize)

		cost.Limit{Fixed: perRequest, PerByte: cost.Usage{Steps: 4}}.Check(t, len(value), func() {
			affinity.Read(new(balance.Cookie), value, false, time.Now())
		})
	})
}

// FuzzCostProxyHeader sends a PROXY header of either version, and what follows it, in pieces.
func FuzzCostProxyHeader(f *testing.F) {
	cost.Seed(f, 300)
	f.Fuzz(func(t *testing.T, data []byte) {
		recipe := cost.NewRecipe(data)
		text := proxyHeaderOf(recipe)
		pieces := slices.Collect(recipe.Split(text))
		c, refusals, opened := new(fakeConn), 0, 0
		c.Handler = &beforeProxied{
			c: c, refused: func(*front.Refusal) { refusals++ }, open: func(netip.AddrPort) engine.Handler { opened++; return session.Ignore{} },
		}
		limit := cost.Limit{Fixed: cost.Usage{Steps: 200 + 16*int64(len(pieces)), Bytes: 8 << 10}, PerByte: cost.Usage{Steps: 1, Bytes: 6}}
		limit.Check(t, len(text), func() {
			for _, p := range pieces {
				if c.isOpen() {
					c.Handler.Data(p)
				}
			}
		})
		if b, waits := c.Handler.(*beforeProxied); waits && c.isOpen() {
			if len(b.held) >= maxProxyHead {
				t.Errorf("%d bytes are held", len(b.held))
			}
			b.Timeout()
		}
		if refusals+opened != 1 || c.isOpen() != (opened == 1) {
			t.Errorf("%.120q: %d refusals, %d opened, open %v", text, refusals, opened, c.isOpen())
		}
	})
}

func proxyHeaderOf(r *cost.Recipe) []byte {
	if r.Bool() {
		line := r.Text(r.Count(readSize), " ", "198.51.100.7 ", "::1 ", ":", "0", "80 ", "80\r\n", "\r", "\n")
		return append([]byte("PROXY "+r.Pick("TCP4 ", "TCP6 ", "UNKNOWN", "")), line...)
	}
	// The words are whole TLVs, among them nested SSL ones, and the start of one that claims more than there is.
	tlvs := r.Text(r.Count(readSize-len(v6)), "\x04\x00\x00", "\x02\x00\x01h", "\x03\x00\x04abcd", "\x20\x00\x08\x01\x00\x00\x00\x00\x21\x00\x00", "\x20\xff\xff")
	family := r.Intn(4)
	rest := [...]string{"", v4, v6, zeros(216)}[family] + string(tlvs)
	length := len(rest)
	if r.Intn(4) == 3 {
		length = r.Count(0xffff)
	}
	return []byte(proxyHead(byte(r.Intn(3)), byte(family<<4|r.Intn(3)), length, rest))
}

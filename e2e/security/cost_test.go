//go:build linux

package security

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/kzfast/kzfast/e2e/harness"
)

var measureCost = flag.Bool("cost", false, "run TestCostOfHostileRequests, which needs a quiet machine")

const maxCostRatio = 20

// A sender sends one request, awaits its response, and returns the status and the number of bytes that it sent.
type sender func() (status string, size int)

// TestCostOfHostileRequests is a benchmark. It divides the CPU time that a gateway spends on the most expensive requests
// that we know by that for a POST of the same size, through http.proxy over TLS:
//
//	go -C e2e test -run TestCostOfHostileRequests -v ./security -args -cost
func TestCostOfHostileRequests(t *testing.T) {
	harness.UsePlainBuild(t)
	if !*measureCost {
		t.Skip("a benchmark: run it with -cost")
	}
	m := startSite(t, func(_ http.ResponseWriter, r *http.Request) { io.Copy(io.Discard, r.Body) })
	compare := func(name, wantStatus string, hostile sender, ordinary func(size int) sender) {
		hostile() // fills HPACK's table
		status, size := hostile()
		if status != wantStatus {
			t.Errorf("%s: status %s, want %s", name, status, wantStatus)
		}
		times := []time.Duration{math.MaxInt64, math.MaxInt64}
		for range 5 {
			for i, send := range []sender{ordinary(size), hostile} {
				times[i] = min(times[i], cpuTimeOf(t, m, send))
			}
		}
		ratio := float64(times[1]) / float64(times[0])
		t.Logf("%-46s %s %7d bytes %6d µs %5.1f times", name, status, size, times[1].Microseconds(), ratio)
		if ratio > maxCostRatio {
			t.Errorf("%s costs %.0f times as much as an ordinary request, limit %d", name, ratio, maxCostRatio)
		}
	}
	for _, h := range hostileHTTP2 {
		c := dialFrames(t, m)
		compare("HTTP/2, "+h.name, h.status, c.sender(h.write), func(size int) sender {
			return c.sender(func(c *frameClient) { c.post(max(size-32, 0), 16<<10, true) })
		})
	}
	for _, h := range hostileHTTP1 {
		send := http1Sender(t, m)
		compare("HTTP/1.1, "+h.name, h.status, func() (string, int) { return send(h.request) }, func(size int) sender {
			request := http1Head("POST /", "Content-Length: "+strconv.Itoa(size)) + strings.Repeat("a", size)
			return func() (string, int) { return send(request) }
		})
	}
}

var hostileHTTP2 = []struct {
	name, status string
	write        func(*frameClient)
}{
	{"120,000 references to host", "431", func(c *frameClient) { c.request(true, manyHosts) }},
	{"15 references to 4 kB", "200", get(slices.Repeat([]string{"x-a", strings.Repeat("a", 3900)}, 15)...)},
	{"20,000 cookies", "200", get(slices.Repeat([]string{"cookie", "a"}, 20_000)...)},
	{"long Huffman codes", "200", func(c *frameClient) {
		c.block.WriteString(longCodes)
		c.request(true, nil)
	}},
	{"body in frames of one byte", "200", func(c *frameClient) { c.post(12_000, 1, true) }},
	{"the same without a length", "200", func(c *frameClient) { c.post(12_000, 1, false) }},
	{"2,700 window sizes", "200", func(c *frameClient) {
		c.WriteSettings(slices.Repeat([]http2.Setting{{ID: http2.SettingInitialWindowSize, Val: 1 << 16}}, 2700)...)
		get()(c)
	}},
}

var manyHosts = repeatedHost()

func get(fields ...string) func(*frameClient) {
	return func(c *frameClient) { c.request(true, pseudoHeaders("GET", "/", fields...)) }
}

// longCodes is a GET with a value of 48,000 backslashes, whose code has 19 bits. No encoder would choose that.
var longCodes = func() string {
	const eightBackslashes = "\xff\xfe\x1f\xff\xc3\xff\xf8\x7f\xff\x0f\xff\xe1\xff\xfc\x3f\xff\x87\xff\xf0"
	const huffmanOf114000Bytes = "\xff\xd1\xf9\x06"
	return "\x82\x87\x84\x01\x0f" + siteHost + "\x00\x03x-a" + huffmanOf114000Bytes + strings.Repeat(eightBackslashes, 6000)
}()

var hostileHTTP1 = []struct{ name, status, request string }{
	{"body in chunks of one byte", "200", http1Head("POST /", "Transfer-Encoding: chunked") + strings.Repeat("1\r\na\r\n", 20_000) + "0\r\n\r\n"},
	{"250 fields and 7,000 names in Connection", "200", http1Head("GET /", numbered("X-%d: a\r\n", 250)+"Connection: "+numbered("x-%da,", 7000)+"a")},
	{"15,000 cookies", "200", http1Head("GET /", "Cookie: "+strings.Repeat("a=b;", 15_000))},
	{"7,000 addresses in X-Forwarded-For", "200", http1Head("GET /", "X-Forwarded-For: "+strings.Repeat("1.1.1.1,", 7000))},
	{"4,000 path segments", "200", http1Head("GET "+strings.Repeat("/a", 4000), "Accept: */*")},
	{"4,000 query parameters", "200", http1Head("GET /?"+strings.Repeat("a&", 4000), "Accept: */*")},
}

func http1Head(line, fields string) string {
	return line + " HTTP/1.1\r\nHost: " + siteHost + "\r\n" + fields + "\r\n\r\n"
}

func numbered(format string, n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

// post writes a request with a body of size bytes, in frames of frameSize. Like a browser's, a body beyond the first
// window of its stream is sent only once the gateway has opened that.
func (c *frameClient) post(size, frameSize int, hasLength bool) {
	fields := pseudoHeaders("POST", "/")
	if hasLength {
		fields = append(fields, "content-length", strconv.Itoa(size))
	}
	c.request(size == 0, fields)
	for window, payload := 1<<16-1, make([]byte, frameSize); size > 0; {
		n := min(size, frameSize)
		for window < n {
			c.flush()
			frame, err := c.ReadFrame()
			if err != nil {
				c.t.Fatal(err)
			}
			if update, ok := frame.(*http2.WindowUpdateFrame); ok && update.StreamID == c.stream {
				window += int(update.Increment)
			}
		}
		size, window = size-n, window-n
		c.WriteData(c.stream, size == 0, payload[:n])
	}
}

func (c *frameClient) sender(write func(*frameClient)) sender {
	return func() (string, int) {
		write(c)
		size := c.flush()
		return c.status(), size
	}
}

func http1Sender(t *testing.T, m *harness.Member) func(request string) (status string, size int) {
	c := dialSite(t, m, "http/1.1")
	in := bufio.NewReader(c)
	return func(request string) (string, int) {
		c.SetDeadline(harness.Deadline())
		io.WriteString(c, request)
		response, err := http.ReadResponse(in, nil)
		if err != nil {
			t.Fatal(err)
		}
		io.Copy(io.Discard, response.Body)
		return strconv.Itoa(response.StatusCode), len(request)
	}
}

// cpuTimeOf returns the mean CPU time of the member for one request.
func cpuTimeOf(t *testing.T, m *harness.Member, send sender) time.Duration {
	const requests = 20
	used := func() (total time.Duration) { // finer than [harness.Process.CPU]
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", m.Cmd.Process.Pid))
		for _, name := range threads {
			var onCPU time.Duration
			if text, err := os.ReadFile(name); err == nil {
				fmt.Sscan(string(text), &onCPU)
			}
			total += onCPU
		}
		if total == 0 {
			t.Skip("this kernel has no schedstat")
		}
		return total
	}
	before := used()
	for range requests {
		send()
	}
	return (used() - before) / requests
}

//go:build linux

package compatibility

import (
	"bufio"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

const (
	listedOrigin = "Origin: http://www.example.com\r\n" // see corsPolicies
	otherOrigin  = "Origin: http://www.example.org\r\n"
)

// variants are the ways in which each request is sent.
var variants = []struct{ version, header string }{
	{"HTTP/1.1", ""}, {"HTTP/1.1", "Connection: close\r\n"}, {"HTTP/1.1", listedOrigin}, {"HTTP/1.1", otherOrigin},
	{"HTTP/1.0", ""}, {"HTTP/1.0", "Connection: keep-alive\r\n"}, {"HTTP/1.0", listedOrigin},
}

// Every HTTP service responds with the same bytes as in the latest release: the status line, the order and spelling of the
// headers, the framing and the body. It keeps and closes the same connections. Only the sizes of chunks may differ.
func TestReleasesResponsesAreIdentical(t *testing.T) {
	t.Parallel()
	for policy, constraint := range corsPolicies {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			old, now := startHTTPServices(t, constraint)
			for _, q := range httpRequests() {
				compareResponses(t, q, old, now)
			}
		})
	}
}

// compareResponses sends q in every variant, and reports the first for which the gateways differ.
func compareResponses(t *testing.T, q httpRequest, old, now *harness.Member) {
	t.Helper()
	for i, v := range variants {
		if v.version == "HTTP/1.0" && strings.Contains(q.header, "Transfer-Encoding") {
			continue
		}
		head := q.line + " " + v.version + "\r\n" + v.header + q.header
		was, is := transcript(t, old, head, q), transcript(t, now, head, q)
		if i == 0 && !strings.HasPrefix(was, "HTTP/1.1 "+harness.Itoa(q.status)) {
			t.Errorf("%s\nis meant to get status %d, and gets\n%s", head, q.status, was)
		}
		isWhole := strings.Contains(is, "error: <nil>]")
		if isWhole && strings.HasSuffix(is, closedAfterResponse) && !strings.Contains(is, "close\r\n") {
			t.Errorf("%s\ngets a response that does not announce the close\n%s", head, is)
		}
		if was != is {
			t.Errorf("%s\ngot from %s\n%s\n\nand gets\n%s", head, harness.Latest.Commit, was, is)
			return
		}
	}
}

// closedAfterResponse ends the transcript of a connection that the gateway has closed.
const closedAfterResponse = `[the next request gets ""]`

var (
	// clockValues differ from one response to the next.
	clockValues = regexp.MustCompile(`(?m)^((?:Date|Expires): )\w{3}, \d\d \w{3} \d{4} \d\d:\d\d:\d\d GMT|^(retry: ?)\d+`)
	// contentValues differ when a release changes the content, or by gateway.
	contentValues = regexp.MustCompile(`(?mi)^((?:Content-Length|ETag|Content-Security-Policy): )[^\r]*|^(Set-Cookie: kzfast-)[^;]*`)
)

// transcript sends one request on a new connection, and returns the heads as they arrive, the body, and what becomes of the
// connection.
func transcript(t *testing.T, m *harness.Member, head string, q httpRequest) string {
	t.Helper()
	c, err := harness.Plain(m.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(harness.Deadline())
	in, host := bufio.NewReader(c), "Host: "+m.Addr()+"\r\n\r\n"
	unsent := strings.ReplaceAll(head, gatewayAddr, m.Addr()) + host
	if strings.Contains(head, expectContinue) && strings.Contains(head, "HTTP/1.1") {
		_, _ = io.WriteString(c, unsent)
		_, _ = in.Peek(1)
		unsent = ""
	}
	sent := make(chan struct{})
	go func() { // an echo responds while it reads, and other services close without reading
		defer close(sent)
		_, _ = io.WriteString(c, unsent+q.body)
	}()

	interim, final := "", readHead(in)
	for strings.HasPrefix(final, "HTTP/1.1 1") {
		interim, final = interim+final, readHead(in)
	}
	in = bufio.NewReader(io.MultiReader(strings.NewReader(final), in))
	method, _, _ := strings.Cut(q.line, " ")
	r, err := http.ReadResponse(in, &http.Request{Method: method})
	if err != nil {
		return fmt.Sprintf("%s%s[%v]", interim, final, cause(err))
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	switch {
	case q.mayChange:
		final, body = contentValues.ReplaceAllString(final, "$1$2..."), fmt.Appendf(nil, "[has a body: %t]", len(body) > 0)
	case len(body) > 1000:
		body = fmt.Appendf(nil, "[%d bytes, CRC %08x]", len(body), crc32.ChecksumIEEE(body))
	}
	text := clockValues.ReplaceAllString(interim+final+string(body), "$1$2...")
	text = fmt.Sprintf("%s\n[trailers: %v, error: %v]\n", strings.ReplaceAll(text, m.Addr(), gatewayAddr), r.Trailer, cause(err))

	<-sent
	_, _ = io.WriteString(c, "GET /away HTTP/1.1\r\n"+host)
	next, err := in.ReadString('\n')
	if errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("%s neither responds nor closes after\n%s\n%s", m.Name, head, text)
	}
	return text + fmt.Sprintf("[the next request gets %q]", next)
}

// readHead reads up to the end of a head or of the connection.
func readHead(in *bufio.Reader) (head string) {
	for {
		line, err := in.ReadString('\n')
		if head += line; err != nil || line == "\r\n" {
			return head
		}
	}
}

// cause is err without the addresses of its connection.
func cause(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}

package rulestest

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

const bodyLimit = 1024

// withBody gives a request a body of that size, whose last byte is "!".
func withBody(size int, chunked bool) func(*http.Request) {
	return func(req *http.Request) {
		req.Body, req.GetBody = io.NopCloser(strings.NewReader(strings.Repeat("x", size-1)+"!")), nil
		if req.ContentLength = int64(size); chunked {
			req.ContentLength, req.TransferEncoding = -1, []string{"chunked"}
		}
	}
}

func limitsBody(c *cell) {
	c.acceptOptions = element("kz:request.body.max", "1k")
	c.start()
	c.occupy()
	before := c.arrivals()
	c.connect(c.subject, withBody(bodyLimit+1, false)).wantRefused(http.StatusRequestEntityTooLarge)
	if extra := c.arrivals() - before; extra > 0 {
		c.t.Errorf("the backend got %d requests that declared too large a body", extra)
	}
	await(c.t, "the log names the option", func() bool { return strings.Contains(c.members[0].log.String(), "kz:request.body.max") })
	if c.backend == nil || c.state != served && c.state != idle { // others respond, or wait, without reading the body
		return
	}
	c.connect(c.subject, withBody(bodyLimit+1, true)).wantRefused(http.StatusRequestEntityTooLarge)
	if strings.Contains(c.backend.received.String(), "!") {
		c.t.Error("the backend got a byte past the limit")
	}
	for _, chunked := range []bool{false, true} {
		c.connect(c.subject, withBody(bodyLimit, chunked)).wantAdmitted()
	}
}

func TestBodyLimitCountsChunksTogether(t *testing.T) {
	t.Parallel()
	c := newCell(t, path{carrier: shortRequest, service: httpProxyTo("http", "page")})
	c.origins, c.acceptOptions = []string{c.subject.origin}, element("kz:request.body.max", "1k")
	c.start()
	conn := c.connect(c.subject).wantAdmitted().conn
	fmt.Fprintf(conn, "POST %spage HTTP/1.1\r\nHost: %s\r\nOrigin: %s\r\nTransfer-Encoding: chunked\r\n\r\n", c.prefix(), c.address, c.subject.origin)
	for sent := 256; sent <= bodyLimit; sent += 256 {
		fmt.Fprintf(conn, "100\r\n%s\r\n", strings.Repeat("x", 256))
		await(t, "the backend gets the chunk", func() bool { return len(c.backend.received.String()) == sent })
		c.reload()
	}
	io.WriteString(conn, "1\r\n!\r\n0\r\n\r\n")
	res, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusRequestEntityTooLarge || !res.Close || res.Header.Get("Access-Control-Allow-Origin") != c.subject.origin {
		t.Errorf("got %s, close %v, with %v", res.Status, res.Close, res.Header)
	}
	if got := c.backend.received.String(); len(got) != bodyLimit {
		t.Errorf(integrity.Marker+"the backend got %d bytes, want %d", len(got), bodyLimit)
	}
}

func TestBodyLimitPrecedes100Continue(t *testing.T) {
	t.Parallel()
	c := newCell(t, path{carrier: shortRequest, service: httpProxyTo("http", "page")})
	c.acceptOptions = element("kz:request.body.max", "1k")
	c.start()
	conn := c.connect(c.subject).wantAdmitted().conn
	fmt.Fprintf(conn, "PUT %spage HTTP/1.1\r\nHost: %s\r\nExpect: 100-continue\r\nContent-Length: 1025\r\n\r\n", c.prefix(), c.address)
	if line, err := bufio.NewReader(conn).ReadString('\n'); !strings.HasPrefix(line, "HTTP/1.1 413 ") {
		t.Errorf("got %q, %v", line, err)
	}
}

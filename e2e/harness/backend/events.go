//go:build linux

package backend

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// TwoEvents starts a backend whose responses stay open behind two events, and returns its URL.
func TwoEvents(t *testing.T, ip string) string {
	return "http://" + harness.NewServer(t, ip, func(c net.Conn) {
		requests := bufio.NewReader(c)
		if _, err := http.ReadRequest(requests); err == nil {
			_, _ = fmt.Fprint(c, "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\ndata: one\n\ndata: two\n\n")
			_, _ = requests.ReadByte() // until the gateway closes the connection
		}
	}).Addr + "/"
}

// An EventReply is the beginning of a response whose connection has been closed.
type EventReply struct {
	Status   int
	Header   http.Header
	Data, ID string // of its first event
}

// FirstEvent makes a request with a header, if name is not "", and leaves after the first event.
func FirstEvent(t *testing.T, target, name, value string) (r EventReply) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, target, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Accept", "text/event-stream")
	if name != "" {
		req.Header.Set(name, value)
	}
	res, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: harness.Patience}).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	r.Status, r.Header = res.StatusCode, res.Header
	for lines := bufio.NewScanner(res.Body); lines.Scan() && lines.Text() != ""; {
		switch field, text, _ := strings.Cut(lines.Text(), ": "); field {
		case "data":
			r.Data = text
		case "id":
			r.ID = text
		}
	}
	return r
}

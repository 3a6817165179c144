//go:build linux

package compatibility

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A recordingBackend serves HTTP, echoes WebSocket messages, and records the requests that it gets. The request header
// "Respond: NAME: VALUE" adds a response header; with a Location, the status is 302.
type recordingBackend struct {
	mu    sync.Mutex
	lines []string
}

func newRecordingBackend(t *testing.T, lab *harness.Lab, ports []int) *recordingBackend {
	t.Helper()
	b := new(recordingBackend)
	server := &http.Server{Handler: b}
	var serving sync.WaitGroup
	t.Cleanup(func() {
		_ = server.Close()
		serving.Wait()
	})
	for _, port := range ports {
		if err := lab.Enter(0, func() error {
			l, err := net.Listen("tcp4", ":"+harness.Itoa(port))
			if err == nil {
				serving.Go(func() { _ = server.Serve(l) })
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
	return b
}

func (b *recordingBackend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	isHandshake := r.Header.Get("Upgrade") != ""
	if !isHandshake && r.UserAgent() != probeAgent {
		return // a health check, which may come at any time
	}
	b.record(r)
	if isHandshake {
		echoFrames(w, r)
		return
	}
	for _, line := range r.Header.Values("Respond") {
		name, value, _ := strings.Cut(line, ": ")
		w.Header().Add(name, value)
	}
	if w.Header().Get("Location") != "" {
		w.WriteHeader(http.StatusFound)
		return
	}
	_, _ = io.WriteString(w, mediumText[:1700]) // long enough to be compressed
}

func (b *recordingBackend) record(r *http.Request) {
	header := r.Header.Clone()
	header.Set("Host", r.Host)
	header["Transfer-Encoding"] = r.TransferEncoding
	lines := append(headerLines(header), bodyLines(r.Body)...)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lines = append(b.lines, fmt.Sprintf("backend %v gets %s %s", r.Context().Value(http.LocalAddrContextKey), r.Method, r.RequestURI))
	for _, line := range lines {
		b.lines = append(b.lines, "backend "+line)
	}
}

// take returns what was recorded since the last call.
func (b *recordingBackend) take() (lines []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	lines, b.lines = b.lines, nil
	return lines
}

func echoFrames(w http.ResponseWriter, r *http.Request) {
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer conn.Close()
	head := "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
	if protocol, _, _ := strings.Cut(r.Header.Get("Sec-WebSocket-Protocol"), ","); protocol != "" {
		head += "Sec-WebSocket-Protocol: " + protocol + "\r\n"
	}
	_, _ = fmt.Fprintf(conn, "%sSec-WebSocket-Accept: %s\r\n\r\n", head, harness.AcceptOf(r.Header.Get("Sec-WebSocket-Key")))
	ws := &harness.WSConn{Conn: conn, In: buffered.Reader}
	for first, payload, err := ws.RawFrame(); err == nil; first, payload, err = ws.RawFrame() {
		ws.Reply(first, payload)
	}
}

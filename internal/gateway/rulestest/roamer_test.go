package rulestest

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A resumption is a way in which a client continues its session.
type resumption int

const (
	bySocket  resumption = iota // the protocol inside a WebSocket
	byEventID                   // Last-Event-ID
	byOffset                    // Kz-Session
)

const controlMark = "\uf0ff"

// A roamer is the client of a resumable session. It reads only when the test tells it to.
type roamer struct {
	site        *site
	by          resumption
	who         identity
	credentials []string // header lines for the backend
	id, secret  string
	position    int // messages or bytes
	attempt     int

	conn *connection
	body *bufio.Reader // of a stream
}

// What a return may get in place of a status.
const (
	resumed = -1 - iota
	lost    // X, 410, or a new stream
)

// request sends the first request or a return at address.
func (r *roamer) request(address string, lines ...string) *http.Response {
	r.site.t.Helper()
	res, err := testkit.RetryIfStalled(r.site.t, func() (*http.Response, error) { return r.requestOnce(address, lines) })
	if err != nil {
		r.site.t.Fatal(err)
	}
	isOfSession := r.id != "" || res.StatusCode == http.StatusOK
	if isOfSession && res.StatusCode != http.StatusSwitchingProtocols && res.Header.Get("Cache-Control") != "no-store" {
		r.site.t.Errorf("a cache may store %s with %v", res.Status, res.Header)
	}
	r.body = bufio.NewReader(res.Body)
	return res
}

func (r *roamer) requestOnce(address string, lines []string) (*http.Response, error) {
	lines = append(lines, r.credentials...)
	s := *r.site
	s.address = address
	conn, err := s.dialOnce(r.who)
	if err != nil {
		return nil, err
	}
	r.conn = conn
	conn.socket.SetDeadline(time.Now().Add(*patience))
	c := &client{site: &s, id: r.who}
	req := c.firstRequest("GET", s.service.target, "", lines...)
	if r.by == bySocket {
		req = c.handshake(lines...)
	} else if r.by == byOffset && r.id != "" {
		req.URL.RawQuery = ".kresume=" + r.id
	}
	return conn.roundTrip(req)
}

// begin opens a session at the first member, and receives one message.
func (r *roamer) begin() {
	r.site.t.Helper()
	ask := map[resumption]string{bySocket: "Kz-Session: word", byEventID: "Accept: text/event-stream", byOffset: "Kz-Session: stream"}[r.by]
	before, _ := r.site.backend.counts()
	res := r.request(r.site.behind, ask)
	defer r.site.t.Cleanup(func() { res.Body.Close() })
	switch fields := strings.Fields(res.Header.Get("Kz-Session")); r.by {
	case bySocket:
		fields = strings.Fields(r.readMessage())
		r.secret, r.id = fields[1], fields[2]
		r.send(controlMark + "A" + r.secret + " 0")
	case byOffset:
		r.id, r.secret = fields[0], fields[1]
	}
	await(r.site.t, "the backend has the client", func() bool { n, _ := r.site.backend.counts(); return n > before })
	r.site.backend.push("first")
	r.want("first")
}

func (r *roamer) send(text string) {
	r.conn.Write(ws.MustCompileFrame(ws.MaskFrame(ws.NewTextFrame([]byte(text)))))
}

func (r *roamer) readMessage() string {
	r.site.t.Helper()
	f, err := readFrame(r.conn.in)
	for err == nil && f.Header.OpCode == ws.OpPing { // The gateway pings a client that has been silent for some seconds.
		f, err = readFrame(r.conn.in)
	}
	if err != nil {
		r.site.t.Fatal(err)
	}
	return string(f.Payload)
}

// next returns the next message or event.
func (r *roamer) next() (text string) {
	r.site.t.Helper()
	for r.by == bySocket {
		if text = r.readMessage(); !strings.HasPrefix(text, controlMark+"A") {
			r.position++
			return text
		}
	}
	for {
		line, err := r.body.ReadString('\n')
		if err != nil {
			r.site.t.Fatal(err)
		}
		if r.by == byOffset {
			r.position += len(line)
		}
		switch name, value, _ := strings.Cut(strings.TrimSpace(line), ": "); name {
		case "data":
			text = value
		case "id":
			parts := strings.Split(value, ".")
			r.id, r.secret = parts[1], parts[2]
			r.position, _ = strconv.Atoi(parts[3])
		case "":
			return text
		}
	}
}

func (r *roamer) want(texts ...string) {
	r.site.t.Helper()
	for _, want := range texts {
		if got := r.next(); got != want {
			r.site.t.Fatalf(integrity.Marker+"got %q, want %q", got, want)
		}
	}
}

// comeBack makes a return at address, and gives resumed, lost or the status of a refusal.
func (r *roamer) comeBack(address string) int {
	r.site.t.Helper()
	before, _ := r.site.backend.counts()
	res := r.request(address, map[resumption]string{
		bySocket:  "Kz-Session: word." + r.id,
		byEventID: fmt.Sprintf("Last-Event-ID: kz.%s.%s.%d", r.id, r.secret, r.position),
		byOffset:  fmt.Sprintf("Kz-Session: %s %d", r.secret, r.position),
	}[r.by])
	r.site.t.Cleanup(func() { res.Body.Close() })
	switch {
	case res.StatusCode == http.StatusSwitchingProtocols:
		if r.attempt++; r.readMessage() != controlMark+"Rword" {
			return lost
		}
		if r.send(fmt.Sprintf("%sC%s %d %d", controlMark, r.secret, r.attempt, r.position)); !strings.HasPrefix(r.readMessage(), controlMark+"C") {
			return lost
		}
	case res.StatusCode == http.StatusGone:
		return lost
	case res.StatusCode != http.StatusOK:
		_, _ = io.Copy(io.Discard, res.Body)
		return res.StatusCode
	case res.Header.Get("Backend") != "": // the backend has been asked again
		await(r.site.t, "the backend has a second request", func() bool { n, _ := r.site.backend.counts(); return n > before })
		return lost
	}
	return resumed
}

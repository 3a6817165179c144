//go:build linux

package sessions

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"net/http"
	"time"
)

const (
	// A long response has this many further messages, at this interval. Together they outlast kz:response.timeout.
	longMessages = 4
	longInterval = 17 * time.Second
	// responseTicks is the length of a ticker in a response, which has to end.
	responseTicks = 20
)

// planExchange completes the scripts of a request and its response.
func (p *plan) planExchange() {
	client, backend := &p.client, &p.backend
	backend.response = p.Get("response")
	if backend.ticks < 0 {
		backend.ticks = responseTicks
	}
	backend.dialect.framing = p.Get("framing")
	if p.Is("framing", "length") {
		client.dialect.framing = "length"
	}
	for _, sc := range []*script{client, backend} {
		sc.dialect.length = sc.firstBytes() + (sc.ticks+sc.lastMessages())*smallBytes
		if p.Is("response", "rejects") {
			sc.dialect.status = http.StatusRequestEntityTooLarge
		}
	}
}

// lastMessages returns the number of small messages that a response has behind its traffic, once the request has ended.
func (sc *script) lastMessages() int {
	switch sc.response {
	case "long":
		return longMessages
	case "early":
		return 1
	default:
		return 0
	}
}

// respondsAtEnd reports whether the end sends only after the end of its input, as most HTTP servers do.
func (sc *script) respondsAtEnd() bool { return sc.response == "prompt" || sc.response == "long" }

// finishExchange sends the rest of a request or a response after the other one has ended.
func (p *peer) finishExchange() {
	if p.respondsAtEnd() {
		p.speak()
	}
	<-p.hasSpoken
	for i := 0; i < p.lastMessages() && !p.isEnding; i++ {
		if p.response == "long" {
			time.Sleep(longInterval)
		}
		p.send()
	}
}

// An exchange is a link over HTTP/1.1: a request body in one direction, and a response in the other.
type exchange struct {
	byteStream
	framing  string
	head     string  // of the response, until it has been sent
	stallsAt float64 // see dialect.headStallsAt
}

func (e *exchange) write(message []byte) error {
	out := []byte(e.head)
	e.head = ""
	if n := int(e.stallsAt * float64(len(out))); n > 0 {
		if err := e.byteStream.write(out[:n]); err != nil {
			return err
		}
		time.Sleep(stallTime)
		out = out[n:]
	}
	if e.framing == "length" || e.framing == "until-close" {
		return e.byteStream.write(append(out, message...))
	}
	return e.byteStream.write(fmt.Appendf(out, "%x\r\n%s\r\n", len(message), message))
}

func (e *exchange) close(verdict) error {
	if err := e.write(nil); err != nil {
		return err
	}
	if e.framing == "until-close" {
		return closeWrite(e.conn)
	}
	return nil
}

// framingHeader returns the header line that tells where the body ends, if there is one.
func (d dialect) framingHeader() string {
	switch d.framing {
	case "length":
		return fmt.Sprintf("Content-Length: %d\r\n", d.length)
	case "until-close":
		return ""
	default:
		return "Transfer-Encoding: chunked\r\n"
	}
}

func (d dialect) responseHead() string {
	status := cmp.Or(d.status, http.StatusOK)
	return fmt.Sprintf("HTTP/1.1 %d %s\r\n%sConnection: close\r\n\r\n", status, http.StatusText(status), d.framingHeader())
}

// A responseBody awaits the head of a response on its first use. Any status but the backend's is an error.
type responseBody struct {
	await  func() (*http.Response, error)
	status int // 0 for 200
	body   io.Reader
}

// newResponseBody returns the body of the response on a connection of HTTP/1.1.
func newResponseBody(conn io.Reader, status int) *responseBody {
	await := func() (*http.Response, error) { return http.ReadResponse(bufio.NewReader(conn), nil) }
	return &responseBody{await: await, status: status}
}

func (r *responseBody) open() error {
	response, err := r.await() //nolint:bodyclose // the link closes the connection
	if err != nil {
		return fmt.Errorf("response: %s", err.Error()) // an EOF here is no orderly end
	}
	if response.StatusCode != cmp.Or(r.status, http.StatusOK) {
		return fmt.Errorf("response: %s", response.Status)
	}
	r.body = response.Body
	return nil
}

func (r *responseBody) Read(p []byte) (int, error) {
	if r.body == nil {
		if err := r.open(); err != nil {
			return 0, err
		}
	}
	return r.body.Read(p)
}

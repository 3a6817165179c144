package h2server

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	xhttp2 "golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/cost"
)

// A sentRequest is a request as an HTTP/2 client encodes it.
type sentRequest struct {
	fields, trailers []string // names and values in turn
	data             []string // the payloads of its DATA frames
}

func (s sentRequest) values(name string) (values []string) {
	for pair := range slices.Chunk(s.fields, 2) {
		if pair[0] == name {
			values = append(values, pair[1])
		}
	}
	return values
}

func (s sentRequest) has(name string, match func(value string) bool) bool {
	return slices.ContainsFunc(s.values(name), match)
}

func (s sentRequest) writeTo(r *rig) {
	r.ask(1, s.data == nil && s.trailers == nil, s.fields...)
	for i, data := range s.data {
		_ = r.framer.WriteData(1, i == len(s.data)-1 && s.trailers == nil, []byte(data))
	}
	if s.trailers != nil {
		r.ask(1, true, s.trailers...)
	}
}

// A seenRequest is a request as a handler of net/http sees it.
type seenRequest struct {
	Method, Target, Host, Body string
	Header                     http.Header
}

// see reads the request whole. It returns nil if that fails.
func see(r *http.Request) *seenRequest {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil
	}
	header := maps.Clone(r.Header)
	for _, name := range []string{"Connection", "Content-Length", "Expect", "Host", "Trailer"} { // which servers consume
		delete(header, name)
	}
	for _, values := range header {
		for i := range values {
			values[i] = strings.Trim(values[i], " \t") // which x/net leaves to the handler
		}
	}
	cookies := slices.Collect(strings.SplitSeq(header.Get("Cookie"), ";"))
	for i := range cookies {
		cookies[i] = strings.TrimSpace(cookies[i])
	}
	header["Cookie"] = slices.DeleteFunc(cookies, func(c string) bool { return c == "" })
	return &seenRequest{r.Method, r.RequestURI, r.Host, string(body), header}
}

// FuzzRequestsLikeXNet sends a request to this package and to the server of x/net. Both must refuse it, or net/http must
// read from our HTTP/1.1 exactly the request that x/net gives its handler. The exceptions are in differencesFromXNet.
func FuzzRequestsLikeXNet(f *testing.F) {
	cost.Seed(f, 500)
	f.Fuzz(func(t *testing.T, data []byte) {
		sent := generateRequest(cost.NewRecipe(data))
		ours, refusal := throughUs(t, sent)
		theirs := throughXNet(t, sent)
		if reflect.DeepEqual(ours, theirs) && !strings.HasPrefix(refusal, "net/http") {
			return
		}
		for _, d := range differencesFromXNet {
			if d.weAccept == (ours != nil) && (ours == nil || theirs == nil) && d.applies(sent, refusal) {
				return
			}
		}
		t.Errorf("%q\n  ours: %+v (%s)\nx/net: %+v", sent, ours, refusal, theirs)
	})
}

func generateRequest(r *cost.Recipe) (s sentRequest) {
	odd := func(usual string, words ...string) string {
		switch r.Intn(16) {
		case 13, 14:
			return r.Pick(words...)
		case 15:
			return string(r.Text(40, append(words, " ", "\t", "\r\n", "\x00", "\x7f", "é", ",", ":")...))
		}
		return usual
	}
	s.fields = []string{
		":method", odd(r.Pick("GET", "POST"), "HEAD", "OPTIONS", "CONNECT", "get", "PURGE", ""),
		":scheme", odd("https", "http", "ftp", ""),
		":authority", odd("host", "HOST:443", "user@host", "[::1]", "a/b", ""),
		":path", odd("/a?b", "/", "*", "//a", "/a/../b", "/%2F", "/%", "/a#b", "http://other/", ""),
	}
	if r.Intn(8) == 7 {
		i := 2 * r.Intn(4)
		s.fields = slices.Delete(s.fields, i, i+2)
	}
	field := func() []string {
		name := odd(r.Pick("x-a", "cookie", "accept"), "host", "te", "content-length", "transfer-encoding", "connection", "upgrade",
			"keep-alive", "proxy-connection", "expect", "trailer", ":path", ":protocol", "X-A", "x_a")
		return []string{name, odd(r.Pick("a=b", "host", "3", "trailers"), "", "0", "03", "+3", "chunked", "100-continue", "close")}
	}
	for range r.Intn(4) {
		s.fields = append(s.fields, field()...)
	}
	for range r.Intn(3) {
		s.data = append(s.data, r.Pick("abc", "", "0\r\n\r\nGET /smuggled HTTP/1.1\r\n\r\n"))
	}
	if r.Intn(4) == 3 {
		s.trailers = field()
	}
	return s
}

// throughUs returns what net/http reads from the HTTP/1.1 that a handler gets, or why this package or http1 refuses it.
func throughUs(t *testing.T, sent sentRequest) (*seenRequest, string) {
	r := newRig(t, nil)
	var got recorder
	r.options().Open = func(*Stream) session.Handler { return &got }
	sent.writeTo(r)
	if r.say(); r.answer(1).reset || len(r.away) > 0 {
		return nil, fmt.Sprint("reset: ", r.broken)
	}
	var request http1.Request
	at, err := request.Parse(got.text, http1.Limits{})
	for body := http1.BodyOf(&request); err == nil && !body.Done(); {
		var n int
		if _, n, err = body.Next(got.text[at:]); n == 0 && err == nil {
			t.Fatalf("the request %q has no end", got.text)
		}
		at += n
	}
	if err != nil {
		return nil, "http1: " + err.Error()
	}
	in := bufio.NewReader(bytes.NewReader(got.text))
	parsed, err := http.ReadRequest(in)
	if err != nil {
		return nil, "net/http: " + err.Error()
	}
	seen := see(parsed)
	if at != len(got.text) || seen != nil && in.Buffered() > 0 {
		t.Fatalf("%q is more than one request", got.text)
	}
	return seen, ""
}

type recorder struct {
	sinkHandler
	text []byte
}

func (r *recorder) Data(p []byte) { r.text = append(r.text, p...) }

// throughXNet returns what a handler of x/net's server sees, or nil if the request is refused.
func throughXNet(t *testing.T, sent sentRequest) *seenRequest {
	client, server := net.Pipe()
	defer client.Close()
	seen := make(chan *seenRequest, 1)
	//lint:ignore SA1019 it is the reference, and net/http cannot serve a single connection
	go new(xhttp2.Server).ServeConn(server, &xhttp2.ServeConnOpts{
		BaseConfig: &http.Server{ErrorLog: log.New(io.Discard, "", 0)},
		Handler:    http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { seen <- see(r) }),
	})
	r := newRig(t, nil)
	sent.writeTo(r)
	_ = r.framer.WritePing(false, [8]byte{}) // whose response shows that the server has read all frames
	go client.Write(r.out.Bytes())
	client.SetDeadline(time.Now().Add(time.Minute))
	in := xhttp2.NewFramer(io.Discard, client)
	in.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	for responded, ponged := false, false; !responded || !ponged; {
		frame, err := in.ReadFrame()
		if err != nil {
			t.Fatalf("%q: x/net: %v", sent, err)
		}
		switch frame := frame.(type) {
		case *xhttp2.PingFrame:
			ponged = true
		case *xhttp2.MetaHeadersFrame:
			responded = frame.PseudoValue("status") != "100"
		case *xhttp2.RSTStreamFrame, *xhttp2.GoAwayFrame:
			return nil
		}
	}
	select {
	case request := <-seen:
		return request
	default:
		return nil
	}
}

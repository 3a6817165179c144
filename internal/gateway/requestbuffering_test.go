package gateway

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/gateway/registry"
	"github.com/kzfast/kzfast/internal/service/httpproxy"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func buffering(size, more string) string {
	return "<properties><kz:request.buffer>" + size + "</kz:request.buffer>" + more + "</properties>"
}

// wantBuffered waits until the member holds between least and most bytes of request bodies.
func wantBuffered(t *testing.T, g *Gateway, least, most int64) {
	t.Helper()
	usage := registry.Lookup[httpproxy.BufferUsage](g.scope, nil)
	eventually(t, fmt.Sprintf("%d to %d bytes are buffered", least, most), func() bool { return usage.Load() >= least && usage.Load() <= most })
}

// describeBody responds with the Content-Length that it got, a checksum of the body, and its trailer and Expect, if any.
func describeBody(w http.ResponseWriter, r *http.Request) {
	if content, err := io.ReadAll(r.Body); err == nil {
		io.WriteString(w, description(r.ContentLength, content)+r.Trailer.Get("Sum")+r.Header.Get("Expect"))
	}
}

func description(length int64, content []byte) string {
	return fmt.Sprintf("length %d, %d bytes, sum %x", length, len(content), crc32.ChecksumIEEE(content))
}

func randomBytes(n int) []byte {
	p := make([]byte, n)
	rand.NewChaCha8([32]byte{}).Read(p)
	return p
}

// A slowUpload is a request whose body the test writes piece by piece.
type slowUpload struct {
	*io.PipeWriter
	response chan string // the status and the body
}

// upload begins a POST with that Content-Length, or -1 for none, and sends the first part of its body.
func (s *tlsSite) upload(length int64, first []byte) slowUpload {
	in, out := io.Pipe()
	s.t.Cleanup(func() { out.CloseWithError(io.ErrClosedPipe) })
	r, u := testkit.Must(http.NewRequest("POST", s.url+"/", in)), slowUpload{out, make(chan string, 1)}
	r.ContentLength = length
	go func() {
		status, text := s.do(r)
		u.response <- fmt.Sprint(status, " ", text)
	}()
	u.Write(first)
	return u
}

// finish sends the rest of the body, and returns the response.
func (u slowUpload) finish(rest []byte) string {
	u.Write(rest)
	u.Close()
	return <-u.response
}

// block is large enough to pass the buffers of net/http's client.
const block = 100_000

func TestSlowUploadsHoldNoBackend(t *testing.T) {
	overBothVersions(t, func(t *testing.T, s *tlsSite) {
		g := start(t, s.security+httpProxyAt("app", s.url+"/", backendURL(t, describeBody), buffering("4M", "<kz:connect.maximum>2</kz:connect.maximum>")))
		content := randomBytes(3 << 20) // more than the windows of HTTP/2
		sized, chunked := s.upload(int64(len(content)), content[:2<<20]), s.upload(-1, content[:2<<20])
		wantBuffered(t, g, 4<<20-block, 4<<20+block)
		if status, text := s.get("/"); status != 200 {
			t.Errorf("a GET beside two uploads: %d %s", status, text)
		}
		for _, u := range []slowUpload{sized, chunked} {
			if got, want := u.finish(content[2<<20:]), "200 "+description(int64(len(content)), content); got != want {
				t.Errorf(integrity.Marker+"got %q, want %q", got, want)
			}
		}
		wantBuffered(t, g, 0, 0)
	})
}

func TestBodyOverABufferLimitIsStreamed(t *testing.T) {
	overBothVersions(t, func(t *testing.T, s *tlsSite) {
		arrived, log := make(chan struct{}, 8), new(testkit.Log)
		backend := backendURL(t, func(w http.ResponseWriter, r *http.Request) {
			arrived <- struct{}{}
			describeBody(w, r)
		})
		g := startWith(t, log, s.security+"<kz:gateway><kz:request.buffer.total>700k</kz:request.buffer.total></kz:gateway>"+httpProxyAt("app", s.url+"/", backend, buffering("600k", "")))
		content := randomBytes(10 * block)
		wantStreamed := func(name string, length int64, content []byte, first int) {
			u := s.upload(length, content[:first])
			eventually(t, name+": the backend has the request before its end", func() bool { return len(arrived) > 0 })
			<-arrived
			if got, want := u.finish(content[first:]), "200 "+description(length, content); got != want {
				t.Errorf(integrity.Marker+"%s: got %q, want %q", name, got, want)
			}
		}
		wantStreamed("announced as too large", 10*block, content, block)
		wantStreamed("turns out too large", -1, content, 7*block)
		held := s.upload(-1, content[:5*block])
		wantBuffered(t, g, 5*block, 6*block) // a part that came while the budget is used up would have it streamed
		wantStreamed("no room at its start", 4*block, content[:4*block], block)
		wantStreamed("the budget runs out", -1, content[:5*block], 4*block)
		if got, want := held.finish(nil), "200 "+description(5*block, content[:5*block]); got != want {
			t.Errorf(integrity.Marker+"the body that fits: got %q, want %q", got, want)
		}
		wantBuffered(t, g, 0, 0)
		eventually(t, "the log names the option", func() bool { return strings.Contains(log.String(), "raise kz:request.buffer.total") })
	})
}

func TestBufferingWithExpectAndTrailers(t *testing.T) {
	overBothVersions(t, func(t *testing.T, s *tlsSite) {
		start(t, s.security+httpProxyAt("app", s.url+"/", backendURL(t, describeBody), buffering("1M", "")))
		content := []byte("hello")
		r := testkit.Must(http.NewRequest("PUT", s.url+"/", bytes.NewReader(content)))
		r.Header.Set("Expect", "100-continue") // the client waits for it longer than for the response
		if _, got := s.do(r); got != description(5, content) {
			t.Errorf("with Expect: %q", got)
		}
		r = testkit.Must(http.NewRequest("PUT", s.url+"/", io.MultiReader(bytes.NewReader(content))))
		r.Trailer = http.Header{"Sum": {"!"}}
		if _, got := s.do(r); got != description(-1, content)+"!" {
			t.Errorf("with a trailer: %q", got)
		}
	})
}

func TestBufferedRequestsInAPipeline(t *testing.T) {
	t.Parallel()
	at := localAddr(t)
	start(t, httpProxyAt("app", "http://"+at+"/", backendURL(t, describeBody), buffering("1M", ""))+
		httpProxyAt("unknown", "http://"+at+"/dead/", "http://"+localAddr(t)+"/", buffering("1M", "")))
	conn, in := dialRaw(t, at)
	post := func(path, chunks string) string {
		return "POST " + path + " HTTP/1.1\r\nHost: " + at + "\r\nTransfer-Encoding: chunked\r\n\r\n" + chunks + "0\r\n\r\n"
	}
	io.WriteString(conn, post("/", "1\r\na\r\n")+post("/dead/", "1\r\nb\r\n")+post("/dead/", "")+post("/", ""))
	for _, want := range []string{description(1, []byte("a")), "502", "502", description(0, nil)} {
		r, err := http.ReadResponse(in, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := r.Status + body(t, r); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestBufferIsFreedOnEveryPath(t *testing.T) {
	content := randomBytes(8 << 20) // more than the socket of a backend takes unread
	refuse := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(413) }
	for name, c := range map[string]struct {
		backend http.HandlerFunc // nil for one that is down
		options string
		end     func(t *testing.T, g *reloading, s *tlsSite, u slowUpload) string
		want    string // the beginning of the response
	}{
		"client leaves": {describeBody, "", func(_ *testing.T, _ *reloading, _ *tlsSite, u slowUpload) string {
			u.CloseWithError(io.ErrUnexpectedEOF)
			return <-u.response
		}, "0 "},
		"client stalls": {describeBody, "", func(t *testing.T, g *reloading, _ *tlsSite, u slowUpload) string {
			pass(t, g.Gateway, time.Minute)
			wantBuffered(t, g.Gateway, 0, 0)
			return u.finish(nil)
		}, "0 "},
		"service removed": {describeBody, "", func(t *testing.T, g *reloading, s *tlsSite, u slowUpload) string {
			g.reload(s.security + httpProxyAt("other", s.url+"/other/", "http://"+localAddr(t)+"/", ""))
			wantBuffered(t, g.Gateway, 0, 0)
			return u.finish(nil)
		}, ""},
		"body too large":  {describeBody, "<accept-options><kz:request.body.max>300k</kz:request.body.max></accept-options>", sending(content[:3*block]), ""},
		"backend is down": {nil, "", sending(nil), "502 "},
		"early response":  {refuse, "", sending(content), ""},
	} {
		t.Run(name, func(t *testing.T) {
			overBothVersions(t, func(t *testing.T, s *tlsSite) {
				backend := "http://" + localAddr(t) + "/"
				if c.backend != nil {
					backend = backendURL(t, c.backend)
				}
				g := startReloading(t, s.security+httpProxyAt("app", s.url+"/", backend, buffering("10M", "")+c.options))
				u := s.upload(-1, content[:2*block])
				wantBuffered(t, g.Gateway, block, 3*block)
				if got := c.end(t, g, s, u); !strings.HasPrefix(got, c.want) || strings.HasPrefix(got, "200") {
					t.Errorf("got %q, want a failure that begins with %q", got, c.want)
				}
				wantBuffered(t, g.Gateway, 0, 0)
			})
		})
	}
}

func sending(rest []byte) func(*testing.T, *reloading, *tlsSite, slowUpload) string {
	return func(_ *testing.T, _ *reloading, _ *tlsSite, u slowUpload) string { return u.finish(rest) }
}

func TestBufferedRequestFollowsAReload(t *testing.T) {
	overBothVersions(t, func(t *testing.T, s *tlsSite) {
		g := startReloading(t, s.security+httpProxyAt("app", s.url+"/", "http://"+localAddr(t)+"/", buffering("1M", "")))
		content := randomBytes(3 * block)
		u := s.upload(-1, content[:2*block])
		wantBuffered(t, g.Gateway, block, 3*block)
		g.reload(s.security + httpProxyAt("app", s.url+"/", backendURL(t, describeBody), ""))
		wantBuffered(t, g.Gateway, block, 3*block)
		if got, want := u.finish(content[2*block:]), "200 "+description(3*block, content); got != want {
			t.Errorf(integrity.Marker+"got %q, want %q", got, want)
		}
		wantBuffered(t, g.Gateway, 0, 0)
	})
}

func TestCallsToAGRPCBackendAreNotBuffered(t *testing.T) {
	t.Parallel()
	at := localAddr(t)
	start(t, httpProxyAt("grpc", "http://"+at+"/", "grpc://"+localAddr(t)+"/", buffering("1M", "")))
	if r := ask(t, at, "POST", "/", at, "Content-Length: 10"); r.StatusCode != 502 { // the backend is dialed without the body
		t.Errorf("got %s, want 502", r.Status)
	}
}

// The request is parsed a second time when the authentication server has responded.
func TestBufferingAndRequestIDBehindForwardAuthentication(t *testing.T) {
	overBothVersions(t, func(t *testing.T, s *tlsSite) {
		asked := make(chan string, 1)
		server := backendURL(t, func(_ http.ResponseWriter, r *http.Request) {
			if r.Header.Get("X-Forwarded-Uri") != "" {
				asked <- requestIDsOf(r)
			}
		})
		backend := backendURL(t, func(w http.ResponseWriter, r *http.Request) {
			describeBody(w, r)
			echoRequestID(w, r)
		})
		start(t, s.security+withRequestIDs+httpProxyAt("app", s.url+"/", backend, buffering("1M", "")+forwardAuthAt(server)))
		content := randomBytes(3 * block)
		got := s.upload(-1, content[:block]).finish(content[block:])
		if len(asked) == 0 {
			t.Fatalf("got %q, and the server was not asked", got)
		}
		if id := <-asked; !generatedID.MatchString(id) || got != "200 "+description(3*block, content)+id {
			t.Errorf("got %q, and the server the ID %q", got, id)
		}
	})
}

package httpproxy

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// A server that logs in connections, as IIS does with NTLM and Negotiate, serves everybody on such a
// connection as the user who has logged in (RFC 4559 §6): it belongs to that user's client alone.
func TestLoginOfAConnectionIsItsClientsAlone(t *testing.T) {
	type connKey struct{}
	srv := freeport.NewUnstartedServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user := r.Context().Value(connKey{}).(*string)
		if _, name, ok := strings.Cut(r.Header.Get("Authorization"), " "); ok {
			*user = name
		}
		fmt.Fprintf(w, "hello %s", *user)
	}))
	srv.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, connKey{}, new(string))
	}
	srv.Start()
	defer srv.Close()
	for _, scheme := range []string{"NTLM", "negotiate", "Kerberos"} {
		t.Run(scheme, func(t *testing.T) {
			h, addr := serve(t, srv.URL+"/", Options{})
			ask := func(c net.Conn, r *bufio.Reader, lines string) string {
				io.WriteString(c, "GET /a/ HTTP/1.1\r\nHost: g\r\n"+lines+"\r\n")
				resp, err := http.ReadResponse(r, nil)
				check(t, err)
				return bodyOf(t, resp)
			}
			stranger, strangers := dial(t, addr)
			ask(stranger, strangers, "")
			ann, anns := dial(t, addr)
			for i, step := range []struct{ who, lines, want string }{
				{"ann", "Authorization: " + scheme + " ann\r\n", "hello ann"},
				{"stranger", "", "hello "},
				{"ann", "", "hello ann"},
				{"stranger", "", "hello "},
			} {
				c, r := ann, anns
				if step.who == "stranger" {
					c, r = stranger, strangers
				}
				if got := ask(c, r, step.lines); got != step.want {
					t.Errorf("step %d, %s: got %q, want %q", i, step.who, got, step.want)
				}
			}
			ann.Close()
			wait(t, func() bool { return h.Pool().Backends()[0].Summary().Connections == 1 })
			for range 3 {
				c, r := dial(t, addr)
				if got := ask(c, r, ""); got != "hello " {
					t.Errorf("behind ann: got %q", got)
				}
			}
		})
	}
}

// Others log in with each request: their connections are everybody's.
func TestLoginOfARequest(t *testing.T) {
	h, addr := serve(t, startBackend(t, func(http.ResponseWriter, *http.Request) {}), Options{})
	for range 5 {
		get(t, addr, "/a/", "Authorization: Basic am9l")
	}
	if n := h.Pool().Backends()[0].Summary().Connections; n != 1 {
		t.Errorf("%d connections", n)
	}
}

// A client whose logged-in connection the server has ended gets another.
func TestLoginOfAConnectionThatHasEnded(t *testing.T) {
	back := rawBackend(t, func(c net.Conn, r *bufio.Reader) {
		readHead(r)
		io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 1\r\nConnection: close\r\n\r\nx")
	})
	_, addr := serve(t, back, Options{})
	c, r := dial(t, addr)
	c.SetDeadline(time.Now().Add(5 * time.Second))
	for _, lines := range []string{"Authorization: NTLM ann\r\n", "", "Authorization: NTLM ann\r\n", "Authorization: NTLM ann\r\n"} {
		io.WriteString(c, "GET /a/ HTTP/1.1\r\nHost: g\r\n"+lines+"\r\n")
		resp, err := http.ReadResponse(r, nil)
		check(t, err)
		if got := bodyOf(t, resp); got != "x" {
			t.Errorf("got %q", got)
		}
	}
}

// A resumable stream goes on after the connection of its client has ended.
func TestLoginThatOutlastsItsClientEndsWithItsResponse(t *testing.T) {
	release := make(chan struct{})
	h, addr := serve(t, startBackend(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		_ = http.NewResponseController(w).Flush()
		<-release
	}), Options{})
	stats := new(resume.Stats)
	h.on(func() { h.route.Resumption = &resume.Options{Grace: time.Minute, Window: 64 << 10, Stats: stats} })
	c, r := dial(t, addr)
	io.WriteString(c, "GET /a/ HTTP/1.1\r\nHost: g\r\nKz-Session: stream\r\nAuthorization: NTLM ann\r\n\r\n")
	readHead(r)
	c.(*net.TCPConn).SetLinger(0)
	c.Close()
	wait(t, func() bool { return stats.Absent.Load() == 1 })
	close(release)
	wait(t, func() bool { return h.Pool().Backends()[0].Summary().Connections == 0 })
}

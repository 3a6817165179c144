package httpproxy

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestMaxAgeRetiresAConnectionBetweenRequests(t *testing.T) {
	t.Parallel()
	peer := func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.RemoteAddr) }
	for name, c := range map[string]struct {
		age      time.Duration
		header   string
		isReused bool
	}{
		"young":                {time.Hour, "", true},
		"old":                  {time.Nanosecond, "", false},
		"old, with NTLM login": {time.Nanosecond, "Authorization: NTLM ann\r\n", true},
	} {
		_, addr := serve(t, startBackend(t, peer), Options{MaxAge: c.age, KeepAliveTimeout: time.Hour})
		client, responses := dial(t, addr)
		ask := func(header string) string {
			io.WriteString(client, "GET /a/ HTTP/1.1\r\nHost: g\r\n"+header+"\r\n")
			resp, err := http.ReadResponse(responses, nil)
			check(t, err)
			return bodyOf(t, resp)
		}
		if first, second := ask(c.header), ask(""); first == second != c.isReused || !strings.HasPrefix(second, "127.") {
			t.Errorf("%s: the backend saw %q, then %q", name, first, second)
		}
	}
}

func TestMaxAgeRetiresAGRPCConnectionBetweenCalls(t *testing.T) {
	t.Parallel()
	back, conns := startHTTP2Backend(t, echoCall)
	r := serveGRPC(t, Options{MaxAge: time.Nanosecond}, back)
	for range 3 {
		r.wantReply("hello", "hello")
	}
	if n := conns.Load(); n != 3 {
		t.Errorf("%d backend connections, want 3", n)
	}
}

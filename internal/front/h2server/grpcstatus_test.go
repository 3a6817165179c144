package h2server

import (
	"strings"
	"testing"
)

const grpcHead = "HTTP/1.1 200 OK\r\ncontent-type: application/grpc\r\nTransfer-Encoding: chunked\r\n\r\n"

// callGRPC makes a call whose handler writes response and then ends the stream.
func callGRPC(t *testing.T, enabled bool, contentType, response string, end func(*served)) (*rig, *answer) {
	r := newRig(t, func(h *served) {
		h.Write([]byte(response))
		end(h)
	})
	r.conn.Handler.(*Conn).options.GRPC = enabled
	r.ask(1, true, ":method", "POST", ":scheme", "https", ":path", "/a.B/C", ":authority", "host", "content-type", contentType)
	r.say()
	return r, r.answer(1)
}

func errorPage(status, more string) string {
	return "HTTP/1.1 " + status + " Error\r\nContent-Type: text/html\r\nContent-Length: 4\r\n" + more + "\r\npage"
}

func TestHTTPErrorsBecomeGRPCStatuses(t *testing.T) {
	for status, code := range map[string]string{
		"302": "16", "308": "2", "400": "13", "401": "16", "403": "7", "404": "12", "413": "8", "429": "14", "431": "8", "502": "14", "503": "14", "504": "14",
	} {
		r, a := callGRPC(t, true, "application/grpc+proto", errorPage(status, "Retry-After: 2\r\nX-Request-Id: a\r\nConnection: close\r\n"), (*served).Close)
		r.want(1, "200", "")
		if len(a.heads) != 1 || a.header("grpc-status") != code || !strings.Contains(a.header("grpc-message"), status) || a.header("content-type") != "application/grpc" {
			t.Errorf("%s: got %v, want one block with grpc-status %s", status, a.heads, code)
		}
		if a.header("grpc-retry-pushback-ms") != "2000" || a.header("x-request-id") != "a" || a.header("content-length")+a.header("connection") != "" {
			t.Errorf("%s: got the fields %v", status, a.heads)
		}
		if r.opened[0].closed != 1 {
			t.Errorf("%s: the handler was closed %d times", status, r.opened[0].closed)
		}
	}
}

func TestOtherErrorsAreNotTranslated(t *testing.T) {
	for name, tt := range map[string]struct {
		enabled           bool
		contentType, more string
	}{
		"a port without gRPC":      {false, "application/grpc", ""},
		"gRPC-Web":                 {true, "application/grpc-web+proto", ""},
		"another request":          {true, "application/json", ""},
		"the backend's own status": {true, "application/grpc", "grpc-status: 3\r\n"},
	} {
		t.Run(name, func(t *testing.T) {
			r, _ := callGRPC(t, tt.enabled, tt.contentType, errorPage("503", tt.more), (*served).Close)
			r.want(1, "503", "page")
		})
	}
}

func TestInterruptedCallIsUnavailable(t *testing.T) {
	for name, tt := range map[string]struct {
		response, body, code string
		end                  func(*served)
	}{
		"closed before the head":  {"", "", "14", (*served).Close},
		"aborted before the head": {"", "", "14", (*served).Abort},
		"closed in the body":      {grpcHead + "3\r\none\r\n", "one", "14", (*served).Close},
		"aborted in the body":     {grpcHead + "3\r\none\r\n", "one", "14", (*served).Abort},
		"complete":                {grpcHead + "3\r\none\r\n0\r\ngrpc-status: 0\r\n\r\n", "one", "0", (*served).Abort},
	} {
		t.Run(name, func(t *testing.T) {
			r, a := callGRPC(t, true, "application/grpc", tt.response, tt.end)
			r.want(1, "200", tt.body)
			if a.header("grpc-status") != tt.code || r.opened[0].closed != 1 {
				t.Errorf("got %v, and the handler was closed %d times; want grpc-status %s", a.heads, r.opened[0].closed, tt.code)
			}
		})
	}
}

func TestInterruptedCallDeliversQueuedMessages(t *testing.T) {
	body := repeat(0x20000)
	r, a := callGRPC(t, true, "application/grpc", grpcHead+"20000\r\n"+body+"\r\n", (*served).Abort)
	if a.ended || a.reset {
		t.Fatalf("the call has ended after %d bytes", len(a.body))
	}
	_ = r.framer.WriteWindowUpdate(0, 1<<20)
	_ = r.framer.WriteWindowUpdate(1, 1<<20)
	r.say()
	if r.want(1, "200", body); a.header("grpc-status") != "14" {
		t.Errorf("got %v, want grpc-status 14", a.heads)
	}
}

func TestMessageNamesAMissingPort(t *testing.T) {
	for _, tt := range []struct {
		authority, status string
		want              bool
	}{{"host", "404", true}, {"[::1]", "404", true}, {"host:8443", "404", false}, {"[::1]:8443", "404", false}, {"host", "503", false}} {
		r := newRig(t, func(h *served) { h.Write([]byte(errorPage(tt.status, ""))) })
		r.options().GRPC = true
		r.ask(1, true, ":method", "POST", ":scheme", "https", ":path", "/a.B/C", ":authority", tt.authority, "content-type", "application/grpc")
		r.say()
		if got := r.answer(1).header("grpc-message"); strings.Contains(got, ":authority has no port") != tt.want {
			t.Errorf("%s for %s: got %q", tt.status, tt.authority, got)
		}
	}
}

package accept

import (
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/service/echo"
	"github.com/kzfast/kzfast/internal/session"
)

// An accept on a wildcard address takes any host, and localhost its addresses, unless the host has
// an accept of its own.
func TestAnyHost(t *testing.T) {
	r := newRoutes()
	for _, accept := range []string{"ws://gw.example.com:8000/a", "ws://127.0.0.1:8000/own", "ws://localhost:8000/a", "ws://0.0.0.0:8000/a", "ws://0.0.0.0:8000/b", "ws://localhost/c"} {
		u, err := conf.ParseURI(accept)
		if err != nil {
			t.Fatal(err)
		}
		r.add(u, binding{u.Path, resolve.KindWebSocket, &front.Route{Route: session.Route{Accept: accept}}}, false)
	}
	for _, c := range []struct{ host, path, want string }{
		{"gw.example.com:8000", "/a", "ws://gw.example.com:8000/a"},
		{"gw.example.com:8000", "/b", "ws://0.0.0.0:8000/b"},
		{"other.example.com:8000", "/a", "ws://0.0.0.0:8000/a"},
		{"mapped.example.com:32000", "/a", "ws://0.0.0.0:8000/a"},
		{"mapped.example.com", "/a", "ws://0.0.0.0:8000/a"},
		{"10.0.0.7:8000", "/b", "ws://0.0.0.0:8000/b"},
		{"0.0.0.0:8000", "/b", "ws://0.0.0.0:8000/b"},
		{"localhost:8000", "/a", "ws://localhost:8000/a"},
		{"127.0.0.1:8000", "/a", "ws://localhost:8000/a"},
		{"[::1]:8000", "/a", "ws://localhost:8000/a"},
		{"127.0.0.1:8000", "/own", "ws://127.0.0.1:8000/own"},
		{"localhost:8000", "/own", ""},
		{"127.0.0.2:8000", "/c", ""},
		{"127.0.0.1", "/c", "ws://localhost/c"},
		{"[::1]:80", "/c", "ws://localhost/c"},
	} {
		got := ""
		if route, _ := r.Route([]byte(c.host), []byte(c.path), resolve.KindWebSocket); route != nil {
			got = route.Accept
		}
		if got != c.want {
			t.Errorf("%s%s goes to %q, want %q", c.host, c.path, got, c.want)
		}
	}
}

// TestOneHostHoweverItIsWritten: a final dot, capitals and the long form of an IPv6 address change nothing.
func TestOneHostHoweverItIsWritten(t *testing.T) {
	r := newRoutes()
	for _, accept := range []string{"http://gw.example.com:8000/", "http://[2001:DB8:0:0::1]:8000/"} {
		u, err := conf.ParseURI(accept)
		if err != nil {
			t.Fatal(err)
		}
		r.add(u, binding{u.Path, resolve.KindHTTP, &front.Route{Route: session.Route{Accept: accept}}}, false)
	}
	for _, host := range []string{"gw.example.com:8000", "GW.Example.com.:8000", "[2001:db8::1]:8000", "[2001:0DB8:0:0:0:0:0:1]:8000"} {
		var q http1.Request
		if _, err := q.Parse([]byte("GET / HTTP/1.1\r\nHost: "+host+"\r\n\r\n"), http1.Limits{}); err != nil {
			t.Fatal(err)
		}
		if route, _ := r.Route(q.Authority, q.Path, resolve.KindHTTP); route == nil {
			t.Errorf("%s is not found", host)
		}
	}
}

// TestClientWithoutHost gets the first accept of the socket that fits the path (HTTP/1.0).
func TestClientWithoutHost(t *testing.T) {
	r, _ := bound("ws/live", "http/a/", "http/b/")
	r.add(conf.URI{Host: "other", Port: 80}, binding{"/", resolve.KindHTTP, &front.Route{Route: session.Route{Accept: "other"}}}, false)
	for path, want := range map[string]string{"/a/x": "http/a/", "/b/": "http/b/", "/c": "other"} {
		if route, _ := r.Route(nil, []byte(path), resolve.KindHTTP); route == nil || route.Accept != want {
			t.Errorf("%s goes to %v, want %s", path, route, want)
		}
	}
}

// TestUpgradesFindTheirWay holds docs/dev/decisions.md, "An upgrade may belong to an HTTP service".
func TestUpgradesFindTheirWay(t *testing.T) {
	ws, deep, http := &front.Route{Route: session.Route{Name: "ws"}}, &front.Route{Route: session.Route{Name: "deep"}}, &front.Route{Route: session.Route{Name: "http"}, Handler: echo.HTTPHandler{}}
	at := []byte("h:80")
	r := newRoutes()
	u := conf.URI{Host: "h", Port: 80}
	r.add(u, binding{"/", resolve.KindWebSocket, ws}, false)
	r.add(u, binding{"/app/", resolve.KindHTTP, http}, false)
	r.add(u, binding{"/app/live", resolve.KindWebSocket, deep}, false)
	for path, want := range map[string]*front.Route{
		"/": ws, "/x": ws, "/app": ws, "/app/": http, "/app/ws": http, "/app/live": deep, "/app/live/": deep, "/app/live/x": deep,
	} {
		if got, _ := r.Route(at, []byte(path), resolve.KindWebSocket); got != want {
			t.Errorf("%s goes to %v, want %s", path, got, want.Name)
		}
	}
	if got, rest := r.Route(at, []byte("/app/x"), resolve.KindHTTP); got != http || string(rest) != "x" {
		t.Errorf("plain HTTP goes to %v, %q", got, rest)
	}
}

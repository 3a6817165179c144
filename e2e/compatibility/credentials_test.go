//go:build linux

package compatibility

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/wsproto"
)

// The Go client's credentials follow each form of a balancer's redirect, to a member with another host and path.
// Only a redirect that does not show where it comes from costs a third handshake.
func TestReleasesBalancersGetCredentialsToMembers(t *testing.T) {
	t.Parallel()
	test := func(t *testing.T, program string) {
		m := startBalancers(t, program)
		recasing := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", m.Addr()
		}})
		t.Cleanup(recasing.Close)
		for _, c := range []struct {
			name, path, via string
			inBand          bool
			handshakes      int32
		}{
			{"http", "/http", m.Addr(), false, 2},
			{"ws", "/ws", m.Addr(), false, 2},
			{"relative", "/relative", m.Addr(), false, 2},
			{"with the query", "/keep?room=a%20b", m.Addr(), false, 2},
			{"http accept", "/site", m.Addr(), false, 2},
			{"in-band", "/http", m.Addr(), true, 2},
			{"behind a proxy that writes Location", "/http", recasing.Listener.Addr().String(), false, 3},
		} {
			var handshakes atomic.Int32
			o := client.Options{
				InBand: c.inBand, HandshakeTimeout: harness.Patience, AnswerTimeout: harness.Patience,
				LookupNetIP: func(context.Context, string) ([]netip.Addr, error) { return []netip.Addr{netip.IPv6Loopback()}, nil },
				DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
					handshakes.Add(1)
					return new(net.Dialer).DialContext(ctx, network, c.via)
				},
			}
			_, err := client.Dial(t.Context(), "ws://public.test"+c.path, o)
			if status, _ := errors.AsType[*client.StatusError](err); status == nil || status.Code != http.StatusUnauthorized {
				t.Errorf("%s without credentials: got %v, want the member's 401", c.name, err)
			}
			handshakes.Store(0)
			conn, err := client.Dial(t.Context(), "ws://joe:secret@public.test"+c.path, o)
			if err != nil {
				t.Errorf("%s: %v", c.name, err)
				continue
			}
			if !strings.HasPrefix(conn.URI(), "ws://member.example/member/") || handshakes.Load() != c.handshakes {
				t.Errorf("%s: reached %s with %d handshakes, want the member with %d", c.name, conn.URI(), handshakes.Load(), c.handshakes)
			}
			_ = conn.Close(wsproto.CodeNormal, "")
		}
	}
	t.Run("release", func(t *testing.T) { test(t, harness.Latest.Program(t)) })
	t.Run("tree", func(t *testing.T) { test(t, harness.Kzfast(t)) })
}

// startBalancers runs a balancer for each form of Location. Their members admit only joe.
func startBalancers(t *testing.T, program string) *harness.Member {
	t.Helper()
	r, e := harness.NewRig(t, 1), harness.Elements
	r.Members[0].Program = program
	writeFiles(t, r.Dir, map[string]string{"users.xml": `<jaas-config xmlns="http://xmlns.kaazing.com/jaas-config/centurion">
		<role><name>USER</name></role><user><name>joe</name><password>secret</password><role-name>USER</role-name></user></jaas-config>`})
	login := e("type", "file", "success", "required", "options", e("file", r.Dir+"/users.xml"))
	config := e("security", e("realm", e("name", "users", "authentication", e("http-challenge-scheme", "Basic", "login-modules", e("login-module", login)))))
	protected := e("realm-name", "users", "authorization-constraint", e("require-role", "USER"))
	bind := harness.Options("ws.bind", "{ip}:{port}", "http.bind", "{ip}:{port}")
	for name, option := range map[string][]string{
		"http": {"kz:balancer.location", "http"}, "ws": {"kz:balancer.location", "ws"},
		"relative": {"kz:balancer.location", "relative"}, "keep": {"kz:balancer.location.query", "keep"}, "site": nil,
	} {
		public := "ws://public.test/" + name
		if name == "site" {
			public = "http://public.test/site"
		}
		config += e("service", e("name", name, "accept", public, "type", "balancer")+harness.Props(append(option, "kz:balancer.mode", "redirect")...)+bind,
			"service", e("name", "member-"+name, "accept", "ws://member.example/member/"+name, "balance", public, "type", "echo")+protected+bind)
	}
	r.RunCluster(config)
	return r.Members[0]
}

// A gateway passes its login server's redirect on, and the identity provider gets no secret from 'kzfast client'.
func TestReleasesLoginRedirectGetsNoCredentials(t *testing.T) {
	t.Parallel()
	old, now := harness.Latest.Program(t), harness.Kzfast(t)
	for name, args := range map[string][]string{
		"headers":     {"/app", "-H", "Cookie: session=SECRET", "-H", "Authorization: Bearer SECRET"},
		"no query":    {"/bare", "-H", "X-Api-Key: SECRET", "--in-band=false"},
		"subprotocol": {"/app", "--subprotocol", "token.SECRET"},
		"query":       {"/app?token=SECRET"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if leaksToProvider(t, old, args) || leaksToProvider(t, now, args) {
				t.Error("the identity provider has got the secret")
			}
		})
	}
}

// leaksToProvider runs a client whose login has expired for at least one whole attempt. args begin with its path.
func leaksToProvider(t *testing.T, gateway string, args []string) bool {
	t.Helper()
	var hasLeaked atomic.Bool
	provider := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if strings.Contains(fmt.Sprint(r.URL, r.Header), "SECRET") {
			hasLeaked.Store(true)
		}
	}))
	defer provider.Close()
	var checks atomic.Int32
	login := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		checks.Add(1)
		location := provider.URL + "/login"
		if uri := r.Header.Get("X-Forwarded-Uri"); !strings.HasPrefix(uri, "/bare") {
			location += "?rd=" + url.QueryEscape(uri)
		}
		w.Header().Set("Location", location)
		w.WriteHeader(http.StatusFound)
	}))
	defer login.Close()
	r, auth := harness.NewRig(t, 1), harness.Options("kz:forward.auth", login.URL)
	r.Members[0].Program = gateway
	m := r.Run(0, harness.Svc("app", "echo", "ws", "/app", "", auth)+harness.Svc("bare", "echo", "ws", "/bare", "", auth))
	p := harness.Start(t, r.Dir, "client", nil, append([]string{harness.Kzfast(t), "client", "ws://" + m.Addr() + args[0], "--count", "1"}, args[1:]...)...)
	defer p.Kill()
	harness.Eventually(t, harness.Patience, func() bool { return checks.Load() > 2 }, "the client does not try again")
	return hasLeaked.Load()
}

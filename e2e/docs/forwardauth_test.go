//go:build linux

package docs

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

const forgedValue, forgedIP = "forged", "203.0.113.9"

// An authSetup is a configuration in docs/reference/forward-auth.md.
type authSetup struct {
	file     string
	server   string   // its address there
	app      string   // a protected URL
	portal   string   // a URL of the server that needs no login, if the server reads the first X-Forwarded-For
	identity []string // the headers that the real server sends, by its source code and documentation
}

var authSetups = map[string]authSetup{
	"oauth2-proxy": {
		file: "member.xml", server: "127.0.0.1:4180", app: "http://localhost:8000/",
		identity: prefixed("X-Auth-Request-", "User Email Groups Preferred-Username"),
	},
	"Authelia": {
		file: "authelia.xml", server: "127.0.0.1:9091", app: "https://app.example.com/", portal: "https://auth.example.com/api/firstfactor",
		identity: prefixed("Remote-", "User Groups Name Email"),
	},
	"Authentik": {
		file: "authentik.xml", server: "127.0.0.1:9000", app: "https://app.example.com/", portal: "https://app.example.com/outpost.goauthentik.io/callback",
		identity: prefixed("X-authentik-", "username groups entitlements email name uid jwt meta-jwks meta-outpost meta-provider meta-app meta-version"),
	},
}

func prefixed(prefix, names string) (list []string) {
	for name := range strings.FieldsSeq(names) {
		list = append(list, prefix+name)
	}
	return list
}

// In the manual's set-ups, a client can forge no identity header and no address. Each control removes the line that prevents it.
func TestForwardAuthSetups(t *testing.T) {
	t.Parallel()
	for name, s := range authSetups {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			gateway, unlisted := s.start(t, ""), s.start(t, "kz:forward.auth.headers")
			if status, _ := s.forge(t, gateway, s.app, ""); status != http.StatusUnauthorized {
				t.Errorf("without a login: got %d, want 401", status)
			}
			_, user := s.forge(t, gateway, s.app, "user")
			status, guest := s.forge(t, gateway, s.app, "guest")
			_, control := s.forge(t, unlisted, s.app, "guest")
			for _, name := range s.identity {
				if got := user.Values(name); !slices.Equal(got, []string{"joe"}) {
					t.Errorf("the backend gets %s: %q, want the server's value", name, got)
				}
				if control.Get(name) != forgedValue {
					t.Errorf("the control does not get a forged %s through", name)
				}
			}
			if status != http.StatusOK || strings.Contains(fmt.Sprint(user, guest), forgedValue) {
				t.Errorf("the backend gets %v for a user and %v for a guest, want nothing forged", user, guest)
			}
			if s.portal == "" {
				return
			}
			for _, url := range []string{s.app, s.portal} {
				if _, got := s.forge(t, gateway, url, ""); !slices.Equal(got.Values("X-Forwarded-For"), []string{"127.0.0.1"}) {
					t.Errorf("for %s the server gets X-Forwarded-For: %q, want only the client IP", url, got.Values("X-Forwarded-For"))
				}
			}
		})
	}
}

// ServeHTTP is the mock of the server. It names a user, admits a guest without any header as a rule for public paths does,
// and shows all others what they have sent.
func (s authSetup) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.Header.Get("Cookie") {
	case "session=user":
		for _, name := range s.identity {
			w.Header()[name] = []string{"joe"}
		}
	case "session=guest":
	default:
		w.WriteHeader(http.StatusUnauthorized)
		showHeaders(w, r)
	}
}

func showHeaders(w http.ResponseWriter, r *http.Request) { _ = json.NewEncoder(w).Encode(r.Header) }

// start runs the configuration with mocks and a certificate of its own, and returns its address. It omits the option without.
func (s authSetup) start(t *testing.T, without string) (addr string) {
	t.Helper()
	_, config, found := strings.Cut(string(harness.ReadFile(t, "../docs/reference/forward-auth.md")), "```xml title=\""+s.file+"\"\n")
	if !found {
		t.Fatalf("the page has no %s", s.file)
	}
	config, _, _ = strings.Cut(config, "```")
	if without != "" {
		config = regexp.MustCompile(`(?s)<`+without+`>.*?</`+without+`>`).ReplaceAllString(config, "")
	}
	server, backend := httptest.NewServer(s), httptest.NewServer(http.HandlerFunc(showHeaders))
	t.Cleanup(server.Close)
	t.Cleanup(backend.Close)
	store, _ := harness.MakeCertificate(t, "app.example.com", "auth.example.com")
	scheme, _, _ := strings.Cut(s.app, ":")
	addr = "127.0.0.1:" + harness.Itoa(harness.FreePort())
	config = strings.NewReplacer(s.server, server.Listener.Addr().String(), "127.0.0.1:3000", backend.Listener.Addr().String(),
		"<kz:acme/>", harness.Elements("keystore", harness.Elements("file", store))).Replace(config)
	config = strings.Replace(config, "<accept-options>", "<accept-options>"+harness.Elements(scheme+".bind", addr), 1)
	dir := harness.TestFolder(t)
	file := filepath.Join(dir, s.file)
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	harness.Start(t, dir, "gateway", nil, harness.Kzfast(t), "run", "--config", file).WaitFor(harness.Started, 0, harness.Patience)
	return addr
}

// forge requests url at a gateway with every header forged, and returns the headers that the backend or the server has got.
func (s authSetup) forge(t *testing.T, gateway, url, session string) (status int, got http.Header) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header = http.Header{"Cookie": {"session=" + session}, "X-Forwarded-For": {forgedIP, forgedIP}}
	for _, name := range s.identity {
		req.Header[name], req.Header[strings.ReplaceAll(name, "-", "_")] = []string{forgedValue}, []string{forgedValue}
	}
	transport := &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, gateway)
		},
	}
	res, err := transport.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if err := json.NewDecoder(res.Body).Decode(&got); err != nil {
		t.Fatalf("%s: status %d: %v", url, res.StatusCode, err)
	}
	return res.StatusCode, got
}

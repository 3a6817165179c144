//go:build linux

package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
)

const (
	needsRealm   = "<realm-name>staff</realm-name><authorization-constraint><require-role>*</require-role></authorization-constraint>"
	needsSSO     = "<accept-options><kz:forward.auth>http://{app}/login</kz:forward.auth></accept-options>"
	needsNetwork = "<accept-options><kz:client.allow>192.0.2.0/24</kz:client.allow></accept-options>"
	staffRealm   = `<security><keystore><file>gw.pem</file></keystore><truststore><file>gw.pem</file></truststore>
<realm><name>staff</name><authentication><http-challenge-scheme>Basic</http-challenge-scheme><login-modules>
<login-module><type>file</type><success>required</success><options><file>users.xml</file></options></login-module>
</login-modules></authentication></realm></security>`
)

// A guardedSite has one secret, as /admin/ of its backend and as files.
type guardedSite struct {
	*shell
	places *strings.Replacer
	via    *http.Transport // leads every host name to 127.0.0.1
}

func newGuardedSite(t *testing.T, env ...string) *guardedSite {
	s := &guardedSite{shell: newShell(t, env...)}
	app := freeport.NewServer(t, http.HandlerFunc(serveSecret))
	t.Cleanup(app.Close)
	s.places = strings.NewReplacer("{app}", app.Listener.Addr().String(), "{dir}", s.dir,
		"{port}", fmt.Sprint(freeport.New(t)), "{other}", fmt.Sprint(freeport.New(t)))
	s.via = &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			_, port, _ := net.SplitHostPort(addr)
			return new(net.Dialer).DialContext(ctx, network, "127.0.0.1:"+port)
		},
	}
	s.write("gw.pem", string(testkit.NewIdentity("127.0.0.1").PEM))
	s.write("users.xml", "<jaas-config><user><name>joe</name><password>pw</password></user></jaas-config>")
	s.write("www/private/q 1/report.txt", "secret")
	s.write("repo/.env", "secret")
	return s
}

func serveSecret(w http.ResponseWriter, r *http.Request) {
	switch key := r.Header.Get("Sec-WebSocket-Key"); {
	case r.URL.Path == "/login":
		w.WriteHeader(http.StatusUnauthorized)
	case !strings.HasPrefix(r.URL.Path, "/admin"):
		w.WriteHeader(http.StatusNotFound)
	case key == "":
		_, _ = io.WriteString(w, "secret")
	default:
		w.Header().Set("Connection", "Upgrade")
		w.Header().Set("Upgrade", "websocket")
		w.Header().Set("Sec-WebSocket-Accept", string(wsproto.AppendAccept(nil, []byte(key))))
		w.WriteHeader(http.StatusSwitchingProtocols)
	}
}

func (s *guardedSite) write(name, text string) {
	path := filepath.Join(s.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		s.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

func (s *guardedSite) configure(services ...string) {
	text := ""
	for i, service := range services {
		text += fmt.Sprintf("\n<service><name>s%d</name>%s</service>", i, service)
	}
	s.write("site.xml", s.places.Replace("<gateway-config>"+text+staffRealm+"</gateway-config>"))
}

// getsThrough reports whether an anonymous client gets the secret, or a WebSocket.
func (s *guardedSite) getsThrough(url string) bool {
	req := testkit.Must(http.NewRequestWithContext(s.t.Context(), http.MethodGet, url, nil))
	if req.URL.Scheme == "ws" {
		req.URL.Scheme = "http"
		req.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}, "Sec-Websocket-Version": {"13"}, "Sec-Websocket-Key": {"dGhlIHNhbXBsZSBub25jZQ=="}}
	}
	resp, err := s.via.RoundTrip(req)
	if err != nil {
		s.t.Logf("%s: %v", url, err)
		return false
	}
	defer resp.Body.Close()
	return resp.StatusCode == http.StatusSwitchingProtocols || string(testkit.Must(io.ReadAll(resp.Body))) == "secret"
}

func httpProxyXML(accept, path, more string) string {
	return "<accept>" + accept + "</accept><connect>http://{app}" + path + "</connect><type>http.proxy</type>" + more
}

func webSocketProxyXML(accept, path, more string) string {
	return "<accept>" + accept + "</accept><connect>ws://{app}" + path + "</connect><type>proxy</type>" +
		"<connect-options><kz:connect.request>client</kz:connect.request></connect-options>" + more
}

func directoryXML(accept, folder, more string) string {
	return "<accept>" + accept + "</accept><type>directory</type><properties><directory>file://{dir}/" + folder + "</directory></properties>" + more
}

func forbiddenXML(accept string) string {
	return "<accept>" + accept + "</accept><type>http.response</type><properties><status-code>403</status-code></properties>"
}

func balancerXML(accept, more string) string {
	return "<accept>" + accept + "</accept><type>balancer</type>" + more
}

var noteURL = regexp.MustCompile(`site\.xml:\d+:\d+: service \\?"\w+\\?": ((?:ws|http)s?://\S+) (?:bypasses|is served)`)

func urlsOfNotes(output string) string {
	var urls []string
	for _, m := range noteURL.FindAllStringSubmatch(output, -1) {
		urls = append(urls, m[1])
	}
	return strings.Join(urls, " ")
}

func TestNotesNameAURLThatGetsThrough(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const (
		web, ws   = "http://127.0.0.1:{port}", "ws://127.0.0.1:{port}"
		bound     = "<accept-options><tcp.bind>127.0.0.1:{port}</tcp.bind></accept-options>"
		echo      = "<accept>" + ws + "/echo</accept><balance>ws://127.0.0.1:{other}/echo</balance><type>echo</type>"
		relays    = "<properties><kz:balancer.mode>relay</kz:balancer.mode></properties>"
		balanced  = "<accept>" + web + "/</accept><connect>http://{app}/</connect><balance>http://localhost:{port}/</balance><type>http.proxy</type>"
		mutualTLS = "<accept-options><ssl.verify-client>required</ssl.verify-client></accept-options>"
	)
	api, admin := httpProxyXML(web+"/api/", "/", ""), httpProxyXML(web+"/admin/", "/admin/", needsRealm)
	for _, c := range []struct {
		name     string
		services []string
		open     string // the URL in the note; "" for no note
		closed   string // the control
	}{
		{"realm on a relaying balancer alone", []string{balancerXML("ws://127.0.0.1:{other}/echo", relays+needsRealm), echo}, ws + "/echo", "ws://127.0.0.1:{other}/echo"},
		{"forward authentication on a relaying balancer alone", []string{balancerXML("ws://127.0.0.1:{other}/echo", relays+needsSSO), echo}, ws + "/echo", "ws://127.0.0.1:{other}/echo"},
		{"networks on a relaying balancer alone", []string{balancerXML("ws://127.0.0.1:{other}/echo", relays+needsNetwork), echo}, ws + "/echo", "ws://127.0.0.1:{other}/echo"},
		{"403 at the balancer's host alone", []string{balancerXML("http://localhost:{port}/", ""), forbiddenXML("http://localhost:{port}/admin/"), balanced}, web + "/admin/", "http://localhost:{port}/admin/"},
		{"realm on both", []string{balancerXML("ws://127.0.0.1:{other}/echo", needsRealm), echo + needsRealm}, "", ws + "/echo"},

		{"prefix above a realm", []string{api, admin}, web + "/api/admin/", web + "/admin/"},
		{"prefix above forward authentication", []string{api, httpProxyXML(web+"/admin/", "/admin/", needsSSO)}, web + "/api/admin/", web + "/admin/"},
		{"prefix above networks", []string{api, httpProxyXML(web+"/admin/", "/admin/", needsNetwork)}, web + "/api/admin/", web + "/admin/"},
		{"prefix above a client certificate", []string{api, httpProxyXML("https://127.0.0.1:{other}/admin/", "/admin/", mutualTLS)}, web + "/api/admin/", "https://127.0.0.1:{other}/admin/"},
		{"prefix above a 403", []string{api, httpProxyXML(web+"/", "/", ""), forbiddenXML(web + "/admin/")}, web + "/api/admin/", web + "/admin/"},
		{"no trailing slashes", []string{httpProxyXML(web+"/api", "/", ""), httpProxyXML(web+"/admin", "/admin", needsRealm)}, web + "/api/admin", web + "/admin"},
		{"protected under another name", []string{httpProxyXML(web+"/", "/", ""), httpProxyXML(web+"/staff/", "/admin/", needsRealm)}, web + "/admin/", web + "/staff/"},
		{"another port", []string{httpProxyXML("http://127.0.0.1:{other}/", "/", ""), admin}, "http://127.0.0.1:{other}/admin/", web + "/admin/"},
		{"another host", []string{httpProxyXML("http://localhost:{port}/", "/", bound), admin}, "http://localhost:{port}/admin/", web + "/admin/"},
		{"wildcard host", []string{httpProxyXML("http://*.www.test:{port}/", "/", bound), admin}, "http://any.www.test:{port}/admin/", web + "/admin/"},
		{"the same path on another port", []string{httpProxyXML("http://127.0.0.1:{other}/x/", "/admin/", ""), admin}, "http://127.0.0.1:{other}/x/", web + "/admin/"},
		{"WebSockets above WebSockets", []string{webSocketProxyXML(ws+"/live", "/", ""), webSocketProxyXML(ws+"/admin", "/admin", needsRealm)}, ws + "/live/admin", ws + "/admin"},
		{"requests above WebSockets", []string{api, webSocketProxyXML(ws+"/admin", "/admin", needsRealm)}, ws + "/api/admin", ws + "/admin"},
		{"WebSockets above requests", []string{webSocketProxyXML(ws+"/live/", "/", ""), admin}, ws + "/live/admin/", ws + "/admin/"},
		{"equal paths", []string{httpProxyXML(web+"/", "/", ""), admin}, "", web + "/admin/"},
		{"equal paths but for case", []string{httpProxyXML(web+"/", "/", ""), httpProxyXML(web+"/Admin/", "/admin", needsRealm)}, "", web + "/admin"},
		{"equal paths of WebSockets", []string{webSocketProxyXML(ws+"/", "/", ""), admin}, "", ws + "/admin/"},
		{"the remedy", []string{api, admin, forbiddenXML(web + "/api/admin/")}, "", web + "/api/admin/"},

		{"nested directories", []string{directoryXML(web+"/files/", "www", ""), directoryXML(web+"/private/", "www/private", needsRealm)}, web + "/files/private/q%201/report.txt", web + "/private/q%201/report.txt"},
		{"nested directories at nested paths", []string{directoryXML(web+"/", "www", ""), directoryXML(web+"/private/", "www/private", needsRealm)}, "", web + "/private/q%201/report.txt"},

		{"dotfile", []string{directoryXML(web+"/", "repo", "")}, "", web + "/.env"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newGuardedSite(t)
			s.configure(c.services...)
			want := s.places.Replace(c.open)
			_, log := s.start("", "-config", "site.xml")
			for where, output := range map[string]string{
				"the log": log,
				"check":   s.expect(0, "0 error(s)", "check", "--strict", "site.xml"),
				"doctor":  s.expect(0, "CHECK", "doctor"),
			} {
				if got := urlsOfNotes(output); got != want {
					t.Errorf("%s names %q, want %q:\n%s", where, got, want, output)
				}
			}
			if want != "" && !s.getsThrough(want) {
				t.Errorf("%s does not get through", want)
			}
			if closed := s.places.Replace(c.closed); s.getsThrough(closed) {
				t.Errorf("%s gets through", closed)
			}
		})
	}
}

func TestReloadAndUpgradeLogNotes(t *testing.T) {
	testkit.Slow(t)
	const web = "http://127.0.0.1:{port}"
	s, bin := newGuardedSite(t), t.TempDir()
	s.install(bin)
	s.configure(httpProxyXML(web+"/api/", "/", ""))
	p, _ := s.start("", "-config", "site.xml")
	s.configure(httpProxyXML(web+"/api/", "/", ""), httpProxyXML(web+"/admin/", "/admin/", needsRealm))
	s.expect(0, "reloaded", "reload")
	p.waitFor("/api/admin/ bypasses")
	s.expect(0, "/api/admin/ bypasses", "doctor")

	s.install(bin)
	s.expect(0, "reloaded", "reload")
	p.waitFor("/api/admin/ bypasses")
}

func TestLoginVariableBesideAFile(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const (
		web  = "http://127.0.0.1:{port}"
		read = "<accept-options><kz:forward.auth>${KZFAST_FORWARD_AUTH}</kz:forward.auth></accept-options>"
	)
	for _, c := range []struct {
		name, env, args, options string
		starts                   bool
	}{
		{"beside KZFAST_CONFIG", "KZFAST_CONFIG=site.xml", "run", "", false},
		{"beside run --config", "", "run --config site.xml", "", false},
		{"beside -config", "", "-config site.xml", "", false},
		{"in a check", "", "check site.xml", "", false},
		{"as a parameter of the file", "KZFAST_CONFIG=site.xml", "run", read, true},
		{"without a file", "", "run --front " + web + "/ --behind http://{app}", read, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newGuardedSite(t, strings.Fields(c.env)...)
			s.env = append(s.env, s.places.Replace("KZFAST_FORWARD_AUTH=http://{app}/login?key=hunter2"))
			s.configure(httpProxyXML(web+"/", "/", c.options))
			args := strings.Fields(s.places.Replace(c.args))
			if c.starts {
				s.start("", args...)
			} else if output := s.expect(255, "KZFAST_FORWARD_AUTH protects nothing", args...); strings.Contains(output, "hunter2") {
				t.Errorf("the error shows the value:\n%s", output)
			}
			if s.getsThrough(s.places.Replace(web + "/admin/")) {
				t.Error("an anonymous request gets through")
			}
		})
	}
}

// Scripts read the standard output of check, and count its warnings.
func TestNotesLeaveTheOutputOfCheckAlone(t *testing.T) {
	t.Parallel()
	s := newGuardedSite(t, "KZFAST_BEHIND=echo")
	s.write("site.xml", s.places.Replace("<gateway-config><service><name>files</name>"+directoryXML("http://127.0.0.1:{port}/", "repo", "")+"</service></gateway-config>"))
	var notes strings.Builder
	cmd := s.command("check", "--strict", "--resolve", "site.xml")
	cmd.Stderr = &notes
	if out, err := cmd.Output(); err != nil || string(out) != "1 file(s): 0 error(s), 0 warning(s)\n" || strings.Count(notes.String(), "note: ") != 1 {
		t.Errorf("got %q and the notes %q, %v", out, &notes, err)
	}
}

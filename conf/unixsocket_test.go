//go:build unix

package conf

import (
	"net"
	"os"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/util/secrets"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

func TestParseBackendOnASocket(t *testing.T) {
	for _, tt := range []struct{ written, socket, canonical string }{
		{"http://unix:/run/a.sock", "/run/a.sock", "http://unix:/run/a.sock:/"},
		{" HTTPS://UNIX:/run/A.sock:/api/ ", "/run/A.sock", "https://unix:/run/A.sock:/api/"},
		{"ws://unix:/run/a.sock:/@chat", "/run/a.sock", "ws://unix:/run/a.sock:/@chat"},
		{"ws://unix:/run/a.sock:", "/run/a.sock", "ws://unix:/run/a.sock:/"},
		{"tls://unix:/run/a.sock", "/run/a.sock", "ssl://unix:/run/a.sock"},
		{"unix:/run/a.sock", "/run/a.sock", "tcp://unix:/run/a.sock"},
		{"unix:///run/a.sock", "/run/a.sock", "tcp://unix:/run/a.sock"},
		{"unix//run/a.sock", "/run/a.sock", "tcp://unix:/run/a.sock"},
		{"unix:../run/a.sock", "/etc/run/a.sock", "tcp://unix:/etc/run/a.sock"},
		{"unix:./@1", "/etc/kzfast/@1", "tcp://unix:/etc/kzfast/%401"},
		{"http://unix:@app", "@app", "http://unix:@app:/"},
		{"http://unix:/run/my app/größe%3a1%25.sock", "/run/my app/größe:1%.sock", "http://unix:/run/my%20app/größe%3A1%25.sock:/"},
		{"http://unix:8080/", "", "http://unix:8080/"},
		{"http://unix//run/a.sock", "", "http://unix:80//run/a.sock"},
	} {
		u, err := ParseBackend(tt.written, "/etc/kzfast")
		if err != nil || u.Socket != tt.socket || u.String() != tt.canonical {
			t.Errorf("%s: got %s on %q, %v; want %s on %q", tt.written, u, u.Socket, err, tt.canonical, tt.socket)
		}
		if again, err := ParseBackend(tt.canonical, "/"); again != u {
			t.Errorf("%s is read back as %s, %v", u, again, err)
		}
		if line := tt.canonical + " of app@host"; secrets.Hide(line) != line {
			t.Errorf("%s is logged as %s", line, secrets.Hide(line))
		}
	}
}

func TestParseBackendRefusesABadSocket(t *testing.T) {
	longest := "/" + strings.Repeat("a", unixsock.MaxPath-1)
	if _, err := ParseBackend("unix:"+longest, "/"); err != nil {
		t.Errorf("the longest path: %v", err)
	}
	for written, want := range map[string]string{
		"unix:" + longest + "a":         "move the socket to a shorter path",
		"unix:" + longest[1:]:           "/etc/aaa",
		"http://unix::/":                "has no path",
		"unix:@":                        "has no path",
		"http://unix:/run/a.sock/":      "separate them with a colon",
		"ws://unix:/run/a.sock?room=1":  "separate them with a colon",
		"http://unix:/run/a.sock:8080/": "a path must follow the colon",
		"tcp://unix:/run/a.sock:/x":     "tcp://unix:/run/a.sock:/x: a tcp URI has no path",
		"udp://unix:/run/a.sock":        "cannot carry udp",
		"ftp://unix:/run/a.sock":        "scheme ftp is not supported",
		"unix:/run/100%.sock":           "write %25",
		"unix:/run/a%00.sock":           "control character",
		"unix:/run/%ff.sock":            "not UTF-8",
		"unix:/a.sock, unix:/b.sock":    "several sockets",
		"unix:${SOCKET}":                "unexpanded",
		"http+unix://%2Frun%2Fa.sock/":  "written as in http://unix:/run/app.sock:/",
	} {
		if u, err := ParseBackend(written, "/etc"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %s, %v; want an error with %q", written, u, err, want)
		}
	}
}

func parseService(t *testing.T, body string) *Config {
	t.Helper()
	cfg, found := Parse("member.xml", []byte(`<gateway-config kz:defaults="1.5"><service><name>a</name>`+body+"</service></gateway-config>"), Options{})
	if len(found) > 0 {
		t.Fatalf("%s:\n%s", body, found)
	}
	return cfg
}

func TestServiceOnASocket(t *testing.T) {
	const transport = "<connect-options><http.transport>unix:/run/a.sock</http.transport></connect-options>"
	for body, want := range map[string]string{
		"<accept>http://localhost/</accept><connect>unix:/run/a.sock</connect><type>http.proxy</type>":            "http://unix:/run/a.sock:/",
		"<accept>ws://localhost/</accept><connect>unix:/run/a.sock</connect><type>proxy</type>":                   "tcp://unix:/run/a.sock",
		"<accept>http://app.test/</accept><connect>http://app.test/</connect><type>http.proxy</type>" + transport: "http://app.test:80/",
	} {
		cfg := parseService(t, body)
		s := cfg.Services[0]
		if u := s.Connects[0]; u.String() != want || s.SocketOf(u) != "/run/a.sock" || s.CanRelay(u) || len(cfg.HostNames()) != 1 {
			t.Errorf("%s: connect %s on %q, relayed %v, host names %v", body, u, s.SocketOf(u), s.CanRelay(u), cfg.HostNames())
		}
	}
}

func TestSocketWithOptionsThatDoNotFit(t *testing.T) {
	const service = "<accept>ws://localhost/</accept><connect>ws://unix:/run/a.sock</connect><type>proxy</type>"
	for options, want := range map[string]string{
		"<connect-options><tcp.transport>tcp://a:1</tcp.transport></connect-options>":            "<tcp.transport> would replace its Unix socket",
		"<connect-options><kz:reverse>ws://a/tunnel</kz:reverse></connect-options>":              "<kz:reverse> would replace its Unix socket",
		"<connect-options><kz:connect.source>127.0.0.1</kz:connect.source></connect-options>":    "<kz:connect.source> has no effect",
		"<accept-options><http.transport>unix:/run/front.sock</http.transport></accept-options>": "only a backend can be on a Unix socket",
	} {
		if got := faultsOfService(service + options); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", options, got, want)
		}
	}
}

func TestCheckHostLooksAtSockets(t *testing.T) {
	open, closed, file := testkit.SocketPath(t), testkit.SocketPath(t), testkit.SocketPath(t)
	defer testkit.Must(net.Listen("unix", open)).Close()
	defer testkit.Must(net.Listen("unix", closed)).Close()
	os.Chmod(closed, 0)
	os.WriteFile(file, nil, 0o600)
	cases := map[string]string{open: "", open + ".missing": "does not exist", file: "not a stream socket"}
	if os.Getuid() != 0 { // root may open any socket
		cases[closed] = "is denied"
	}
	for path, want := range cases {
		found := parseService(t, "<accept>http://127.0.0.1/</accept><connect>unix:"+path+"</connect><type>http.proxy</type>").CheckHost(SystemResolver{})
		if found.Failed() || (len(found) == 0) != (want == "") || !strings.Contains(found.String(), want) {
			t.Errorf("%s: got %q, want a warning with %q", path, found, want)
		}
	}
}

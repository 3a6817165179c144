package headers

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

func fieldsOf(lines ...string) (fields []http1.Field) {
	for _, line := range lines {
		name, value, _ := strings.Cut(line, ": ")
		fields = append(fields, http1.Field{Name: []byte(name), Value: []byte(value)})
	}
	return fields
}

func linesOf(fields []http1.Field) (lines string) {
	for _, f := range fields {
		lines += string(f.Name) + ": " + string(f.Value) + "\r\n"
	}
	return lines
}

func TestForwardingDescribesTheClient(t *testing.T) {
	ip := netip.MustParseAddr
	behindProxy := Client{
		Addr: ip("::ffff:192.0.2.7"), Local: ip("10.0.0.1"), Host: []byte("app.test:8443"), Secure: true,
		Received: fieldsOf("x-forwarded-for: 198.51.100.1", "X-Forwarded-For: ", "X-Forwarded-For: 192.0.2.7", "Forwarded: for=_a", "X-Forwarded-Server: lb"),
	}
	nameless := Client{Addr: ip("fe80::1%eth0"), Local: ip("::"), Received: fieldsOf("X-Forwarded-For: 198.51.100.1")}
	relayed := Client{Addr: ip("192.0.2.7"), Host: []byte(`a"b\`), Relayed: true, Received: fieldsOf("X-Forwarded-For: 192.0.2.7")}
	for _, tt := range []struct {
		name   string
		f      *Forwarding
		client Client
		want   []string
	}{
		{"injected behind a proxy", Injected, behindProxy, []string{
			"X-Forwarded-Host: app.test:8443", "X-Forwarded-Proto: https", "X-Forwarded-For: 198.51.100.1, 192.0.2.7, 192.0.2.7",
			"X-Forwarded-Server: lb, 10.0.0.1", `Forwarded: for=_a, for=192.0.2.7;by=10.0.0.1;proto=https;host="app.test:8443"`,
		}},
		{"injected without a host", Injected, nameless, []string{
			"X-Forwarded-Proto: http", "X-Forwarded-For: 198.51.100.1, fe80::1", "X-Forwarded-Server: unknown", `Forwarded: for="[fe80::1]";by=unknown;proto=http`,
		}},
		{"injected behind a member", Injected, relayed, []string{
			`X-Forwarded-Host: a"b\`, "X-Forwarded-Proto: http", "X-Forwarded-For: 192.0.2.7", "X-Forwarded-Server: unknown",
			`Forwarded: for=192.0.2.7;by=unknown;proto=http;host="a\"b\\"`,
		}},
		{"injected, with an edit", Injected.Without(&Edit{Remove: []string{"forwarded", "x_forwarded_server"}, ClientIP: ForwardedFor}), nameless, []string{
			"X-Forwarded-Proto: http",
		}},
		{"handshake behind a proxy", InHandshake, behindProxy, []string{
			"X-Forwarded-For: 198.51.100.1, 192.0.2.7", "X-Forwarded-Proto: https", "X-Forwarded-Host: app.test:8443",
		}},
		{"handshake without a host", InHandshake, nameless, []string{"X-Forwarded-For: 198.51.100.1, fe80::1", "X-Forwarded-Proto: http", "X-Forwarded-Host: "}},
		{"relay", InRelay, behindProxy, []string{"X-Forwarded-For: 192.0.2.7", "X-Forwarded-Host: app.test:8443", "X-Forwarded-Proto: https"}},
	} {
		want := linesOf(fieldsOf(tt.want...))
		head := tt.f.AppendLines(nil, &tt.client)
		if string(head) != want {
			t.Errorf("%s: lines %q, want %q", tt.name, head, want)
		}
		if got := linesOf(tt.f.AppendFields(nil, &tt.client)); got != want {
			t.Errorf("%s: fields %q, want %q", tt.name, got, want)
		}
		if n := testing.AllocsPerRun(10, func() { tt.f.AppendLines(head[:0], &tt.client) }); n > 0 {
			t.Errorf("%s: %v allocations", tt.name, n)
		}
	}
}

func TestHopByHopFields(t *testing.T) {
	const listed = "x-hop, Cookie, Via, Content-Length, X-Forwarded-Port"
	names := strings.Fields("connection Keep-Alive Proxy-Connection Upgrade HTTP2-Settings TE Trailer Transfer-Encoding Content-Length X-Hop Cookie Via X-Forwarded-Port Accept")
	for kind, tt := range map[string]struct {
		hop    *Hop
		passed string
	}{
		"request":            {RequestHop, "TE Trailer Transfer-Encoding Content-Length Via X-Forwarded-Port Accept"},
		"response":           {ResponseHop, "TE Trailer Transfer-Encoding Content-Length Accept"},
		"handshake":          {HandshakeHop, "Cookie Accept"},
		"handshake response": {HandshakeResponseHop, "HTTP2-Settings TE Cookie Accept"},
	} {
		var passed []string
		for _, name := range names {
			if !tt.hop.Ends([]byte(name), []byte(listed)) {
				passed = append(passed, name)
			}
		}
		if got := strings.Join(passed, " "); got != tt.passed {
			t.Errorf("%s: %s pass, want %s", kind, got, tt.passed)
		}
	}
}

func TestInjectedElementFollowsOnlyWellFormedOnes(t *testing.T) {
	const own = "for=192.0.2.7;by=unknown;proto=http"
	for received, want := range map[string]string{
		`for=192.0.2.1;x="`:                  "",
		`for=192.0.2.1;x="\"`:                "",
		`for=192.0.2.1;x=a"b"`:               "",
		`for=_a, x="`:                        "",
		`junk`:                               "",
		`x=", for=192.0.2.1`:                 "for=192.0.2.1, ",
		`for=_a;x="b,\";c", host=app.test:8`: `for=_a;x="b,\";c", host=app.test:8, `,
	} {
		c := Client{Addr: netip.MustParseAddr("192.0.2.7"), Received: fieldsOf("Forwarded: " + received)}
		if got, _ := http1.Find(Injected.AppendFields(nil, &c), Forwarded); string(got) != want+own {
			t.Errorf("%s becomes %s, want %s", received, got, want+own)
		}
	}
}

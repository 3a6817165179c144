package accept

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/testutil/cost"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// A difference is one between net/http's server and the gateway with http.proxy.
type difference struct {
	kind      kind
	detail    string   // the error, or the name of what differs
	client    reading  // the client's request, unless net/http refuses it
	text      []byte   // that request, if it does
	forwarded []string // the values that the backend has received

	conventions bool // kz:kaazing.conventions is on
}

type kind string

const (
	weRefuse    kind = "only net/http accepts"
	theyRefuse  kind = "only the gateway accepts"
	inStartLine kind = "the backend gets another"
	inField     kind = "the backend gets other values of the field"
	inTrailer   kind = "the backend gets other values of the trailer"
	closing     kind = "the connection"
)

// intended has every intended difference. None is about where a request ends: one side refuses, or both agree.
var intended = []struct {
	kind    kind
	detail  string // a regular expression
	reason  string
	example string
	applies func(difference) bool // may be nil
}{
	{weRefuse, `LF without CR`, "servers disagree on whether a bare LF ends a line", "GET / HTTP/1.1\nHost: h\n\n", nil},
	{weRefuse, `begins with a blank`, "folded lines are obsolete, and need an option", get("/", "A: b", " c"), nil},
	{weRefuse, `both Transfer-Encoding and Content-Length|several (Content-Length|Transfer-Encoding)|Transfer-Encoding in HTTP/1.0`,
		"a request has one framing, where net/http picks one", get("/", "Content-Length: 0", "Content-Length: 0"), nil},
	{weRefuse, `^400 Content-Length "`, "a length has 1 to 18 digits", get("/", "Content-Length: 0000000000000000000"), nil},
	{weRefuse, `broken chunked content`, "a chunk size has at most 15 digits; extensions and trailers have no control bytes or folded lines",
		chunked("0000000000000000\r\n\r\n"), nil},
	{weRefuse, `^(414|431) |over the limit`, "the limits of limits.md", get("/" + fill("a", 9)), nil},
	{weRefuse, `authority "|no Host header|Host differs`, "routing needs one valid host, on which Host and the target agree", get("http://other/"), nil},
	{weRefuse, `"\." or "\.\." segment`, "a backend could resolve the path to that of another route", get("/a/../b"), nil},
	{weRefuse, `request target`, "a target has no fragment, is * only for OPTIONS, and has a scheme of HTTP or WebSocket", get("/#a"), nil},
	{weRefuse, `^501 unknown method`, "a method has at most 32 bytes, and an unknown one needs a route", request(strings.Repeat("A", 33), "/"), nil},
	{weRefuse, `^505 `, "HTTP/2 is negotiated by TLS", "PRI * HTTP/2.0\r\n\r\n", nil},
	{weRefuse, `^(204|404|405) `, "the gateway itself answers OPTIONS * and CONNECT", request("OPTIONS", "*"), func(d difference) bool {
		return d.client.Method == "CONNECT" || d.client.Method == "OPTIONS" && (d.client.RequestURI == "*" || d.client.Host == "")
	}},

	{theyRefuse, `malformed HTTP request ""`, "up to four empty lines may precede a request (RFC 9112 §2.2)", "\r\n" + get("/"), nil},
	{theyRefuse, `missing required Host`, "an absolute target names the host", "GET http://h/ HTTP/1.1\r\n\r\n", nil},
	{theyRefuse, `417 `, "an unknown expectation is left to the backend", get("/", "Expect: a"), nil},
	{theyRefuse, `bad trailer key`, "the field Trailer is left to the backend; the trailers that it must not name are dropped",
		request("POST", "/", "Transfer-Encoding: chunked", "Trailer: Content-Length") + "0\r\n\r\n", nil},
	{theyRefuse, `^invalid byte in chunk length`, "blanks behind a chunk size begin its extension, which passes unread", chunked("0 ;a\r\n\r\n"), nil},
	{theyRefuse, `^malformed MIME header`, "the syntax of trailers is left to the backend", chunked("0\r\na\r\n\r\n"), nil},
	{theyRefuse, `^header line too long|suspiciously long trailer|too much non-data`, "extensions and trailers may have 8 KiB, not 4",
		chunked("0;" + fill("a", 5) + "\r\n\r\n"), nil},

	{inStartLine, `^target$`, "the backend gets the origin form", get("http://h/a"), func(d difference) bool {
		_, rest, _ := strings.Cut(d.client.RequestURI, "://"+d.client.URL.Host)
		return d.client.URL.IsAbs() && d.forwarded[0] == "/"+strings.TrimPrefix(rest, "/")
	}},
	{inStartLine, `^host$`, "a request without a host gets the backend's", "GET / HTTP/1.0\r\n\r\n", func(d difference) bool { return d.client.Host == "" }},
	{inStartLine, `^host$`, "the host of an absolute target goes on in its normal form, or as Host spells it", get("http://H:80/"), func(d difference) bool {
		normal := func(host string) string {
			return strings.TrimSuffix(strings.TrimSuffix(string(http1.AppendAuthority(nil, []byte(host))), ":80"), ":443")
		}
		return d.client.URL.IsAbs() && normal(d.client.Host) == normal(d.forwarded[0])
	}},
	{inField, `^(Connection|Upgrade|Keep-Alive|Proxy-Connection|Http2-Settings|Te)$`, "hop-by-hop fields end here, or are written anew", get("/", "Keep-Alive: 1"), nil},
	{inField, ``, "so do the fields that Connection names", get("/", "Connection: a", "A: 1"), func(d difference) bool {
		return d.forwarded == nil && d.detail != "Content-Length" && http1.ListHas([]byte(strings.Join(d.client.Header["Connection"], ",")), d.detail)
	}},
	{closing, ``, "only commas separate the options of Connection, on any of its lines; net/http also splits the first line at blanks",
		get("/", "Connection: a close"), func(d difference) bool {
			return slices.ContainsFunc(d.client.Header["Connection"], func(line string) bool { return strings.ContainsAny(line, " \t") }) ||
				len(d.client.Header["Connection"]) > 1
		}},
	{inTrailer, `^(Host|Content-Length|Transfer-Encoding|Forwarded|X.Forwarded.[Hh]ost|Connection|Upgrade|Keep-Alive|Proxy-Connection|Http2-Settings) *$`,
		"no trailer may route or frame a request (RFC 9110 §6.5.1)", chunked("0\r\nHost: a\r\n\r\n"), func(d difference) bool { return d.forwarded == nil }},

	// KAAZING's conventions.
	{inStartLine, `^target$`, "a method in front of the path is removed", get("/;get/a", pathProof...), func(d difference) bool {
		_, rest := methodInPath(d.client)
		return d.conventions && rest != "" && d.forwarded[0] == rest
	}},
	{inStartLine, `^method$`, "the backend gets the method in the path, or else that of .km; GET stands in for HEAD",
		get("/a?.km=D", "X-Origin: a"), func(d difference) bool {
			method, _ := methodInPath(d.client)
			var p wse.Params
			_ = p.Parse([]byte(d.client.URL.RawQuery))
			want := strings.Replace(cmp.Or(method, p.Method), "HEAD", "GET", 1)
			return d.conventions && d.client.Header["X-Origin"] != nil && d.client.Method != "HEAD" && d.forwarded[0] == want
		}},
	{weRefuse, `^403 `, "a method in the path needs its proof", get("/;get/a"), func(d difference) bool {
		return d.conventions && strings.Contains(d.client.URL.Path, "/;")
	}},
	{weRefuse, `^(404|400|501|30[18]) `, "the paths of revalidation and of bridge pages are reserved", get("/a/;a/"), func(d difference) bool {
		return d.conventions && (regexp.MustCompile(`/;a[er]?/`).MatchString(d.client.URL.Path) || strings.Contains(d.client.URL.RawQuery, ".kr="))
	}},
	{weRefuse, ``, "the gateway serves the cookie helper", get("/;api/get-cookies"), func(d difference) bool {
		return d.conventions && strings.Contains(d.client.URL.Path, "/;api/")
	}},
}

var pathProof = []string{"X-Origin: a", "X-Origin-a: a"}

// methodInPath returns the method in front of the path of r, and the target without it. Both are empty for none.
func methodInPath(r reading) (method, rest string) {
	m := regexp.MustCompile(`^(?:\w+://[^/]*)?/;(get|post|put|delete)(/.*)`).FindStringSubmatch(r.RequestURI)
	if m == nil {
		return "", ""
	}
	return strings.ToUpper(m[1]), m[2]
}

func chunked(body string) string { return request("POST", "/", "Transfer-Encoding: chunked") + body }

// rowOf returns the index of the row of intended that explains d, or -1.
func rowOf(d difference) int {
	for i, row := range intended {
		if row.kind == d.kind && regexp.MustCompile(row.detail).MatchString(d.detail) && (row.applies == nil || row.applies(d)) {
			return i
		}
	}
	return -1
}

func TestEachDifferenceFromNetHTTPExists(t *testing.T) {
	for i, row := range intended {
		found := differencesIn(t, []byte(row.example), readSize, true)
		if !slices.ContainsFunc(found, func(d difference) bool { return rowOf(d) == i }) {
			t.Errorf("%s: %.80q shows only %+v", row.reason, row.example, found)
		}
	}
}

// FuzzLikeNetHTTP compares what the gateway accepts and forwards with what net/http's server reads. An input is a recipe for
// nearly valid requests, or else the requests themselves. Each is sent with KAAZING's conventions off and on.
func FuzzLikeNetHTTP(f *testing.F) {
	for data := range cost.Seeds(500) {
		f.Add(data, true)
	}
	for _, row := range intended {
		f.Add([]byte(row.example+get("/")), false)
	}
	f.Add([]byte("GET / HTTP/1.0\r\nConnection: keep-alive, close\r\n\r\n"), false)
	f.Add([]byte("GET http://h/ HTTP/1.0\r\n\r\n"), false)
	f.Add([]byte("GET http://h/ HTTP/1.1\r\nHost:\r\n\r\n"), false)
	for _, target := range []string{"/;get/a", "/%3Bget/a", "/a/;a/", "/;api/get-cookies", "/a?.km=D", "/a?.km=H", "/?.kr=xs", "/clientaccesspolicy.xml"} {
		f.Add([]byte(get(target, pathProof...)), false)
	}
	f.Fuzz(func(t *testing.T, text []byte, isRecipe bool) {
		size := 1 + len(text)%7*len(text)/3
		if isRecipe {
			text = nearlyValidRequests(cost.NewRecipe(text))
		}
		for _, d := range append(differencesIn(t, text, size, false), differencesIn(t, text, size, true)...) {
			if rowOf(d) < 0 {
				t.Errorf("%s %s (%q): %s", d.kind, d.detail, d.forwarded, abridged(text))
			}
		}
	})
}

// nearlyValidRequests returns up to three pipelined requests, in which few choices are faults.
func nearlyValidRequests(r *cost.Recipe) (text []byte) {
	mostly := func(usual string, others ...string) string {
		if r.Intn(12) == 11 {
			return r.Pick(others...)
		}
		return usual
	}
	line := func(parts ...string) {
		text = append(text, strings.Join(parts, "")+mostly("\r\n", "\r\n", "\r\n", "\r\n", "\r\n", "\r\n", "\n", "\r", " \r\n", "\r\r\n", "\r\n\r\n")...)
	}
	field := func() {
		name := r.Pick("A", "a", "Connection", "Connection", "Cookie", "Expect", "TE", "Trailer", "Upgrade", "Forwarded", "Transfer_Encoding", "X-Origin", "X-Origin-a")
		value := r.Text(40, "a", ",", " ", "close", "keep-alive", "upgrade", "Content-Length", "Transfer-Encoding", "Host", "100-continue", "trailers")
		line(mostly(name, "Host", "Content-Length", "Transfer-Encoding", " "+name, ""), mostly(":", " :", ""), string(value))
	}
	for range 1 + r.Intn(3) {
		target := mostly("/", "http://h/", "HTTP://H:80/", "https://h", "*", "h:80", "//") + string(r.Text(r.Count(30), "a", "/", "?", "%2f", "%41", ".", "=", "\\", ";", ";get/", ";a/", "%3B", ".km=D", ".kr="))
		line(mostly("POST", "GET", "HEAD", "OPTIONS", "CONNECT", "get"), " ", target, " ", mostly("HTTP/1.1", "HTTP/1.0", "HTTP/1.0", "HTTP/1.2", "HTTP/2.0"))
		line(mostly("Host: h", "Host: H.:80", "Host:", "Host: [::1]", "X: y"))
		for range r.Intn(3) {
			field()
		}
		content := r.Text(r.Count(200), "a", "\r\n", "0", nextRequest)
		switch r.Intn(3) {
		case 0:
			line()
		case 1:
			line("Content-Length:", mostly(" ", "+", "0", "\t", "0x", "1,"), fmt.Sprint(len(content)))
			line()
			text = append(text, content...)
		case 2:
			line("Transfer-Encoding: ", mostly("chunked", "Chunked", "identity", "gzip, chunked", "chunked,", "\vchunked"))
			line()
			for chunk := range slices.Chunk(content, 1+len(content)/(1+r.Intn(3))) {
				line(mostly("", "0", "0x", " ", "-"), fmt.Sprintf("%x", len(chunk)), mostly("", ";a=b", " ", " 1", `;a="`, ";\n", "\t;"))
				line(string(chunk))
			}
			line(mostly("0", "00", "0;a", ""))
			for range r.Intn(4) / 2 {
				field()
			}
			line()
		}
	}
	return text
}

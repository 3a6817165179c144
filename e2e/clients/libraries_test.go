//go:build linux

package clients

import (
	"fmt"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A library is a client as people use it, unmodified: a short program under
// libraries/ that says hello at a URI five times a second, prints each echo,
// and connects again to the same URI when its connection ends.
type library struct {
	client string
	pin    string // file that pins its version
	word   string // what stands before the version in that file
	run    launcher
}

// libraries has curl missing: its tool speaks
// ws from 8.11 on, and Debian 12 has 7.88.
var libraries = []library{
	{"Node ws", "node/package.json", "ws", inNode("ws.js")},
	{"Node ws, followRedirects", "node/package.json", "ws", inNode("ws.js", `{"followRedirects": true}`)},
	{"Node ws, Kz-Redirect", "node/package.json", "ws", inNode("ws.js", `{"followRedirects": true, "headers": {"Kz-Redirect": "follow"}}`)},
	{"Node WebSocket", "", "node", inNode("builtin.js")},
	{"undici", "node/package.json", "undici", inNode("undici.js")},
	{"websocket (Node)", "node/package.json", "websocket", inNode("websocket.js")},
	{"reconnecting-websocket", "node/package.json", "reconnecting-websocket", inNode("reconnecting.js")},
	{"wscat", "node/package.json", "wscat", inShell("wscat.sh")},
	{"Chromium", "", "chromium", inChromium},
	{"gorilla/websocket", "go/go.mod", "gorilla/websocket", inGo("gorilla")},
	{"gobwas/ws", "go/go.mod", "gobwas/ws", inGo("gobwas")},
	{"lxzan/gws", "go/go.mod", "lxzan/gws", inGo("gws")},
	{"coder/websocket", "go/go.mod", "coder/websocket", inGo("coder")},
	{"x/net/websocket", "go/go.mod", "x/net", inGo("x-net")},
	{"websockets, async for", "python/requirements.txt", "websockets", inPython("websockets_loop.py")},
	{"websockets, sync", "python/requirements.txt", "websockets", inPython("websockets_sync.py")},
	{"websocket-client", "python/requirements.txt", "websocket-client", inPython("websocket_client.py")},
	{"websocket-client, run_forever", "python/requirements.txt", "websocket-client", inPython("websocket_client_forever.py")},
	{"aiohttp", "python/requirements.txt", "aiohttp", inPython("aiohttp_client.py")},
	{"tornado", "python/requirements.txt", "tornado", inPython("tornado_client.py")},
	{"java.net.http", "", "java", inJava("HttpClientSocket.java")},
	{"Java-WebSocket", "java/pom.xml", "Java-WebSocket", inJava("JavaWebSocket.java")},
	{"OkHttp", "java/pom.xml", "okhttp-jvm", inJava("OkHttp.java")},
	{"websocat", "python/requirements.txt", "websocat", inShell("websocat.sh")},
}

const (
	// libraryEntry and libraryReturn are bounds for a client that hangs, on a
	// machine that starts two dozen at once; the table has the times.
	libraryEntry  = 3 * time.Minute // Java starts slowly beside other tests
	libraryReturn = 20 * time.Second

	steady = 5 // echoes after which a client is taken to be connected
)

// TestWithClientLibraries lets the libraries that people use in at a balancer URI with
// all settings at their defaults, kills each member in turn, and waits until
// every client is back.
func TestWithClientLibraries(t *testing.T) {
	t.Parallel()
	harness.Kit()
	f := harness.NewFleet(t, harness.FleetSpec{Members: 3, Shared: true, Discovery: harness.Multicast, Extra: harness.PagesIn(harness.LibraryFile(t, "page"))})
	f.Start()
	w := watchUpgrades(t, f.Authority())
	began := time.Now()
	var guests []*guest
	for _, l := range libraries {
		guests = append(guests, l.visit(f, f.URI()))
	}
	enter := func() {
		gather(guests, time.Now(), libraryEntry, func(g *guest) { g.failed = "not in" })
	}
	enter()
	entered := time.Since(began)
	for _, g := range guests {
		g.way = w.way(g.client)
	}
	for _, m := range f.Members {
		killed := time.Now()
		m.Kill()
		gather(guests, killed, libraryReturn, func(g *guest) { g.failed = "not back after the end of " + m.Name })
		for _, g := range guests {
			g.measure(killed)
		}
		m.Start()
		f.Formed(f.Members...)
		enter()
	}
	t.Logf("%d clients, all in after %.1f s, each of %d members killed\n%s", len(guests), entered.Seconds(), len(f.Members), table(guests))
	for _, g := range guests {
		t.Run(g.client, g.verdict)
	}
}

// A guest is a running library.
type guest struct {
	library
	*harness.Process
	missing error  // why it cannot be shown here
	failed  string // what it did not manage
	way     string
	echoes  []time.Time
	silence time.Duration // the longest between two echoes, one of them after a kill
}

// visit starts the library's program with more in its environment.
func (l library) visit(f *harness.Fleet, uri string, env ...string) *guest {
	f.T.Helper()
	g := &guest{library: l}
	c, err := l.run(f.T, uri+"?client="+url.QueryEscape(l.client))
	if err != nil {
		g.missing = err
		return g
	}
	file := regexp.MustCompile(`\W+`).ReplaceAllString(l.client, "-")
	g.Process = harness.Start(f.T, f.Dir, file, append(env, c.Env...), c.Argv...)
	return g
}

// out reports whether nothing more is to be expected of the guest.
func (g *guest) out() bool { return g.missing != nil || g.failed != "" }

// look notes the echoes that were printed since the last look.
func (g *guest) look() {
	for n := strings.Count(g.Text(0), "hello"); len(g.echoes) < n; {
		g.echoes = append(g.echoes, time.Now())
	}
}

// since counts the echoes after a moment.
func (g *guest) since(at time.Time) (n int) {
	for _, e := range g.echoes {
		if e.After(at) {
			n++
		}
	}
	return n
}

// gather waits until every guest talks steadily after a moment, and tells of
// those that do not.
func gather(guests []*guest, after time.Time, within time.Duration, missed func(g *guest)) {
	away := func(g *guest) bool {
		if g.out() {
			return false
		}
		g.look()
		return g.since(after) < steady
	}
	harness.Holds(within, func() bool {
		n := 0
		for _, g := range guests {
			if away(g) {
				n++
			}
		}
		return n == 0
	})
	for _, g := range guests {
		if away(g) {
			missed(g)
		}
	}
}

// measure finds the longest silence after a kill.
func (g *guest) measure(killed time.Time) {
	for i := 1; i < len(g.echoes); i++ {
		if g.echoes[i].After(killed) {
			g.silence = max(g.silence, g.echoes[i].Sub(g.echoes[i-1]))
		}
	}
}

func (g *guest) verdict(t *testing.T) {
	switch {
	case g.missing != nil:
		t.Skip(g.missing)
	case g.failed != "":
		t.Errorf("%s (%s); its last lines:\n%s", g.failed, g.way, g.Tail(10))
	}
}

// version reads the pinned version, or asks the program for its own.
func (l library) version() string {
	text := ""
	if l.pin == "" {
		text = versionOf(l.word)
	} else if b, err := os.ReadFile("libraries/" + l.pin); err == nil {
		text = string(b)
	}
	m := regexp.MustCompile(`(?:^|[^\w-])` + regexp.QuoteMeta(l.word) + `\b[^\d\n]*(\d+(?:\.\d+)+)`).FindStringSubmatch(text)
	if m == nil {
		return "?"
	}
	return m[1]
}

// table is the result for people, in the order of the list.
func table(guests []*guest) string {
	var w strings.Builder
	fmt.Fprintf(&w, "%-30s  %-16s  %-10s  %s\n", "client", "version", "got in", "longest silence")
	for _, g := range guests {
		result := fmt.Sprintf("%.2f s", g.silence.Seconds())
		if g.missing != nil {
			reason, _, _ := strings.Cut(g.missing.Error(), "\n")
			result = "not here: " + reason
		} else if g.failed != "" {
			result = g.failed
		}
		fmt.Fprintf(&w, "%-30s  %-16s  %-10s  %s\n", g.client, g.version(), g.way, result)
	}
	worst := slices.MaxFunc(guests, func(a, b *guest) int { return int(a.silence - b.silence) })
	fmt.Fprintf(&w, "longest of all: %s, %.2f s; while its member lives a client is silent for 0.2 s at a time", worst.client, worst.silence.Seconds())
	return w.String()
}

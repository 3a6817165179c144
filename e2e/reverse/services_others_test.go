//go:build linux

package reverse

import (
	"bytes"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// Redis behind a firewall serves its own client, and a subscriber stays while both gateways are reloaded.
func TestWithRedisInReverse(t *testing.T) {
	t.Parallel()
	program := harness.Installed(t, "redis-cli", "redis-server")
	g := perimeter.NewGatehouse(t)
	g.Open(g.Outside("proxy", "tcp://{ip}:{raw}", "pipe://redis"), g.Inside("proxy", "pipe://redis", "tcp://"+harness.RedisServer(t, g.Fleet).Addrs["broker"]))
	host, port, _ := net.SplitHostPort(g.RawAddr(g.Outer))
	redis := func(input string, args ...string) string {
		cmd := exec.Command(program, append([]string{"-h", host, "-p", port}, args...)...)
		cmd.Stdin = strings.NewReader(input)
		return harness.Output(t, cmd)
	}
	large := strings.Repeat("0123456789", 1<<20)
	if redis(large, "-x", "set", "large"); redis("", "get", "large") != large {
		t.Error(integrity.Marker + "another value has come back")
	}
	if said := redis(strings.Repeat("INCR n\r\n", 20000), "--pipe"); !strings.Contains(said, "errors: 0, replies: 20000") {
		t.Error(said)
	}
	subscriber := harness.Start(t, g.Dir, "subscriber", nil, program, "-h", host, "-p", port, "subscribe", "news")
	subscriber.WaitFor("news", 0, harness.Patience)
	for _, m := range []*harness.Member{g.Outer, g.Inner} {
		g.ReloadUnnoticed(m)
		redis("", "publish", "news", m.Name)
		subscriber.WaitFor(m.Name, 0, harness.Patience)
	}
}

// A web application behind a firewall has the address of its clients as its name. A page of it may use its WebSocket and
// its event stream without a cross-site rule, and curl gets its files.
func TestWithChromiumInReverse(t *testing.T) {
	curl, ctx := harness.Installed(t, "curl", "curl"), chrome.NewBrowser(t)
	g := perimeter.NewGatehouse(t)
	files, large := g.Site()
	g.File("site/page.html", "<!doctype html><title>inside</title>")
	st, at := backend.NewStation(t, g.Behind), g.Outer.Addr()
	g.Open(g.Outside("http.proxy", "http://"+at+"/", "http://"+at+"/"), g.Inside("directory", "http://"+at+"/", "", files)+
		g.Inside("echo", "ws://"+at+"/echo", "", harness.Options("kz:ws.compression", "enabled"))+g.Inside("broadcast", "sse://"+at+"/news", "tcp://"+st.Addr))
	st.Heard(1)

	chrome.Do(t, ctx, "open the page", chromedp.Navigate("http://"+at+"/page.html"))
	chrome.See(t, ctx, fmt.Sprintf(`
		window.heard = [];
		window.socket = new WebSocket(%q);
		window.events = new EventSource('/news');
		socket.onmessage = events.onmessage = (e) => heard.push(e.data);
		document.title`, "ws://"+at+"/echo"), "inside")
	chrome.Until(t, ctx, `socket.readyState === 1 && events.readyState === 1`)
	g.ReloadUnnoticed(g.Inner)
	st.Say([]byte("news"))
	chrome.Until(t, ctx, `heard[0] === 'news'`)
	g.Outer.Reload()
	chrome.See(t, ctx, `socket.send('echo'.repeat(20000)); socket.extensions.split(';')[0]`, "permessage-deflate")
	chrome.Until(t, ctx, `heard[1] === 'echo'.repeat(20000)`)

	file := filepath.Join(g.Dir, "fetched")
	for _, args := range [][]string{{"--range", "0-999999"}, {"--continue-at", "-"}} {
		harness.Output(t, exec.Command(curl, append(args, "--noproxy", "*", "--silent", "--fail", "--output", file, "http://"+at+"/large.bin")...))
	}
	if !bytes.Equal(harness.ReadFile(t, file), large) {
		t.Error(integrity.Marker + "curl has got another file")
	}
}

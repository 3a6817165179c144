//go:build linux

package docs

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

// shownFile is a file in a page: its path as a link, then a block with its text.
var shownFile = regexp.MustCompile("(?ms)^\\[`([^`]+)`\\]\\([^)]+\\)\n\n```[a-z]+\n(.*?)^```$")

// TestRecipePages keeps the text in the pages equal to the files that
// TestWithBrokers runs.
//
//ci:golden
func TestRecipePages(t *testing.T) {
	t.Parallel()
	pages, err := filepath.Glob(harness.Recipes + "*.md")
	if err != nil {
		t.Fatal(err)
	}
	shown := 0
	for _, page := range pages {
		was, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		now := shownFile.ReplaceAllFunc(was, func(block []byte) []byte {
			shown++
			m := shownFile.FindSubmatchIndex(block)
			text, err := os.ReadFile(harness.Recipes + string(block[m[2]:m[3]]))
			if err != nil {
				t.Error(err)
			}
			return slices.Concat(block[:m[4]], text, block[m[5]:])
		})
		switch {
		case bytes.Equal(now, was):
		case !*harness.Update:
			t.Errorf("%s shows another text than its files have; run make golden", page)
		default:
			if err := os.WriteFile(page, now, 0o644); err != nil {
				t.Error(err)
			}
		}
	}
	if shown == 0 {
		t.Error("no page shows a file")
	}
}

// TestWithBrokers runs each recipe with its broker: two members from its one file,
// its client in Node and its page in Chromium. All hear something, the broker
// is restarted, and all hear something again.
func TestWithBrokers(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.RecipeModules)
	var tabs context.Context
	if _, err := harness.Chromium(); err != nil {
		t.Logf("the recipes' pages are not tested: %v", err)
	} else {
		tabs = chrome.Browser(t, "")
	}
	for _, r := range []struct {
		name   string // of the file in conf
		broker func(t *testing.T, f *harness.Fleet) *harness.Broker
		paths  []string                                           // of the balancers, each with a client and a page of its name in web
		news   func(t *testing.T, b *harness.Broker, clients int) // publishes; nil when the clients do
	}{
		{"rabbitmq", rabbitMQ, []string{"stomp", "amqp"}, nil}, // takes longest
		{"mqtt", harness.Mosquitto, []string{"mqtt"}, nil},
		{"redis", harness.RedisServer, []string{"redis"}, publishRedis},
	} {
		t.Run(r.name, func(t *testing.T) {
			t.Parallel()
			f := harness.NewFleet(t, harness.FleetSpec{Members: 2})
			b := r.broker(t, f)
			f.RunRecipe(harness.Absolute(t, harness.Recipes+"conf/"+r.name+".xml"), "localhost", b.Addrs, r.paths)
			var all []*harness.RecipeClient
			for _, name := range r.paths {
				all = append(all, f.InNode(name, fmt.Sprintf("ws://localhost:%d/%s", f.Port, name)))
				if tabs != nil {
					all = append(all, inBrowser(tabs, f, name))
				}
			}
			hear := func() {
				t.Helper()
				if r.news != nil {
					r.news(t, b, len(all))
				}
				for _, c := range all {
					c.Hear(t)
				}
			}
			hear()
			b.Restart(t)
			up := time.Now()
			hear()
			t.Logf("%s: %d clients hear again %.1f s after the restart of their broker", r.name, len(all), time.Since(up).Seconds())
		})
	}
}

// TestRecipeOnSeveralMachines makes the change for members with addresses of
// their own that the configuration names. Clients of every kind come in at the
// balancer and agree on a subprotocol; they need no broker for that.
func TestRecipeOnSeveralMachines(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(harness.Recipes + "conf/mqtt.xml")
	if err != nil {
		t.Fatal(err)
	}
	const here, several = "<kz:tcp.reuse.port>enabled</kz:tcp.reuse.port>", "<tcp.bind>${member}:${port}</tcp.bind>"
	if n := strings.Count(string(text), several); n != 1 {
		t.Fatalf("the configuration names %s %d times, want once", several, n)
	}
	r := harness.NewRig(t, 2)
	file := filepath.Join(r.Dir, "mqtt.xml")
	if err := os.WriteFile(file, []byte(strings.Replace(string(text), here, several, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	uri, silent := "ws://"+r.Authority()+"/mqtt", harness.NewServer(t, r.Network+".240", func(c net.Conn) { _, _ = io.Copy(io.Discard, c) })
	r.RunRecipe(file, "balancer.example.com", map[string]string{"GATEWAY_WEB_DIRECTORY": harness.Absolute(t, harness.Recipes+"web"), "broker": silent.Addr}, []string{"mqtt"})
	for _, m := range r.Members {
		c, reply, err := harness.Knock(harness.Plain, m.Addr(), uri, "Sec-WebSocket-Protocol: mqtt, other")
		if err != nil {
			t.Fatal(err)
		}
		c.Close()
		if got := reply.Header.Get("Sec-WebSocket-Protocol"); reply.Status != 101 || got != "mqtt" {
			t.Errorf("%s: status %d, subprotocol %q; want 101 and mqtt", m.Name, reply.Status, got)
		}
	}
	for _, kind := range harness.VendorKinds {
		for _, emulated := range []bool{false, true} {
			c := r.Vendor(t, uri, vendorclient.Options{Kind: kind, NoNative: emulated, Protocols: []string{"mqtt", "other"}})
			if got := c.Protocol(); got != "mqtt" || c.Emulated() != emulated {
				t.Errorf("%v client, emulated %v, want %v: subprotocol %q, want mqtt", kind, c.Emulated(), emulated, got)
			}
		}
	}
}

// inBrowser opens web/NAME.html as the members serve it, in a tab of its own.
func inBrowser(tabs context.Context, f *harness.Fleet, name string) *harness.RecipeClient {
	f.T.Helper()
	tab, stop := chromedp.NewContext(tabs)
	f.T.Cleanup(stop)
	if err := chromedp.Do(tab, chromedp.Navigate(fmt.Sprintf("http://localhost:%d/%s.html", f.Port, name))); err != nil {
		f.T.Fatalf("%s.html: %v", name, err)
	}
	return &harness.RecipeClient{Name: name + ".html", Count: func() int {
		text, err := chromedp.Run(tab, chromedp.Evaluate[string]("document.getElementById('news').innerText"))
		if err != nil {
			f.T.Fatalf("%s.html: %v", name, err)
		}
		return harness.Greetings(text, "a browser")
	}}
}

// publishRedis greets once all subscribers are there: Redis keeps nothing for
// those who come later.
func publishRedis(t *testing.T, b *harness.Broker, subscribers int) {
	t.Helper()
	host, port, _ := net.SplitHostPort(b.Addrs["broker"])
	ask := func(words ...string) string {
		return harness.Output(t, exec.Command("redis-cli", append([]string{"-h", host, "-p", port}, words...)...))
	}
	harness.Eventually(t, harness.Patience, func() bool { return ask("pubsub", "numsub", "news") == fmt.Sprintf("news\n%d", subscribers) },
		"no %d subscribers", subscribers)
	ask("publish", "news", "hello from the server")
}

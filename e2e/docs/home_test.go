//go:build linux

package docs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
	"github.com/kzfast/kzfast/e2e/harness/manual"
)

// openShell starts a shell on a machine of its own, whose hosts file it may change. It finds
// kzfast, and a sudo that needs no password.
func openShell(t *testing.T, l *harness.Lab, hosts string) *manual.Shell {
	t.Helper()
	dir := harness.TestFolder(t)
	tools := filepath.Join(dir, "tools")
	err := errors.Join(os.Mkdir(tools, 0o755), os.Symlink(harness.Kzfast(t), filepath.Join(tools, "kzfast")),
		os.WriteFile(filepath.Join(tools, "sudo"), []byte("#!/bin/sh\nexec \"$@\"\n"), 0o755))
	if err != nil {
		t.Fatal(err)
	}
	s := &manual.Shell{Dir: dir, Input: filepath.Join(dir, "input")}
	if err := syscall.Mkfifo(s.Input, 0o600); err != nil {
		t.Fatal(err)
	}
	s.Process = harness.Start(t, dir, "shell", []string{"PATH=" + tools + ":" + os.Getenv("PATH")},
		l.Command(0, hosts, "sh", "-c", "exec bash -ex <>input")...)
	s.Run(tellMissing)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the shell said:\n%s", s.Text(0))
		}
	})
	return s
}

// tellMissing has the shell name a program that this machine does not have also where a step hides what
// its programs print.
const tellMissing = `command_not_found_handle() { echo "$1: command not found" >>/proc/$$/fd/2; return 127; }`

// TestWithChromiumGuideToTheLetter takes the steps of the two-member guide in docs/reference/kaazing.md, with the
// addresses of KAAZING Gateway's.
func TestWithChromiumGuideToTheLetter(t *testing.T) {
	t.Parallel()
	harness.InstalledChromium(t)
	l, hosts := harness.NewLab(t, 1), filepath.Join(harness.TestFolder(t), "hosts")
	if err := os.WriteFile(hosts, []byte("127.0.0.1 localhost\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	_, page, _ := strings.Cut(string(harness.ReadFile(t, "../docs/reference/kaazing.md")), "\n## The two-member guide")
	next := func(language string) string {
		t.Helper()
		_, rest, found := strings.Cut(page, "```"+language+"\n")
		block, rest, _ := strings.Cut(rest, "```\n")
		if !found {
			t.Fatalf("the guide in docs/reference/kaazing.md has no more blocks of %s", language)
		}
		page = rest
		return block
	}
	s := openShell(t, l, hosts)
	for range 3 { // names and addresses, a home, the first member
		s.Run(next("sh"))
	}
	s.Says("gateway/log/member-1.log", harness.Started)
	s.Run(next("sh")) // the second
	s.Says("gateway/log/member-1.log", next("text"))

	ctx := chrome.NewBrowserBy(t, func(argv ...string) []string { return l.Command(0, hosts, argv...) })
	chrome.Do(t, ctx, "open the Command Center", chromedp.EmulateViewport(1280, 900), chromedp.Navigate("http://example.com:8000/commandcenter"))
	chrome.LogIn(t, ctx, "admin", s.Password("gateway"))
	chrome.Until(t, ctx, chrome.Shows("[data-test=sentence]", "Connected to a cluster. Members: 2"))

	chrome.Do(t, ctx, "open the start page", chromedp.Navigate("http://example.com:8001/"))
	chrome.Until(t, ctx, `document.getElementById('center').href === 'http://example.com:8000/commandcenter/'`)
	follow(t, ctx, "Demos")
	follow(t, ctx, "WebSocket")
	echoed(t, ctx, "by a plain WebSocket")
	chrome.Do(t, ctx, "go back", chromedp.Navigate("http://example.com:8001/demo/"))
	follow(t, ctx, "A client that reconnects")
	echoed(t, ctx, "by our client")

	s.Run(next("sh")) // drain
	chrome.Until(t, ctx, answeredBy("ws://member2.example.com:8001/echo"))
	if seen, _ := chromedp.Run(ctx, chromedp.TextContent("#log")); strings.Contains(seen, "waiting") {
		t.Errorf("the page lost its connection to a member that drained: %s", seen)
	}
	killed := time.Now()
	s.Run(next("sh"))
	chrome.Until(t, ctx, answeredBy("ws://member1.example.com:8001/echo"))
	t.Logf("the page is at the other member %.2f s after kill -9", time.Since(killed).Seconds())
	echoed(t, ctx, "after a member was lost")
	chrome.Do(t, ctx, "open the Command Center again", chromedp.Navigate("http://example.com:8000/commandcenter"))
	chrome.Until(t, ctx, chrome.Shows("[data-test=alarms]", "has failed"))
	s.Run(next("sh")) // clean up
}

// follow opens the page to which a link with that text leads.
func follow(t *testing.T, ctx context.Context, text string) {
	t.Helper()
	uri, err := chromedp.Run(ctx, chromedp.Evaluate[string](fmt.Sprintf(`[...document.links].find((a) => a.textContent === %q).href`, text)))
	if err != nil {
		t.Fatalf("no link %s: %v", text, err)
	}
	chrome.Do(t, ctx, "follow "+text, chromedp.Navigate(uri))
}

// echoed sends a text with the form of a demo.
func echoed(t *testing.T, ctx context.Context, text string) {
	t.Helper()
	chrome.Until(t, ctx, chrome.Shows("#log", "connected to ws://"))
	chrome.Do(t, ctx, "send", chromedp.SetValue("#text", text), chromedp.Click("#form button"))
	chrome.Until(t, ctx, chrome.Shows("#log", "received: "+text))
}

// answeredBy is the condition that our client's demo names a member.
func answeredBy(uri string) string {
	return fmt.Sprintf(`document.getElementById('member').textContent === %q`, uri)
}

// TestWithChromiumNewHome does what kzfast init says, in a fresh folder, on a machine without a hosts file
// of its own.
func TestWithChromiumNewHome(t *testing.T) {
	t.Parallel()
	harness.InstalledChromium(t)
	l := harness.NewLab(t, 1)
	s := openShell(t, l, "/etc/hosts")
	s.Run("kzfast init gateway | tee said")
	said := string(harness.ReadFile(t, filepath.Join(s.Dir, "said")))
	commands := regexp.MustCompile(`(?m)^  (gateway/bin/.*)$`).FindAllStringSubmatch(said, -1)
	if len(commands) != 3 || !strings.Contains(said, s.Password("gateway")) {
		t.Fatalf("%d commands in:\n%s", len(commands), said)
	}
	for i, c := range commands {
		s.Run(fmt.Sprintf("%s > %d.log &\np%d=$!", c[1], i, i))
		s.Says(harness.Itoa(i)+".log", harness.Started)
	}
	ctx := chrome.NewBrowserBy(t, func(argv ...string) []string { return l.Command(0, "/etc/hosts", argv...) })
	chrome.Do(t, ctx, "open the gateway", chromedp.Navigate("http://localhost:8000/demo/websocket.html"))
	echoed(t, ctx, "one gateway")
	s.Run("curl -s --cacert gateway/conf/authority.pem https://localhost:9000/ | grep Demos")
	s.Run("curl -sf --cacert gateway/conf/authority.pem https://localhost:9000/commandcenter/ | grep 'Command Center'") // the start page's link

	chrome.Do(t, ctx, "open the cluster", chromedp.Navigate("http://localhost:8001/demo/client.html"))
	echoed(t, ctx, "two members")
	first, second := answeredBy("ws://127.0.0.4:8001/echo"), answeredBy("ws://127.0.0.5:8001/echo")
	dead := 1
	if at, err := chromedp.Run(ctx, chromedp.Evaluate[bool](second)); err != nil {
		t.Fatal(err)
	} else if at {
		dead, second = 2, first
	}
	s.Run(fmt.Sprintf("kill -9 $p%d", dead))
	chrome.Until(t, ctx, second)
	echoed(t, ctx, "one member")
}

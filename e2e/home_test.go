//go:build linux

package e2e

import (
	"cmp"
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
)

// A shell is a person's: it gets one step after the other, and ends at the first that fails.
type shell struct {
	*process
	dir   string
	input string   // a pipe
	pipe  *os.File // the same, once something was written
	steps int
	slow  time.Duration // how long a step may take; 0: patience
}

// openShell starts a shell on a machine of its own, whose hosts file it may change. It finds
// kzfast, and a sudo that needs no password.
func openShell(t *testing.T, l *lab, hosts string) *shell {
	t.Helper()
	dir := testFolder(t)
	tools := filepath.Join(dir, "tools")
	err := errors.Join(os.Mkdir(tools, 0o755), os.Symlink(kzfast(t), filepath.Join(tools, "kzfast")),
		os.WriteFile(filepath.Join(tools, "sudo"), []byte("#!/bin/sh\nexec \"$@\"\n"), 0o755))
	if err != nil {
		t.Fatal(err)
	}
	s := &shell{dir: dir, input: filepath.Join(dir, "input")}
	if err := syscall.Mkfifo(s.input, 0o600); err != nil {
		t.Fatal(err)
	}
	s.process = start(t, dir, "shell", []string{"PATH=" + tools + ":" + os.Getenv("PATH")},
		l.command(0, hosts, "sh", "-c", "exec bash -ex <>input")...)
	s.run(tellMissing)
	t.Cleanup(func() {
		syscall.Kill(-s.cmd.Process.Pid, syscall.SIGKILL) // with what it has started
		if t.Failed() {
			t.Logf("the shell said:\n%s", s.text(0))
		}
	})
	return s
}

// tellMissing has the shell name a program that this machine does not have also where a step hides what
// its programs print.
const tellMissing = `command_not_found_handle() { echo "$1: command not found" >>/proc/$$/fd/2; return 127; }`

var missing = regexp.MustCompile(`(?m)(\S+): command not found$`)

// run takes a step and waits for its end. The test is skipped if that needs a program that this machine
// does not have.
func (s *shell) run(step string) {
	s.t.Helper()
	if said, ok := s.try(step); !ok {
		s.skipWithout(said)
		s.t.Fatalf("this step fails or does not end:\n%s", step)
	}
}

// skipWithout skips the test if a step has said that it misses a program.
func (s *shell) skipWithout(said string) {
	s.t.Helper()
	if m := missing.FindStringSubmatch(said); m != nil {
		pkg, known := packages[m[1]]
		if !known {
			s.t.Fatalf("there is no program %s here; if a package brings it, name that in packages_test.go", m[1])
		}
		installed(s.t, m[1], pkg)
	}
}

// try answers what a step has printed, and whether it came to its end.
func (s *shell) try(step string) (said string, ok bool) {
	s.t.Helper()
	s.steps++
	end, from := fmt.Sprintf(`\nstep %d is done\n`, s.steps), s.mark()
	if s.pipe == nil { // open for both, it does not wait for a shell that has ended already
		var err error
		if s.pipe, err = os.OpenFile(s.input, os.O_RDWR, 0); err != nil {
			s.t.Fatal(err)
		}
		s.t.Cleanup(func() { s.pipe.Close() })
	}
	if _, err := s.pipe.WriteString(step + "\nprintf '" + end + "'\n"); err != nil {
		s.t.Fatal(err)
	}
	end = strings.ReplaceAll(end, `\n`, "\n")
	holds(cmp.Or(s.slow, patience), func() bool {
		over := s.ended()
		said, _, ok = strings.Cut(s.text(from), end)
		return ok || over || missing.MatchString(said)
	})
	return said, ok
}

// says waits until a file below the shell's folder has the text.
func (s *shell) says(name, text string) {
	s.t.Helper()
	eventually(s.t, patience, func() bool {
		b, _ := os.ReadFile(filepath.Join(s.dir, name))
		return strings.Contains(string(b), text)
	}, "%s does not say %q", name, text)
}

// password finds that of the administrator in a home.
func (s *shell) password(home string) string {
	s.t.Helper()
	m := regexp.MustCompile(`<name>admin</name>\s*<password>(.*)</password>`).FindSubmatch(readFile(s.t, filepath.Join(s.dir, home, "conf/jaas-config.xml")))
	if m == nil {
		s.t.Fatal("no administrator")
	}
	return string(m[1])
}

// TestWithChromiumGuideToTheLetter takes the steps of the two-member guide in docs/reference/kaazing.md, with the
// addresses of KAAZING Gateway's.
func TestWithChromiumGuideToTheLetter(t *testing.T) {
	t.Parallel()
	installedChromium(t)
	l, hosts := newLab(t, 1), filepath.Join(testFolder(t), "hosts")
	if err := os.WriteFile(hosts, []byte("127.0.0.1 localhost\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	_, page, _ := strings.Cut(string(readFile(t, "../docs/reference/kaazing.md")), "\n## The two-member guide")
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
		s.run(next("sh"))
	}
	s.says("gateway/log/member-1.log", started)
	s.run(next("sh")) // the second
	s.says("gateway/log/member-1.log", next("text"))

	ctx := newBrowserBy(t, func(argv ...string) []string { return l.command(0, hosts, argv...) })
	do(t, ctx, "open the Command Center", chromedp.EmulateViewport(1280, 900), chromedp.Navigate("http://example.com:8000/commandcenter"))
	logIn(t, ctx, "admin", s.password("gateway"))
	until(t, ctx, shows("[data-test=sentence]", "Connected to a cluster. Members: 2"))

	do(t, ctx, "open the start page", chromedp.Navigate("http://example.com:8001/"))
	until(t, ctx, `document.getElementById('center').href === 'http://example.com:8000/commandcenter/'`)
	follow(t, ctx, "Demos")
	follow(t, ctx, "WebSocket")
	echoed(t, ctx, "by a plain WebSocket")
	do(t, ctx, "go back", chromedp.Navigate("http://example.com:8001/demo/"))
	follow(t, ctx, "A client that comes back")
	echoed(t, ctx, "by our client")

	s.run(next("sh")) // drain
	until(t, ctx, answeredBy("ws://member2.example.com:8001/echo"))
	if seen, _ := chromedp.Run(ctx, chromedp.TextContent("#log")); strings.Contains(seen, "waiting") {
		t.Errorf("the page lost its connection to a member that drained: %s", seen)
	}
	killed := time.Now()
	s.run(next("sh"))
	until(t, ctx, answeredBy("ws://member1.example.com:8001/echo"))
	t.Logf("the page is at the other member %.2f s after kill -9", time.Since(killed).Seconds())
	echoed(t, ctx, "after a member was lost")
	do(t, ctx, "open the Command Center again", chromedp.Navigate("http://example.com:8000/commandcenter"))
	until(t, ctx, shows("[data-test=alarms]", "has failed"))
	s.run(next("sh")) // clean up
}

// follow opens the page to which a link with that text leads.
func follow(t *testing.T, ctx context.Context, text string) {
	t.Helper()
	uri, err := chromedp.Run(ctx, chromedp.Evaluate[string](fmt.Sprintf(`[...document.links].find((a) => a.textContent === %q).href`, text)))
	if err != nil {
		t.Fatalf("no link %s: %v", text, err)
	}
	do(t, ctx, "follow "+text, chromedp.Navigate(uri))
}

// echoed sends a text with the form of a demo.
func echoed(t *testing.T, ctx context.Context, text string) {
	t.Helper()
	until(t, ctx, shows("#log", "connected to ws://"))
	do(t, ctx, "send", chromedp.SetValue("#text", text), chromedp.Click("#form button"))
	until(t, ctx, shows("#log", "received: "+text))
}

// answeredBy is the condition that our client's demo names a member.
func answeredBy(uri string) string {
	return fmt.Sprintf(`document.getElementById('member').textContent === %q`, uri)
}

// TestWithChromiumNewHome does what kzfast init says, in a fresh folder, on a machine without a hosts file
// of its own.
func TestWithChromiumNewHome(t *testing.T) {
	t.Parallel()
	installedChromium(t)
	l := newLab(t, 1)
	s := openShell(t, l, "/etc/hosts")
	s.run("kzfast init gateway | tee said")
	said := string(readFile(t, filepath.Join(s.dir, "said")))
	commands := regexp.MustCompile(`(?m)^  (gateway/bin/.*)$`).FindAllStringSubmatch(said, -1)
	if len(commands) != 3 || !strings.Contains(said, s.password("gateway")) {
		t.Fatalf("%d commands in:\n%s", len(commands), said)
	}
	for i, c := range commands {
		s.run(fmt.Sprintf("%s > %d.log &\np%d=$!", c[1], i, i))
		s.says(itoa(i)+".log", started)
	}
	ctx := newBrowserBy(t, func(argv ...string) []string { return l.command(0, "/etc/hosts", argv...) })
	do(t, ctx, "open the gateway", chromedp.Navigate("http://localhost:8000/demo/websocket.html"))
	echoed(t, ctx, "one gateway")
	s.run("curl -s --cacert gateway/conf/authority.pem https://localhost:9000/ | grep Demos")

	do(t, ctx, "open the cluster", chromedp.Navigate("http://localhost:8001/demo/client.html"))
	echoed(t, ctx, "two members")
	first, second := answeredBy("ws://127.0.0.4:8001/echo"), answeredBy("ws://127.0.0.5:8001/echo")
	dead := 1
	if at, err := chromedp.Run(ctx, chromedp.Evaluate[bool](second)); err != nil {
		t.Fatal(err)
	} else if at {
		dead, second = 2, first
	}
	s.run(fmt.Sprintf("kill -9 $p%d", dead))
	until(t, ctx, second)
	echoed(t, ctx, "one member")
}

//go:build linux

package browser

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

var film = flag.String("film", "", "film the demo into this file, an animated WebP: make film")

// TestFilm films what a visitor of the demo sees when he kills the member that answers him: the
// page in his browser, and below it the terminal.
func TestFilm(t *testing.T) {
	if *film == "" {
		t.Skip("the film of the demo is made by make film")
	}
	encoder := harness.Installed(t, "img2webp", "webp")
	ctx := chrome.NewBrowser(t)
	d := runDemo(t, "--clients", "40")
	d.formed(t)
	chrome.Do(t, ctx, "open the page", chromedp.EmulateViewport(1120, 660), chromedp.Navigate(d.uri(t, "Demo page")))
	chrome.Until(t, ctx, `document.getElementById('connection').dataset.state === 'open'`)
	chrome.Do(t, ctx, "show the terminal", chromedp.Evaluate[chromedp.Void](showTerminal))

	c := &camera{t: t, ctx: ctx, demo: d, dir: t.TempDir()}
	c.film(3 * time.Second)
	name, err := chromedp.Run(ctx, chromedp.Evaluate[string](`document.getElementById('member').firstChild.textContent`))
	if err != nil {
		t.Fatal(err)
	}
	c.press(strings.TrimPrefix(name, "member-"), "kill -9 "+name)
	c.film(5 * time.Second)
	c.press("r", "restart it")
	c.film(4 * time.Second)
	c.develop(encoder, *film)
}

// showTerminal covers the lower end of the page with the terminal. The page's policy allows a
// script to set styles, and no others.
const showTerminal = `(() => {
	const terminal = document.createElement('pre');
	terminal.id = 'terminal';
	terminal.style.cssText = 'position: fixed; inset: auto 0 0 0; height: 190px; margin: 0; padding: 14px 24px; box-sizing: border-box; overflow: hidden;' +
		'background: #101827; color: #d8dee9; font: 15px/23px "DejaVu Sans Mono", monospace';
	document.body.append(terminal);
	document.documentElement.style.overflow = 'hidden';
})()`

// rows is how many lines the terminal shows.
const rows = 7

// A camera takes pictures of the page, each with the last lines of the demo.
type camera struct {
	t     *testing.T
	ctx   context.Context
	demo  *demoRun
	dir   string
	taken []time.Time
	typed []typed
}

// typed is a key, where the demo's output had come to, and what the key does.
type typed struct {
	at   int
	line string
}

func (c *camera) press(key, what string) {
	c.typed = append(c.typed, typed{c.demo.Mark(), fmt.Sprintf("[%s]  %s\n", key, what)})
	c.demo.press(c.t, key)
}

// screen is what a terminal would show.
func (c *camera) screen() string {
	text := c.demo.Text(0)
	for i := len(c.typed) - 1; i >= 0; i-- {
		at := c.typed[i].at
		text = text[:at] + c.typed[i].line + text[at:]
	}
	_, text, _ = strings.Cut(text, "\n\ncluster formed")
	all := strings.Split(strings.TrimSpace("$ kzfast demo\ncluster formed"+text), "\n")
	return strings.Join(all[max(0, len(all)-rows):], "\n")
}

func (c *camera) film(length time.Duration) {
	c.t.Helper()
	for end := time.Now().Add(length); time.Now().Before(end); {
		text, _ := json.Marshal(c.screen())
		chrome.Do(c.t, c.ctx, "write to the terminal", chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`void (document.getElementById('terminal').textContent = %s)`, text)))
		c.taken = append(c.taken, time.Now())
		shot, err := chromedp.Run(c.ctx, chromedp.CaptureScreenshot())
		if err != nil {
			c.t.Fatal(err)
		}
		if err := os.WriteFile(c.frame(len(c.taken)-1), shot, 0o600); err != nil {
			c.t.Fatal(err)
		}
		time.Sleep(time.Until(c.taken[len(c.taken)-1].Add(100 * time.Millisecond)))
	}
}

func (c *camera) frame(i int) string { return filepath.Join(c.dir, fmt.Sprintf("%04d.png", i)) }

// develop makes one file of the pictures, each as long as it was true.
func (c *camera) develop(encoder, file string) {
	c.t.Helper()
	args := []string{"-loop", "0", "-mixed", "-q", "40", "-m", "4"}
	for i, at := range c.taken {
		length := 3 * time.Second // of the last one
		if i+1 < len(c.taken) {
			length = c.taken[i+1].Sub(at)
		}
		args = append(args, "-d", harness.Itoa(int(length.Milliseconds())), c.frame(i))
	}
	harness.Output(c.t, exec.Command(encoder, append(args, "-o", file)...))
	c.t.Logf("%d pictures in %s", len(c.taken), file)
}

//go:build linux

package browser

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

// reactApp is what surrounds the lines of client/js/README.md in somebody's application.
const reactApp = `
import { StrictMode, useEffect, useState } from 'react';
import { createRoot } from 'react-dom/client';

function App() {
  const [message, setMessage] = useState('');
  /* here */
  return <p>{message}</p>;
}

createRoot(document.getElementById('root')).render(<StrictMode><App /></StrictMode>);
`

// A jsProject is somebody's folder with the npm package installed as its README says.
type jsProject struct {
	t   *testing.T
	dir string
}

func newJSProject(t *testing.T) *jsProject {
	t.Helper()
	harness.Need(t, harness.NodeModules)
	dir, err := os.MkdirTemp("node", "app-") // below the packages of React, the bundlers and others
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	p := &jsProject{t, harness.Absolute(t, dir)}
	p.write("package.json", `{"type": "module"}`)
	if err := os.Symlink(harness.Absolute(t, ".."), filepath.Join(p.dir, "kzfast")); err != nil {
		t.Fatal(err)
	}
	p.run("sh", "-ec", codeBlock(t, "../client/js/README.md", "sh"))
	return p
}

func (p *jsProject) write(name, text string) {
	p.t.Helper()
	file := filepath.Join(p.dir, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		p.t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		p.t.Fatal(err)
	}
}

func (p *jsProject) run(name string, args ...string) {
	p.t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir = p.dir
	cmd.Env = append(os.Environ(), "npm_config_offline=true")
	harness.Output(p.t, cmd)
}

// codeBlock is the first block of a page that begins with this language and title.
func codeBlock(t *testing.T, page, begins string) string {
	t.Helper()
	m := regexp.MustCompile("(?s)\n```" + regexp.QuoteMeta(begins) + "[^\n]*\n(.*?)```\n").FindSubmatch(harness.ReadFile(t, page))
	if m == nil {
		t.Fatalf("%s has no block of %s", page, begins)
	}
	return string(m[1])
}

// TestWithBundlers does what client/js/README.md says: it installs the package, has its React
// application and its page made by bundlers, and opens these and the page without any in Chromium.
// One page may connect to the public address alone. Each member dies once.
func TestWithBundlers(t *testing.T) {
	t.Parallel()
	harness.InstalledChromium(t)
	p := newJSProject(t)
	block := func(language string) string { return codeBlock(t, "../client/js/README.md", language) }
	effect := strings.NewReplacer("wss://gateway.example.com/news", "/echo", "setMessage(event.data)", "setMessage((was) => was + event.data + ' ')").Replace(block("jsx"))
	p.write("main.jsx", block("js")+strings.Replace(reactApp, "/* here */", effect, 1))
	p.write("index.html", `<!doctype html><div id="root"></div><script type="module" src="./main.jsx"></script>`)
	p.run("../node_modules/.bin/vite", "build", "--base", "./", "--outDir", "site/vite")
	// Strict mode shows in development only: React begins and ends each effect once more.
	p.run("../node_modules/.bin/esbuild", "main.jsx", "--bundle", "--jsx=automatic", `--define:process.env.NODE_ENV="development"`, "--outfile=site/strict/main.js")
	p.write("site/strict/index.html", `<!doctype html><div id="root"></div><script src="main.js"></script>`)
	body, script, _ := strings.Cut(block("html"), `<script src="kzfast.min.js"></script>`+"\n<script>")
	p.write("page.js", block("js")+strings.NewReplacer("kzfast.", "", "</script>", "").Replace(script))
	p.run("../node_modules/.bin/webpack", "--mode=production", "--entry=./page.js", "--output-path=site/webpack")
	p.write("site/webpack/index.html", body+`<script src="main.js"></script>`) // without a charset
	p.write("site/index.html", block("html"))
	p.run("cp", "kzfast/client/js/dist/kzfast.min.js", "site")

	f := harness.NewFleet(t, harness.FleetSpec{Members: 2, Shared: true, Discovery: harness.Multicast, Extra: harness.PagesIn(filepath.Join(p.dir, "site"))})
	p.write("site/policy.html", strings.NewReplacer(
		"<!doctype html>", `<!doctype html><meta http-equiv="Content-Security-Policy" content="connect-src ws://`+f.Authority()+`">`,
		"socket.onopen", `socket.onclose = () => log.append('closed\n');`+"\n  socket.onopen").Replace(block("html")))
	f.Start()
	browser := chrome.NewBrowser(t)
	chrome.Do(t, browser, "start the browser")
	open := func(page, condition string) context.Context {
		tab, end := chromedp.NewContext(browser)
		t.Cleanup(end)
		chrome.Do(t, tab, "open "+page, chromedp.Navigate("http://"+f.Authority()+"/"+page))
		chrome.Until(t, tab, condition)
		return tab
	}
	const said, log = `document.querySelector('p')?.textContent`, `document.getElementById('log').textContent`
	apps := make(map[string]context.Context)
	for _, name := range []string{"vite", "strict"} {
		apps[name] = open(name+"/index.html", said+` === 'subscribe '`)
	}
	var pages []context.Context
	for _, page := range []string{"index.html", "webpack/index.html", "policy.html"} {
		tab := open(page, log+` === 'connected\n'`)
		pages = append(pages, tab)
		chrome.Do(t, tab, "say something", chromedp.SendKeys(chromedp.CSS("input"), "hello\r"))
		chrome.Until(t, tab, log+` === 'connected\nhello\n'`)
	}
	for _, m := range f.Members {
		m.Kill()
		m.Start()
		f.Formed(f.Members...)
	}
	for name, tab := range apps {
		t.Log(name)
		chrome.Until(t, tab, said+`.split(' ').length > 2`)
	}
	for _, tab := range pages {
		chrome.Until(t, tab, log+`.split('connected').length > 2`)
	}
}

// TestWithLibrariesOfPages gives our socket to the libraries of message brokers as docs/reference/client-libraries.md
// does. When its member dies, the library makes the next one; none is left behind.
func TestWithLibrariesOfPages(t *testing.T) {
	t.Parallel()
	harness.InstalledChromium(t)
	p := newJSProject(t)
	browser := chrome.NewBrowser(t)
	chrome.Do(t, browser, "start the browser")
	for _, l := range []struct {
		path, recipe string
		broker       func(*testing.T, *harness.Fleet) map[string]string
	}{
		{"stomp", "rabbitmq", stompBroker},
		{"mqtt", "mqtt", func(t *testing.T, f *harness.Fleet) map[string]string { return harness.Mosquitto(t, f).Addrs }},
	} {
		path := l.path
		p.write(path+".js", `import { ReconnectingWebSocket as Socket } from 'kzfast';
const sockets = window.sockets = [];
class ReconnectingWebSocket extends Socket {
  constructor(...args) { super(...args); sockets.push(this); }
}
`+strings.Replace(codeBlock(t, "../docs/reference/client-libraries.md", `js title="`+path), "import { ReconnectingWebSocket } from 'kzfast';\n", "", 1)+"window.client = client;\n")
		p.run("../node_modules/.bin/esbuild", path+".js", "--bundle", "--minify", "--format=esm", "--outfile=site/"+path+".js")
		p.write("site/"+path+".html", `<!doctype html><pre id="log"></pre><script type="module" src="`+path+`.js"></script>`)
		t.Run(path, func(t *testing.T) {
			t.Parallel()
			f := harness.NewFleet(t, harness.FleetSpec{Members: 2})
			parameters := l.broker(t, f)
			parameters["GATEWAY_WEB_DIRECTORY"] = filepath.Join(p.dir, "site")
			f.RunRecipe(harness.Absolute(t, harness.Recipes+"conf/"+l.recipe+".xml"), "localhost", parameters, []string{path})
			tab, end := chromedp.NewContext(browser)
			t.Cleanup(end)
			chrome.Do(t, tab, "open "+path, chromedp.Navigate(fmt.Sprintf("http://localhost:%d/%s.html", f.Port, path)))
			const greetings = `document.getElementById('log').textContent.split('hello').length - 1`
			chrome.Until(t, tab, greetings+` === 1`)
			member, err := chromedp.Run(tab, chromedp.Evaluate[string](`sockets.at(-1).member`))
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range f.Members {
				if strings.Contains(member, m.Addr()) {
					m.Kill()
				}
			}
			chrome.Until(t, tab, greetings+` === 2`)
			chrome.Until(t, tab, `sockets.filter((s) => s.readyState < 3).length === 1`)
			chrome.Until(t, tab, `(client.deactivate?.() ?? client.end()) && sockets.every((s) => s.readyState === 3)`)
		})
	}
}

// stompBroker sends each message back to its client. RabbitMQ, which the recipe is for, takes a minute to start.
func stompBroker(t *testing.T, f *harness.Fleet) map[string]string {
	s := harness.NewServer(t, f.Network+".201", func(c net.Conn) {
		defer c.Close()
		subscription := ""
		for r := bufio.NewReader(c); ; {
			frame, err := r.ReadString(0)
			if err != nil {
				return
			}
			head, body, _ := strings.Cut(strings.TrimLeft(frame, "\n"), "\n\n")
			switch command, headers, _ := strings.Cut(head, "\n"); command {
			case "CONNECT":
				fmt.Fprint(c, "CONNECTED\nversion:1.2\n\n\x00")
			case "SUBSCRIBE":
				subscription = regexp.MustCompile(`(?m)^id:(.*)$`).FindStringSubmatch(headers)[1]
			case "DISCONNECT":
				fmt.Fprintf(c, "RECEIPT\nreceipt-id:%s\n\n\x00", regexp.MustCompile(`(?m)^receipt:(.*)$`).FindStringSubmatch(headers)[1])
			case "SEND":
				fmt.Fprintf(c, "MESSAGE\nsubscription:%s\nmessage-id:1\ndestination:/topic/news\n\n%s", subscription, body)
			}
		}
	})
	return map[string]string{"stomp": s.Addr}
}

// TestWithVitest runs the files of docs/reference/client-libraries.md, and a test that lasts while each member dies once,
// in the environments that people choose for their pages.
func TestWithVitest(t *testing.T) {
	t.Parallel()
	p := newJSProject(t)
	for _, name := range []string{"chat.test.js", "headers.js"} {
		p.write("test/"+name, codeBlock(t, "../docs/reference/client-libraries.md", `js title="`+name+`"`))
	}
	p.write("test/members.test.js", string(harness.ReadFile(t, "node/vitest/members.test.js")))
	f := harness.NewFleet(t, harness.FleetSpec{Members: 2, Shared: true, Discovery: harness.Multicast})
	f.Start()
	var runs []*harness.Process
	for _, environment := range []string{"happy-dom", "jsdom"} {
		runs = append(runs, harness.Start(t, f.Dir, environment, []string{"URI=" + f.URI()}, harness.Absolute(t, "node/node_modules/.bin/vitest"), "run",
			"--environment="+environment, "--root="+p.dir, "--dir="+filepath.Join(p.dir, "test"), "--disable-console-intercept", fmt.Sprintf("--testTimeout=%d", harness.DemoPatience.Milliseconds())))
	}
	for _, r := range runs {
		r.WaitFor("it is connected", 0, harness.DemoPatience)
	}
	for _, m := range f.Members {
		m.Kill()
		m.Start()
		f.Formed(f.Members...)
	}
	for _, r := range runs {
		r.Exit(harness.DemoPatience)
		if !strings.Contains(r.Text(0), "3 passed") {
			t.Errorf("%s:\n%s", r.Name, r.Tail(40))
		}
	}
}

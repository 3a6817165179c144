//go:build linux

package restarts

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
)

// nodeClients are WebSockets of the library ws, and keep-alive requests of Node's http, which repeats none by itself.
func nodeClients(r *run) {
	const sockets = 6
	for i := range sockets {
		r.ledger.addResident(fmt.Sprint("node-socket-", i))
	}
	r.ledger.addResident("node-requests")
	r.startScript("node/crowd.js", r.socketURL(), r.pagesURL(), harness.Itoa(sockets))
}

// startScript runs a Node program whose output is events. Each line of its input has the addresses of the public host.
func (r *run) startScript(file string, args ...string) {
	theirInput, input, err := os.Pipe()
	must(r.t, err)
	defer theirInput.Close()
	output, theirOutput, err := os.Pipe()
	must(r.t, err)
	defer theirOutput.Close()
	argv := append([]string{harness.Installed(r.t, "node", "nodejs"), harness.Absolute(r.t, file)}, args...)
	connect := func(cmd *exec.Cmd) { cmd.Stdin, cmd.Stdout = theirInput, theirOutput }
	script := harness.StartWith(r.t, r.rig.Dir, "node", connect, argv...)

	r.clients.Go(func() {
		defer script.Kill()
		defer input.Close()
		for r.ctx.Err() == nil {
			ips, epoch := r.addresses.lookup()
			fmt.Fprintln(input, strings.Join(ips, " "))
			select {
			case <-epoch.Done():
			case <-r.ctx.Done():
			case <-script.Done:
				r.t.Errorf("%s has ended:\n%s", file, script.Tail(10))
				return
			}
		}
	})
	r.clients.Go(func() {
		defer output.Close()
		for lines := bufio.NewScanner(output); lines.Scan(); {
			r.addEvent(lines.Text())
		}
	})
}

func (r *run) addEvent(line string) {
	var e event
	if err := json.Unmarshal([]byte(line), &e); err != nil {
		r.t.Errorf("a script has printed %q: %v", line, err)
	}
	r.ledger.add(e)
}

// browserPage keeps a WebSocket open and a session alive, with the browser's own cookies.
const browserPage = `{
	const note = (client, kind, detail) => console.log(JSON.stringify({client, kind, detail}))
	const connect = () => {
		let isServed = false
		const socket = new WebSocket(%q)
		socket.onmessage = message => {
			isServed = true
			note('chromium-socket', 'served', message.data)
		}
		socket.onclose = close => {
			note('chromium-socket', isServed ? 'disconnected' : 'failed', 'close code ' + close.code)
			setTimeout(connect, 500)
		}
	}
	const request = async () => {
		try {
			const response = await fetch(%q, {cache: 'no-store'})
			if (response.headers.has(%q)) note('chromium-session', 'lost-session', '')
			note('chromium-session', response.ok ? 'served' : 'failed', response.ok ? await response.text() : 'status ' + response.status)
		} catch (error) {
			note('chromium-session', 'failed', error.message)
		}
		setTimeout(request, 500)
	}
	connect()
	request()
}`

// chromiumUser is a page in Chromium. The browser knows one address of the public host, and does not follow it if it floats.
func chromiumUser(r *run) {
	ips, _ := r.addresses.lookup()
	tab := chrome.Browser(r.t, "MAP "+publicHost+" "+ips[0]+", MAP * ~NOTFOUND")
	chrome.Do(r.t, tab, "open the page", chromedp.Navigate(r.pagesURL()))
	r.ledger.addResident("chromium-socket")
	r.ledger.addResident("chromium-session")

	listening, stop := context.WithCancel(tab)
	context.AfterFunc(r.ctx, stop)
	messages := chromedp.Console(listening)
	r.clients.Go(func() {
		for m, err := range messages {
			if err != nil {
				return
			}
			if strings.HasPrefix(m.Text, "{") { // The browser prints its own errors too.
				r.addEvent(m.Text)
			}
		}
	})
	_, err := chromedp.Run(tab, chromedp.Evaluate[any](fmt.Sprintf(browserPage+"; true", r.socketURL(), sessionPath, lostSessionHeader)))
	must(r.t, err)
}

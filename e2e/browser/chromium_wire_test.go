//go:build linux

package browser

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// echoScript opens a WebSocket and echoes texts and binaries.
const echoScript = `
	const open = url => new Promise((ok, bad) => {
		const ws = new WebSocket(url);
		ws.binaryType = 'arraybuffer';
		ws.onopen = () => ok(ws);
		ws.onclose = e => bad(new Error('closed ' + e.code));
	});
	const next = ws => new Promise((ok, bad) => {
		ws.onmessage = e => ok(e.data);
		ws.onclose = e => bad(new Error('closed ' + e.code));
	});
	const closed = ws => new Promise(ok => { ws.onclose = e => ok({code: e.code, reason: e.reason, clean: e.wasClean}); });
	const echo = async (ws, data) => {
		const due = next(ws);
		ws.send(data);
		const got = await due;
		const same = typeof data === 'string' ? got === data :
			got.byteLength === data.byteLength && new Uint8Array(got).every((c, i) => c === new Uint8Array(data)[i]);
		if (!same) throw new Error('echo differs');
	};
`

// TestWithChromiumOnTheWire is the part of the wire that only a browser can judge.
func TestWithChromiumOnTheWire(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	m := r.Members[0]
	two := harness.NewRig(t, 2)
	ctx := chrome.Browser(t, "MAP balancer.example.com "+two.Members[0].IP)
	st := backend.NewStation(t, r.Network+".240")
	r.Run(0, r.Pages("{ip}")+harness.Svc("echo", "echo", "ws", "/echo", "", "")+
		harness.Svc("packed", "echo", "ws", "/packed", "", harness.Options("kz:ws.compression", "enabled"))+
		harness.Svc("mild", "echo", "ws", "/mild", "", harness.Options("ws.inactivity.timeout", "1s"))+
		backend.BroadcastOf("/news", "tcp://"+st.Addr))
	page := "http://" + m.Addr() + "/"
	for path, extension := range map[string]string{"/echo": "", "/packed": "permessage-deflate"} {
		t.Run("websocket "+path[1:], func(t *testing.T) {
			t.Parallel()
			var got struct {
				Extensions string
				Closed     struct {
					Code   int
					Reason string
					Clean  bool
				}
			}
			chrome.Script(t, ctx, page, echoScript+`
				const ws = await open('ws://'+location.host+'`+path+`');
				await echo(ws, 'grüße €');
				for (const n of [0, 1, 125, 126, 65535, 65536, 131072]) {
					await echo(ws, 'x'.repeat(n));
					await echo(ws, new Uint8Array(n).map((_, i) => i * 7).buffer);
				}
				for (let i = 0; i < 200; i++) await echo(ws, 'message number ' + i + ' of a stream that compresses well');
				const extensions = ws.extensions, end = closed(ws);
				ws.close(4321, 'over');
				return {extensions, closed: await end};`, &got)
			name, _, _ := strings.Cut(got.Extensions, ";")
			if name != extension {
				t.Errorf("extensions %q, want %q", got.Extensions, extension)
			}
			if got.Closed.Code != 4321 || got.Closed.Reason != "over" || !got.Closed.Clean {
				t.Errorf("onclose: %+v", got.Closed)
			}
		})
	}
	t.Run("alive by pings", func(t *testing.T) {
		t.Parallel()
		var got bool
		chrome.Script(t, ctx, page, echoScript+`
			const ws = await open('ws://'+location.host+'/mild');
			await new Promise(ok => setTimeout(ok, 3000));
			await echo(ws, 'still here');
			return true;`, &got)
	})
	t.Run("subprotocol nobody speaks", func(t *testing.T) {
		t.Parallel()
		var got string
		chrome.Script(t, ctx, page, `return await new Promise(ok => {
			const ws = new WebSocket('ws://'+location.host+'/echo', ['unheard.of']);
			ws.onopen = () => ok('open');
			ws.onclose = e => ok('closed ' + e.code);
		});`, &got)
		if got != "closed 1006" {
			t.Errorf("got %s; a browser has to fail the connection", got)
		}
	})
	t.Run("eventsource", func(t *testing.T) {
		t.Parallel()
		st.Heard(1)
		speaking := make(chan struct{})
		stop := make(chan struct{})
		go func() {
			defer close(speaking)
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				case <-time.After(20 * time.Millisecond):
					st.Say(fmt.Appendf(nil, "news %d\nin two lines", i))
				}
			}
		}()
		var got []string
		chrome.Script(t, ctx, page, `return await new Promise((ok, bad) => {
			const es = new EventSource('/events/news'), list = [];
			es.onmessage = e => { list.push(e.data); if (list.length === 20) { es.close(); ok(list); } };
			es.onerror = e => bad(new Error('error, state ' + es.readyState));
		});`, &got)
		close(stop)
		<-speaking
		news, want, n := strings.Join(got, ""), "", 0 // what the member reads at once is one event
		fmt.Sscanf(news, "news %d", &n)
		for ; len(want) < len(news); n++ {
			want += fmt.Sprintf("news %d\nin two lines", n)
		}
		if news != want {
			t.Errorf("got %q, want %q", news, want)
		}
	})
	t.Run("balanced", func(t *testing.T) {
		t.Parallel()
		chromiumBalanced(t, ctx, two)
	})
	t.Run("emulation by fetch", func(t *testing.T) {
		t.Parallel()
		var got []string
		chrome.Script(t, ctx, page, longPollScript, &got)
		for i, s := range got {
			if want := fmt.Sprintf("message %d €", i); s != want {
				t.Errorf(integrity.Marker+"message %d: %q, want %q", i, s, want)
			}
		}
		if len(got) != 20 {
			t.Errorf("%d messages, want 20", len(got))
		}
	})
}

// longPollScript is a WSE client of the page's own (protocol.md §6): binary
// mixed encoding, every downstream a long-poll.
const longPollScript = `
	const RECONNECT = [1, 0x30, 0x31, 0xff], CLOSE = [1, 0x30, 0x32, 0xff];
	let up = 7, down = 7;
	const created = await fetch('/echo/;e/cbm', {method: 'POST', headers: {'X-WebSocket-Version': 'wseb-1.0', 'X-Sequence-No': '7'}});
	if (created.status !== 201) throw new Error('create ' + created.status);
	const [upURL, downURL] = (await created.text()).split('\n');
	const send = async frames => {
		const r = await fetch(upURL, {method: 'POST', body: new Uint8Array([...frames, ...RECONNECT]),
			headers: {'Content-Type': 'application/octet-stream', 'X-Sequence-No': String(++up)}});
		if (r.status !== 200) throw new Error('upstream ' + r.status);
	};
	const poll = async () => {
		const r = await fetch(downURL + '?.ki=p', {headers: {'X-Sequence-No': String(++down)}});
		if (r.status !== 200) throw new Error('downstream ' + r.status);
		if (!r.headers.get('Content-Length')) throw new Error('a long-poll without Content-Length');
		return new Uint8Array(await r.arrayBuffer());
	};
	const text = s => { const p = new TextEncoder().encode(s); return [0x81, p.length, ...p]; };
	const list = [];
	let ended = false;
	const reading = (async () => {
		while (!ended) {
			const p = await poll();
			for (let i = 0; i < p.length;) {
				if (p[i] === 0x81) {
					list.push(new TextDecoder().decode(p.subarray(i + 2, i + 2 + p[i + 1])));
					i += 2 + p[i + 1];
				} else if (p[i] === 1) {
					if (p[i + 2] === 0x32) ended = true;
					i += 4;
				} else {
					throw new Error('frame type ' + p[i]);
				}
			}
			if (p.length < 4 || p[p.length - 2] !== 0x31) throw new Error('no RECONNECT at the end');
		}
	})();
	for (let i = 0; i < 20; i++) await send(text('message ' + i + ' €'));
	while (list.length < 20) await new Promise(ok => setTimeout(ok, 10));
	await send(CLOSE);
	await reading;
	return list;`

// chromiumBalanced runs a page of the balancer's host: it may open sockets on
// the members, to which directives send it.
func chromiumBalanced(t *testing.T, ctx context.Context, r *harness.Rig) {
	r.RunCluster(harness.BalancedEcho + r.Pages("balancer.example.com"))
	r.FormedAt("/echo")
	var got []string
	chrome.Script(t, ctx, "http://"+r.Authority()+"/", echoScript+`
		// A client that is back at once may be sent elsewhere until its member is
		// known to take clients.
		let seen = [];
		for (let i = 0; i < 80 && seen.length < 8; i++) {
			let url = 'ws://'+location.host+'/echo?.kl=Y', ws;
			for (;;) {
				ws = new WebSocket(url);
				ws.binaryType = 'arraybuffer';
				const first = new TextDecoder().decode(await next(ws));
				if (first === '\uf0ffN') break;
				if (!first.startsWith('\uf0ffR')) throw new Error('first message ' + first);
				url = first.slice(2);
			}
			await echo(ws, 'through the balancer');
			if (url !== seen[0]) seen = [];
			seen.push(url);
			ws.close();
		}
		return seen;`, &got)
	if len(got) < 8 {
		t.Error("the browser's cookie did not lead 8 times in a row to one member")
	}
	if len(got) > 0 && r.ByURI(strings.TrimSuffix(got[0], "?.kl=Y")) == nil {
		t.Errorf("served at %s", got[0])
	}
}

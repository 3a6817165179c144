//go:build linux

package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// listening is a page whose EventSources note what they hear: numbers that count up.
const listening = `
	window.sources = [];
	window.listen = count => {
		for (let i = 0; i < count; i++) {
			const s = {last: 0, missed: 0, doubled: 0, gaps: 0, errors: 0, over: false}, es = new EventSource('/news');
			es.onerror = () => { s.errors++; s.over = es.readyState === EventSource.CLOSED; };
			es.addEventListener('gap', () => { s.gaps++; });
			es.onmessage = e => {
				for (const n of e.data.split('\n').filter(Boolean).map(Number)) {
					if (s.last) s.missed = Math.max(s.missed, n - s.last - 1);
					if (n <= s.last) s.doubled++;
					s.last = n;
				}
			};
			sources.push(s);
		}
	};
`

// An eventSource is an EventSource of the page.
type eventSource struct {
	Last    int  // number that it heard
	Missed  int  // most that it has missed in a row
	Doubled int  // that it heard again
	Gaps    int  // that it was told of
	Errors  int  // times that its stream has ended
	Over    bool // for good
}

// eventPage is a tab with that page, at the balancer of a rig whose news count up.
type eventPage struct {
	r   *harness.Rig
	tab context.Context
}

// newsPause is the time between two numbers.
const newsPause = 20 * time.Millisecond

// eventsAway is how long a page may be without news when its member is lost.
const eventsAway = 3 * time.Second

// open opens the page anew, with four EventSources: a browser has six connections for a host.
func (p *eventPage) open() {
	p.r.T.Helper()
	if err := chromedp.Do(p.tab, chromedp.Navigate("http://"+p.r.Authority()+"/")); err != nil {
		p.r.T.Fatal(err)
	}
	if _, err := chromedp.Run(p.tab, chromedp.Evaluate[bool]("(() => {"+listening+"listen(4); return true})()")); err != nil {
		p.r.T.Fatal(err)
	}
	p.hears()
}

func (p *eventPage) sources() (list []eventSource) {
	p.r.T.Helper()
	text, err := chromedp.Run(p.tab, chromedp.Evaluate[string]("JSON.stringify(sources)"))
	if err == nil {
		err = json.Unmarshal([]byte(text), &list)
	}
	if err != nil {
		p.r.T.Fatal(err)
	}
	return list
}

// hears waits until each source has heard something that is new now.
func (p *eventPage) hears() {
	p.r.T.Helper()
	latest := 0
	for _, s := range p.sources() {
		latest = max(latest, s.Last)
	}
	harness.Eventually(p.r.T, harness.Patience, func() bool {
		for _, s := range p.sources() {
			if s.Over {
				p.r.T.Fatalf("an EventSource has given up: %+v", p.sources())
			}
			if s.Last <= latest+1 {
				return false
			}
		}
		return true
	}, "not every EventSource hears the news")
}

// loses has the page lose a member, and reports how many of its sources that has interrupted, and
// how long at most, in the time of the news: on a busy machine that is slower too.
func (p *eventPage) loses(what string, member func()) (interrupted int, away time.Duration) {
	p.r.T.Helper()
	p.open()
	member()
	p.hears()
	for _, s := range p.sources() {
		if s.Errors > 0 {
			interrupted++
		}
		away = max(away, time.Duration(s.Missed)*newsPause)
	}
	p.r.T.Logf("%s: %d of %d sources interrupted, %v at most", what, interrupted, len(p.sources()), away)
	return interrupted, away
}

// TestWithChromiumEventSource: a page with nothing but an EventSource goes on hearing the news when a
// member is reloaded, full, drained or killed.
func TestWithChromiumEventSource(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 2)
	shared := r.Network + ".100"
	ctx := chrome.Browser(t, "MAP balancer.example.com "+shared)
	st := backend.NewStation(t, r.Network+".240")
	quit := make(chan struct{})
	defer close(quit)
	go func() {
		for n := 1; ; n++ {
			select {
			case <-quit:
				return
			case <-time.After(newsPause):
				st.Say(fmt.Appendf(nil, "%d\n", n))
			}
		}
	}()
	front := harness.Options("http.bind", shared+":{port}", "kz:tcp.reuse.port", "enabled")
	r.RunCluster("<kz:gateway><kz:maximum.connections>200</kz:maximum.connections></kz:gateway>" +
		"<service><name>balancer</name><accept>sse://{balancer}/news</accept><type>balancer</type>" + harness.Props("kz:balancer.policy", "round-robin", "kz:balancer.affinity", "none") + front + "</service>" +
		harness.Svc("news", "broadcast", "sse", "/news", "<connect>tcp://"+st.Addr+"</connect><balance>sse://{balancer}/news</balance>", "") +
		strings.Replace(r.Pages("balancer.example.com"), harness.Options("http.bind", "{ip}:{port}"), front, 1))
	r.KnowsNews()
	tab, cancel := chromedp.NewContext(ctx)
	defer cancel()
	p := &eventPage{r, tab}

	p.open()
	for range 3 {
		for _, m := range r.Members {
			m.Reload()
			p.hears()
		}
	}
	for _, s := range p.sources() {
		if s.Errors > 0 || s.Missed > 0 {
			t.Errorf("reloads have interrupted a stream: %+v", s)
		}
	}

	t.Run("full", func(t *testing.T) { p.findsRoom(t) })
	for what, end := range map[string]func(*harness.Member){
		"killed":  (*harness.Member).Kill,
		"drained": func(m *harness.Member) { m.Signal(syscall.SIGTERM); m.Exit(harness.Patience) },
	} {
		t.Run(what, func(t *testing.T) {
			for i := range 6 {
				m := r.Members[i%2]
				interrupted, away := p.loses(m.Name+" "+what, func() { end(m) })
				r.LaunchAgain(m)
				m.WaitFor(harness.Started, m.Began, harness.Patience)
				r.KnowsNews()
				if interrupted > 0 && away < eventsAway {
					return
				}
			}
			t.Errorf("news are back after less than %v in none of 6 cases", eventsAway)
		})
	}
}

// TestWithChromiumFeed: a page with nothing but an EventSource misses nothing of a feed whose places have names, and
// hears nothing twice, when members are killed.
func TestWithChromiumFeed(t *testing.T) {
	t.Parallel()
	r := backend.NewFeedRig(t, newsPause, 0)
	p := &eventPage{r.Rig, chrome.Browser(t, "MAP balancer.example.com "+r.Network+".100")}
	returns := 0
	for i := range 9 {
		p.open()
		r.Kills(r.Members[i%3])
		p.hears()
		for _, s := range p.sources() {
			switch {
			case s.Gaps > 0: // a busy machine has had the members too far apart
			case s.Missed+s.Doubled > 0:
				t.Errorf(integrity.Marker+"an EventSource has not heard each message once: %+v", s)
			default:
				returns += s.Errors
			}
		}
		if returns >= 3 {
			return
		}
	}
	t.Errorf("%d returns without a gap, want more", returns)
}

// findsRoom fills a member. A page that comes to it is told to come again, until it meets the other one.
func (p *eventPage) findsRoom(t *testing.T) {
	m := p.r.Members[0]
	for {
		c, err := net.Dial("tcp", m.Addr())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_ = c.SetDeadline(harness.Deadline())
		fmt.Fprintf(c, "GET /news HTTP/1.1\r\nHost: %s\r\n\r\n", m.Addr())
		head := make([]byte, len("HTTP/1.1 200"))
		if _, err := c.Read(head); err != nil {
			t.Fatal(err)
		}
		if !strings.HasSuffix(string(head), "200") {
			break
		}
	}
	for range 5 {
		p.open()
	}
}

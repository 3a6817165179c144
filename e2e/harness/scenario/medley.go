//go:build linux

package scenario

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

// A talker is a client that never stops talking.
type talker struct {
	name  string
	ahead int // messages that are said before the first is heard
	say   func(text string) error
	hear  func() (string, error)
	heard atomic.Int64 // rounds
	err   error        // valid once the test has waited for it
}

// talk sends numbered messages, and wants each back, once and in order.
func (k *talker) talk(quit <-chan struct{}) {
	for first := 0; ; first += k.ahead {
		select {
		case <-quit:
			return
		default:
		}
		for i := range k.ahead {
			if k.err = k.say(fmt.Sprint("message ", first+i)); k.err != nil {
				return
			}
		}
		for i := range k.ahead {
			got, err := k.hear()
			if want := fmt.Sprint("message ", first+i); err != nil || got != want {
				k.err = fmt.Errorf("%sgot %.60q, %v; want %q", integrity.MarkRead(err), got, err, want)
				return
			}
		}
		k.heard.Add(1)
	}
}

// A medley is one client at least of every kind, which talk all the time to the first of two members.
type medley struct {
	t        *testing.T
	r        *harness.Rig
	talkers  []*talker
	balanced []*harness.WSConn // every other one by TLS; half of each are relayed
	quit     chan struct{}
	done     chan *talker
}

// NewMedley starts the members of r and the clients.
func NewMedley(t *testing.T, r *harness.Rig) *medley {
	t.Helper()
	back := harness.NewServer(t, r.Members[0].IP, func(c net.Conn) {
		defer c.Close()
		io.Copy(c, c)
	})
	speaker := make(chan net.Conn, 1)
	events := harness.NewServer(t, r.Members[0].IP, func(c net.Conn) { speaker <- c })
	pages := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.FormValue("say")) }))
	t.Cleanup(pages.Close)
	store, authority := harness.MakeCertificate(t, "balancer.example.com", r.Members[0].IP, r.Members[1].IP)
	secure := harness.Itoa(harness.FreePort())
	r.RunCluster(strings.ReplaceAll(`<security><keystore><type>PEM</type><file>`+store+`</file></keystore><truststore><type>PEM</type><file>`+authority+`</file></truststore></security>
<service><name>echo balancer</name><accept>ws://{balancer}/echo</accept><accept>wss://balancer.example.com:{tls}/echo</accept><type>balancer</type>`+
		harness.Props("kz:balancer.mode", "relay", "kz:balancer.policy", "round-robin", "kz:balancer.affinity", "none")+`<accept-options><ws.bind>{ip}:{port}</ws.bind><wss.bind>{ip}:{tls}</wss.bind></accept-options></service>
<service><name>echo</name><accept>ws://{ip}:{port}/echo</accept><accept>wss://{ip}:{tls}/echo</accept>
	<balance>ws://{balancer}/echo</balance><balance>wss://balancer.example.com:{tls}/echo</balance><type>echo</type>`+harness.Options("ws.inactivity.timeout", "30s")+`</service>`+
		harness.Svc("proxy", "proxy", "ws", "/proxy", "<connect>tcp://"+back.Addr+"</connect>", "")+
		"<service><name>events balancer</name><accept>sse://{balancer}/events</accept><type>balancer</type>"+
		harness.Props("kz:balancer.policy", "round-robin", "kz:balancer.affinity", "none")+harness.Options("http.bind", "{ip}:{port}")+"</service>"+
		harness.Svc("events", "proxy", "sse", "/events", "<connect>tcp://"+events.Addr+"</connect><balance>sse://{balancer}/events</balance>", "")+
		harness.Svc("pages", "http.proxy", "http", "/pages/", "<connect>"+pages.URL+"/</connect>", ""), "{tls}", secure))
	m := r.Members[0]
	harness.Eventually(t, harness.Patience, func() bool {
		text := m.Text(0)
		return strings.Count(text[max(strings.LastIndex(text, "balance URI: "), 0):], "wss://") == 3
	}, "%s does not know both members", m.Name)

	var talkers []*talker
	for _, kind := range harness.VendorKinds {
		for _, native := range []bool{true, false} {
			for path, ahead := range map[string]int{"/echo": 8, "/proxy": 1} { // a stream joins messages
				c := r.Vendor(t, "ws://"+m.Addr()+path, vendorclient.Options{Kind: kind, NoNative: !native, Trace: harness.NewSteps(t).Add})
				talkers = append(talkers, &talker{
					name: fmt.Sprintf("%v, native %v, %s", kind, native, path), ahead: ahead,
					say: func(text string) error { return c.Send(vendorclient.Text(text)) },
					hear: func() (string, error) {
						ctx, cancel := context.WithTimeout(r.Ctx, harness.Patience)
						defer cancel()
						p, err := c.Receive(ctx)
						return string(p.Data), err
					},
				})
			}
		}
	}
	var balanced []*harness.WSConn
	overTLS := func(string) (net.Conn, error) {
		return tls.Dial("tcp4", m.IP+":"+secure, &tls.Config{InsecureSkipVerify: true})
	}
	for i := range 4 {
		dial, uri := harness.Plain, r.URI()
		if i%2 == 1 {
			dial, uri = overTLS, "wss://balancer.example.com:"+secure+"/echo"
		}
		c, err := harness.Open(dial, m.Addr(), uri)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		balanced = append(balanced, c)
		talkers = append(talkers, &talker{
			name: fmt.Sprint("balanced client ", i), ahead: 8,
			say: func(text string) error { return c.Send(harness.OpText, []byte(text)) },
			hear: func() (string, error) {
				_ = c.SetReadDeadline(time.Now().Add(harness.Patience))
				p, err := c.Next()
				return string(p), err
			},
		})
	}
	toFirst := func(ctx context.Context, network, addr string) (net.Conn, error) {
		if addr == r.Authority() {
			addr = m.Addr()
		}
		return new(net.Dialer).DialContext(ctx, network, addr)
	}
	for i, host := range []string{m.Addr(), r.Authority(), r.Authority()} { // of the last two one is relayed
		es := vendorclient.NewEventSource("http://"+host+"/events", vendorclient.EventSourceOptions{Trace: harness.NewSteps(t).Add, DialContext: toFirst})
		t.Cleanup(es.Close)
		if err := es.Open(r.Ctx); err != nil {
			t.Fatal(err)
		}
		source := <-speaker
		t.Cleanup(func() { source.Close() })
		talkers = append(talkers, &talker{
			name: fmt.Sprint("EventSource ", i), ahead: 1,
			say: func(text string) error {
				_, err := source.Write([]byte(text))
				return err
			},
			hear: func() (string, error) {
				ctx, cancel := context.WithTimeout(r.Ctx, harness.Patience)
				defer cancel()
				return es.Next(ctx)
			},
		})
	}
	browser, err := harness.Plain(m.Addr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { browser.Close() })
	answers := bufio.NewReader(browser)
	talkers = append(talkers, &talker{
		name: "browser", ahead: 1,
		say: func(text string) error {
			r, err := http.NewRequest(http.MethodPost, "http://"+m.Addr()+"/pages/?say="+url.QueryEscape(text), nil)
			if err != nil {
				return err
			}
			return r.Write(browser)
		},
		hear: func() (string, error) {
			_ = browser.SetReadDeadline(time.Now().Add(harness.Patience))
			resp, err := http.ReadResponse(answers, nil)
			if err != nil {
				return "", err
			}
			page, err := io.ReadAll(resp.Body)
			return string(page), err
		},
	})
	quit, done := make(chan struct{}), make(chan *talker)
	for _, k := range talkers {
		go func() {
			k.talk(quit)
			done <- k
		}()
	}
	return &medley{t, r, talkers, balanced, quit, done}
}

// Through has something happen to the first member, and wants that everybody talks on.
func (c *medley) Through(happen func()) {
	c.t.Helper()
	before := make([]int64, len(c.talkers))
	for i, k := range c.talkers {
		before[i] = k.heard.Load()
	}
	happen()
	for i, k := range c.talkers {
		harness.Eventually(c.t, harness.Patience, func() bool { return k.heard.Load() > before[i]+1 }, "%s is silent", k.name)
	}
}

// End wants that each message has arrived once and in order, and that nobody has connected twice.
func (c *medley) End() {
	c.t.Helper()
	close(c.quit)
	for range c.talkers {
		if k := <-c.done; k.err != nil {
			c.t.Errorf("%s, after %d rounds: %v", k.name, k.heard.Load(), k.err)
		}
	}
	c.r.Members[1].Kill()
	var relayed [2]int // without and with TLS
	for i, conn := range c.balanced {
		if conn.Echo("still there?") != nil {
			relayed[i%2]++
		}
	}
	if relayed != [2]int{1, 1} {
		c.t.Errorf("%v clients were relayed, want one without TLS and one with it", relayed)
	}
}

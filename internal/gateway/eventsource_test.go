package gateway

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const accepts = "Accept: text/event-stream"

// newsroom is a back end that says the same thing again and again to each member.
func newsroom(t *testing.T) (addr string) {
	l, err := net.Listen("tcp", freeport.At(t, "127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	handle(t, l, func(c net.Conn) {
		for err := error(nil); err == nil; {
			_, err = c.Write([]byte("news"))
			time.Sleep(20 * time.Millisecond)
		}
	})
	return l.Addr().String()
}

// newsPair is a pair with news behind its balancer, whose mode is mode; first is the kz:gateway
// element's content of the first member. Edits change the services.
func newsPair(t *testing.T, ips [2]string, mode, first string, edits ...func(string) string) *pair {
	t.Helper()
	room := newsroom(t)
	p := &pair{t: t, ips: ips, port: freeport.New(t)}
	p.front = fmt.Sprintf("balancer.example.com:%d", p.port)
	key, gossip := testkit.Must(conf.MakeKeyFile(filepath.Join(t.TempDir(), "cluster.key"))), freeport.New(t)
	for i, ip := range ips {
		at := hostPort(ip, p.port)
		services := "<service><name>balancer</name><accept>sse://" + p.front + "/news</accept><type>balancer</type><properties><kz:balancer.mode>" + mode + "</kz:balancer.mode></properties>" +
			"<accept-options><http.bind>" + at + "</http.bind></accept-options></service>" +
			"<service><name>news</name><accept>sse://" + at + "/news</accept><connect>tcp://" + room + "</connect><balance>sse://" + p.front + "/news</balance><type>broadcast</type></service>" +
			"<service><name>page</name><accept>http://" + at + "/</accept><type>http.redirect</type><properties><status-code>302</status-code><location>/news</location></properties></service>"
		for _, edit := range edits {
			services = edit(services)
		}
		p.gs[i] = startWith(t, new(testkit.Log), clusterOf(ip, gossip, key, hostPort(ips[0], gossip))+"<kz:gateway>"+first+"</kz:gateway>"+services)
		first = ""
	}
	for i := range p.gs {
		p.eventuallyOffers(i, 0, 1)
	}
	return p
}

// news asks the first member for a stream.
func (p *pair) news(lines ...string) *http.Response {
	p.t.Helper()
	return get(p.t, hostPort(p.ips[0], p.port), "/news", p.front, lines...)
}

// hears reports whether a stream brings a message.
func hears(t *testing.T, r *http.Response) bool {
	t.Helper()
	for b := bufio.NewScanner(r.Body); b.Scan(); {
		if strings.HasPrefix(b.Text(), "data:news") {
			return true
		}
	}
	return false
}

// An EventSource hears the news at the public address, from the member where it is or through it
// from another one, which knows whose client it is.
func TestEventSourceStaysAtThePublicAddress(t *testing.T) {
	t.Parallel()
	p := newsPair(t, [2]string{"127.0.63.1", "127.0.63.2"}, "auto", "")
	if r := p.news(accepts); r.StatusCode != 200 || !hears(t, r) {
		t.Fatalf("got %s", r.Status)
	}
	if err := p.gs[0].steering().StopService("news"); err != nil {
		t.Fatal(err)
	}
	p.eventuallyOffers(0, 1)
	before := p.gs[1].services.served()
	c := dialFrom(t, "127.0.2.3", hostPort(p.ips[0], p.port))
	fmt.Fprintf(c, "GET /news HTTP/1.1\r\nHost: %s\r\n%s\r\n\r\n", p.front, accepts)
	r, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil || r.StatusCode != 200 || !hears(t, r) || p.gs[1].services.served() != before+1 {
		t.Fatalf("got %v, %v; the other member serves %d", r, err, p.gs[1].services.served())
	}
	var clients []string
	for _, w := range p.gs[1].traffic.Sessions {
		if err := session.On(t.Context(), w, func() {
			for c := range w.All() {
				if a, _ := w.About(c); a.Carrier == session.EventStream {
					clients = append(clients, c.RemoteAddr().Addr().String())
				}
			}
		}); err != nil {
			t.Fatal(err)
		}
	}
	if len(clients) != 1 || clients[0] != "127.0.2.3" {
		t.Errorf("the other member knows the clients %q", clients)
	}
}

// So it does over TLS, also where a browser speaks HTTP/2 because the port has pages as well.
func TestEventSourceOverTLS(t *testing.T) {
	t.Parallel()
	ips := [2]string{"127.0.63.40", "127.0.63.41"}
	id := testkit.NewIdentity("balancer.example.com", ips[0], ips[1])
	p := newsPair(t, ips, "auto", "", func(services string) string {
		services = strings.Replace(services, "<properties>", "<properties><kz:balancer.policy>round-robin</kz:balancer.policy><kz:balancer.affinity>none</kz:balancer.affinity>", 1)
		return secured.Replace(services) + "<security>" + store(t, "keystore", id) + "</security>"
	})
	for _, http2 := range []bool{false, true} {
		tr := &http.Transport{TLSClientConfig: trusting(id), ForceAttemptHTTP2: http2, DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, hostPort(ips[0], p.port))
		}}
		defer tr.CloseIdleConnections()
		p.connectUntilEachServes(2, func() {
			q, _ := http.NewRequestWithContext(t.Context(), "GET", "https://"+p.front+"/news", nil)
			q.Header.Set("Accept", "text/event-stream")
			r, err := tr.RoundTrip(q)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { r.Body.Close() })
			if r.StatusCode != 200 || (r.ProtoMajor == 2) != http2 || !hears(t, r) {
				t.Fatalf("got %s over %s", r.Status, r.Proto)
			}
		})
	}
}

// Others are redirected as ever, and so is an EventSource if the configuration says so.
func TestWhoIsRedirectedToEvents(t *testing.T) {
	t.Parallel()
	for i, tt := range []struct {
		mode                           string
		source, asks, vendors, without int // status
	}{
		{"auto", 200, 302, 302, 302}, {"redirect", 302, 302, 302, 302}, {"relay", 200, 200, 302, 302},
	} {
		p := newsPair(t, [2]string{fmt.Sprintf("127.0.63.%d", 10+2*i), fmt.Sprintf("127.0.63.%d", 11+2*i)}, tt.mode, "")
		for _, q := range []struct {
			who, target string
			lines       []string
			want        int
		}{
			{"an EventSource", "/news", []string{accepts}, tt.source}, {"one that asks for it", "/news", []string{accepts, follows}, tt.asks},
			{"KAAZING Gateway's client", "/news?.kb=512", []string{accepts}, tt.vendors}, {"curl", "/news", nil, tt.without},
		} {
			if r := get(t, hostPort(p.ips[0], p.port), q.target, p.front, q.lines...); r.StatusCode != q.want {
				t.Errorf("mode %s: %s gets %s, want %d", tt.mode, q.who, r.Status, q.want)
			}
		}
	}
}

// A full member neither redirects an EventSource, which might never come back, nor ends it.
func TestEventSourceAtFullMember(t *testing.T) {
	t.Parallel()
	p := newsPair(t, [2]string{"127.0.63.20", "127.0.63.21"}, "auto", "<kz:maximum.connections>20</kz:maximum.connections>")
	for p.gs[0].listeners.Engine.Stats().Conns < 20 {
		if r := get(t, hostPort(p.ips[0], p.port), "/news", hostPort(p.ips[0], p.port)); r.StatusCode != 200 {
			t.Fatalf("got %s", r.Status)
		}
	}
	p.eventuallyOffers(0, 1)
	r := p.news(accepts)
	if got := body(t, r); r.StatusCode != 200 || !strings.HasPrefix(got, "retry:") || len(got) != len("retry:500\n\n") {
		t.Errorf("got %s, %q", r.Status, got)
	}
}

// Where there is not even a connection left for it, an EventSource is told to come back as well.
func TestEventSourceWithoutAConnection(t *testing.T) {
	source := "GET /news HTTP/1.1\r\nHost: h\r\n" + accepts + "\r\nOrigin: http://page\r\n\r\n"
	if got := string(front.EventSourceRefusal([]byte(source))); !strings.HasPrefix(got, "HTTP/1.1 200 OK\r\nAccess-Control-Allow-Credentials: true\r\nAccess-Control-Allow-Origin: http://page\r\n") ||
		!strings.Contains(got, "\r\nContent-Type: text/event-stream\r\n") || !strings.Contains(got, "\r\n\r\nretry:") {
		t.Errorf("got %q", got)
	}
	for _, other := range []string{"", source[:len(source)-1], strings.Replace(source, "/news", "/news?.kb=512", 1), "GET / HTTP/1.1\r\nHost: h\r\n\r\n"} {
		if got := front.EventSourceRefusal([]byte(other)); got != nil {
			t.Errorf("%q gets %q", other, got)
		}
	}
}

// Behind a balancer for HTTP, an EventSource reads what the back end of any member says, and comes
// back when there is none. The back end learns who it is, and nothing by which members know each other.
func TestEventSourceAtHTTPBalancer(t *testing.T) {
	t.Parallel()
	heads := make(chan http.Header, 10)
	back := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		heads <- r.Header
		w.Header().Set("Content-Type", "text/event-stream")
		io.WriteString(w, "data:news\n\n")
	}))
	defer back.Close()
	ips := [2]string{"127.0.63.30", "127.0.63.31"}
	p := &pair{t: t, ips: ips, port: freeport.New(t)}
	p.front = fmt.Sprintf("balancer.example.com:%d", p.port)
	key, gossip := testkit.Must(conf.MakeKeyFile(filepath.Join(t.TempDir(), "cluster.key"))), freeport.New(t)
	for i, ip := range ips {
		at := hostPort(ip, p.port)
		p.gs[i] = startWith(t, new(testkit.Log), clusterOf(ip, gossip, key, hostPort(ips[0], gossip))+
			"<service><name>balancer</name><accept>http://"+p.front+"/news</accept><type>balancer</type><properties><kz:balancer.policy>round-robin</kz:balancer.policy>"+
			"<kz:balancer.affinity>none</kz:balancer.affinity></properties><accept-options><http.bind>"+at+"</http.bind></accept-options></service>"+
			"<service><name>news</name><accept>http://"+at+"/news/</accept><connect>"+back.URL+"/</connect><balance>http://"+p.front+"/news</balance><type>http.proxy</type>"+
			"<properties><use-forwarded>inject</use-forwarded></properties></service>")
	}
	for i := range p.gs {
		p.eventuallyOffers(i, 0, 1)
	}
	for range 4 { // two for each member
		c := dialFrom(t, "127.0.2.4", hostPort(ips[0], p.port))
		fmt.Fprintf(c, "GET /news HTTP/1.1\r\nHost: %s\r\n%s\r\n\r\n", p.front, accepts)
		r, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil || r.StatusCode != 200 || !hears(t, r) {
			t.Fatalf("got %v, %v", r, err)
		}
		if h := <-heads; h.Get(front.RelayedClient) != "" || h.Get("X-Forwarded-For") != "127.0.2.4" {
			t.Errorf("the back end is told %v", h)
		}
	}
	if r := p.news(); r.StatusCode != 302 {
		t.Errorf("curl gets %s", r.Status)
	}
	back.Close()
	for _, at := range []struct{ target, host string }{{"/news", p.front}, {"/news/", hostPort(ips[0], p.port)}} {
		r := get(t, hostPort(ips[0], p.port), at.target, at.host, accepts)
		if got := body(t, r); r.StatusCode != 200 || r.Header.Get("Content-Type") != "text/event-stream" || !strings.HasPrefix(got, "retry:") || !r.Close {
			t.Errorf("without a back end %s gets %s, %v, %q", at.host, r.Status, r.Header, got)
		}
	}
	if r := get(t, hostPort(ips[0], p.port), "/news/", hostPort(ips[0], p.port)); r.StatusCode != 502 {
		t.Errorf("without a back end curl gets %s", r.Status)
	}
}

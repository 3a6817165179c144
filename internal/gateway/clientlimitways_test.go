package gateway

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// A clientKind is what a client opens.
type clientKind int

const (
	nativeClient clientKind = iota
	emulatedClient
	eventSourceClient
	requestClient // whose response does not end
)

// A limitedWay is how clients reach a service. Their addresses are in X-Forwarded-For, or in the PROXY protocol.
type limitedWay struct {
	name, scheme, service        string
	kind                         clientKind
	proxyProtocol, tunnel, http2 bool
}

// Each limit lets a first client in, stops a second one after a reload, leaves a third one alone, and shows in the metric.
func TestClientLimitsApplyToEveryKindOfClient(t *testing.T) { // not parallel: it needs the CPUs
	const first, denied, other = "192.0.2.1", "198.51.100.1", "192.0.2.3"
	for _, way := range []limitedWay{
		{name: "trusted proxy", scheme: "ws", service: "echo"},
		{name: "PROXY protocol", scheme: "ws", service: "echo", proxyProtocol: true},
		{name: "reverse tunnel", scheme: "ws", service: "echo", proxyProtocol: true, tunnel: true},
		{name: "upgrade through http.proxy", scheme: "http", service: "http.proxy"},
		{name: "request", scheme: "http", service: "http.proxy", kind: requestClient},
		{name: "emulated", scheme: "ws", service: "echo", kind: emulatedClient},
		{name: "event stream", scheme: "sse", service: "broadcast", kind: eventSourceClient},
		{name: "emulated over HTTP2", scheme: "wss", service: "echo", kind: emulatedClient, http2: true},
		{name: "event stream over HTTP2", scheme: "sse+ssl", service: "broadcast", kind: eventSourceClient, http2: true},
		{name: "request over HTTP2", scheme: "https", service: "http.proxy", kind: requestClient, http2: true},
	} {
		for _, c := range []struct {
			option, value, address, user string // the last two of the second client
			status                       int    // 0 for a limit on traffic
		}{
			{"kz:client.connections", "1", first, "ann", 429},
			{"kz:user.connections", "1", other, "joe", 429},
			{"kz:client.handshake.rate", "1/hour", first, "ann", 429},
			{"kz:client.deny", "198.51.100.0/24", denied, "ann", 403},
			{"kz:client.allow", "192.0.2.0/24", denied, "ann", 403},
			{option: "kz:client.message.rate", value: "40/s"},
			{option: "kz:client.byte.rate", value: "400"},
		} {
			if c.status == 0 && way.kind > emulatedClient { // it sends no messages
				continue
			}
			t.Run(way.name+"/"+c.option, func(t *testing.T) {
				t.Parallel()
				r := way.start(t, fmt.Sprintf("<%s>%s</%[1]s>", c.option, c.value))
				metric := "client_limited_total limited " + c.option
				opened := r.wantAdmitted(first, "joe")
				r.reload()
				r.wants(t, scraped{metric: 0})
				if c.status == 0 {
					r.wantThrottled(opened, first)
					r.scrape().atLeast(t, 1, metric)
					return
				}
				r.wantRefused(c.address, c.user, c.status)
				r.wantAdmitted(other, "ann")
				r.wants(t, scraped{metric: 1})
			})
		}
		t.Run(way.name+"/kz:client.handshake.burst and ipv6.prefix", func(t *testing.T) {
			t.Parallel()
			r := way.start(t, "<kz:client.handshake.rate>1/hour</kz:client.handshake.rate><kz:client.handshake.burst>2</kz:client.handshake.burst>"+
				"<kz:client.ipv6.prefix>48</kz:client.ipv6.prefix>")
			r.wantAdmitted("2001:db8:0:1::1", "joe")
			r.reload()
			r.wantAdmitted("2001:db8:0:2::1", "joe")
			r.wantRefused("2001:db8:0:3::1", "joe", 429)
			r.wantAdmitted("2001:db8:1::1", "joe")
		})
	}
}

// A limitedRig is a gateway whose service "limited" has limits.
type limitedRig struct {
	*Gateway
	limitedWay
	t      *testing.T
	at     string
	reload func() // with the same configuration
}

func (w limitedWay) start(t *testing.T, limits string) *limitedRig {
	r := &limitedRig{limitedWay: w, t: t, at: localAddr(t)}
	inner := r.at // the authority of the limited service
	options, connect := "<kz:trusted.proxies>127.0.0.1</kz:trusted.proxies>", ""
	if w.proxyProtocol {
		options += "<kz:proxy.protocol>enabled</kz:proxy.protocol>"
	}
	if w.tunnel {
		inner = "office.invalid:8000"
		reverse := "<kz:reverse>ws://" + localAddr(t) + "/tunnel</kz:reverse>"
		start(t, fmt.Sprintf("<service><name>outer</name><accept>ws://%s/slow</accept><connect>ws://%s/slow</connect><type>proxy</type>"+
			"<accept-options>%s</accept-options><connect-options>%s<kz:connect.request>client</kz:connect.request></connect-options></service>",
			r.at, inner, options, reverse))
		options = reverse
	}
	switch {
	case w.kind == eventSourceClient:
		connect = "<connect>tcp://" + newsroom(t) + "</connect>"
	case w.kind == requestClient:
		connect = namedSite(t, "site", nil)
	case w.service == "http.proxy":
		backend := localAddr(t)
		serve(t, backend, new(judge))
		connect = "<connect>http://" + backend + "/</connect>"
	}
	common, path := newStage(t).realm("Basic", ""), "/slow"
	if w.http2 {
		common = strings.Replace(common, "<security>", "<security>"+store(t, "keystore", loopback()), 1)
		common += newStage(t).directory("https://"+r.at+"/pages/", options, "") // only a port with pages speaks HTTP/2
	}
	if w.service == "http.proxy" {
		path = "/"
	}
	config := common + fmt.Sprintf(
		"<service><name>limited</name><accept>%s://%s%s</accept>%s<type>%s</type><accept-options>%s</accept-options>"+
			"<realm-name>demo</realm-name><authorization-constraint><require-valid-user/></authorization-constraint></service>",
		w.scheme, inner, path, connect, w.service, options+limits)
	g := startReloading(t, config)
	r.Gateway, r.reload = g.Gateway, func() {
		g.reload(config)
		r.Gateway = g.Gateway
	}
	if w.tunnel {
		eventually(t, "the tunnel is up", func() bool {
			res, err := r.send("192.0.2.99", "", "GET", "http://"+r.at+"/slow", nil, upgrade...)
			return err == nil && res.Body.Close() == nil && res.StatusCode == 401
		})
	}
	return r
}

// send makes a request on a new connection, which stays open until the test ends.
func (r *limitedRig) send(address, user, method, url string, content []byte, lines ...string) (*http.Response, error) {
	ctx, cancel := context.WithTimeout(r.t.Context(), patience)
	r.t.Cleanup(cancel)
	q := testkit.Must(http.NewRequestWithContext(ctx, method, url, bytes.NewReader(content)))
	if user != "" {
		q.SetBasicAuth(user, "welcome")
	}
	if !r.proxyProtocol {
		q.Header.Set("X-Forwarded-For", address)
	}
	for _, line := range lines {
		name, value, _ := strings.Cut(line, ": ")
		q.Header.Set(name, value)
	}
	transport := &http.Transport{TLSClientConfig: trusting(loopback()), ForceAttemptHTTP2: r.http2}
	transport.DialContext = func(context.Context, string, string) (net.Conn, error) {
		c, err := net.DialTimeout("tcp", r.at, patience)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { _ = c.Close() })
		if r.proxyProtocol {
			_, err = io.WriteString(c, headOfBalancer(hostPort(address, 4444), r.at))
		}
		return c, err
	}
	return transport.RoundTrip(q)
}

// A limitedResponse is a response whose body is closed when the test ends.
type limitedResponse struct{ *http.Response }

func (r *limitedRig) mustSend(address, user, method, url string, content []byte, lines ...string) limitedResponse {
	r.t.Helper()
	res, err := r.send(address, user, method, url, content, lines...)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = res.Body.Close() })
	if (res.ProtoMajor == 2) != r.http2 {
		r.t.Fatalf("served over %s", res.Proto)
	}
	return limitedResponse{res}
}

func (r *limitedRig) open(address, user string) limitedResponse {
	r.t.Helper()
	url := "http://" + r.at + "/slow"
	if r.http2 {
		url = "https://" + r.at + "/slow"
	}
	switch r.kind {
	case nativeClient:
		return r.mustSend(address, user, "GET", url, nil, upgrade...)
	case emulatedClient:
		return r.mustSend(address, user, "POST", url+"/;e/cbm", []byte(">|<"))
	case eventSourceClient:
		return r.mustSend(address, user, "GET", url, nil, accepts)
	}
	return r.mustSend(address, user, "GET", url, nil)
}

func (r *limitedRig) wantAdmitted(address, user string) limitedResponse {
	r.t.Helper()
	res := r.open(address, user)
	want := map[clientKind]int{nativeClient: 101, emulatedClient: 201, eventSourceClient: 200, requestClient: 200}[r.kind]
	if res.StatusCode != want {
		r.t.Fatalf("%s at %s got %s, want %d", user, address, res.Status, want)
	}
	return res
}

func (r *limitedRig) wantRefused(address, user string, status int) {
	r.t.Helper()
	res := r.open(address, user)
	if status == 429 && r.kind == eventSourceClient { // which would give up at 429
		if got := body(r.t, res.Response); res.StatusCode != 200 || !strings.Contains(got, "retry:") {
			r.t.Errorf("got %s and %q, want a stream that ends with a time to retry", res.Status, got)
		}
	} else if res.StatusCode != status || (res.Header.Get("Retry-After") != "") != (status == 429) {
		r.t.Errorf("got %s and %v, want %d", res.Status, res.Header, status)
	}
}

// wantThrottled sends at once what the limits allow in one and a half seconds or more, and wants all of it back in order.
func (r *limitedRig) wantThrottled(opened limitedResponse, address string) {
	r.t.Helper()
	var frames, echoes, emulated []byte
	for i := range 60 {
		text := fmt.Sprintf("%08d", i)
		frames = wsproto.AppendMaskedFrame(frames, wsproto.OpBinary, []byte(text), [4]byte{1, 2, 3, 4})
		echoes = wsproto.AppendFrame(echoes, wsproto.OpBinary, []byte(text))
		emulated = append(emulated, message(text)...)
	}
	began := time.Now()
	if r.kind == nativeClient {
		testkit.Must(opened.Body.(io.Writer).Write(frames))
		expect(r.t, opened.Body, string(echoes))
	} else {
		urls := strings.Fields(body(r.t, opened.Response))
		down := r.mustSend(address, "joe", "GET", urls[1], nil)
		expect(r.t, down.Body, "\x0100\xff")
		r.mustSend(address, "joe", "POST", urls[0], wse.AppendReconnect(bytes.Clone(emulated)))
		expect(r.t, down.Body, string(emulated))
	}
	if took := time.Since(began); took < time.Second/4 {
		r.t.Errorf("all messages passed in %v", took)
	}
}

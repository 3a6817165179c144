package gateway

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// Clients of a service on all addresses come by any name, also over TLS; a page of any address of
// the gateway may connect, but none that a foreign site could be.
func TestAcceptOnAllAddresses(t *testing.T) {
	id := testkit.NewIdentity("gw.example.com")
	port, secure := freeport.New(t), freeport.New(t)
	start(t, "<security>"+store(t, "keystore", id)+"</security>"+
		fmt.Sprintf("<service><name>echo</name><accept>ws://0.0.0.0:%d/echo</accept><accept>wss://0.0.0.0:%d/echo</accept><type>echo</type></service>", port, secure))
	addr := hostPort("127.0.0.1", port)
	for _, c := range []struct {
		host, origin string
		status       int
	}{
		{"10.0.0.7:1", "", 101}, {"gw", "", 101}, {"gw.example.com", "", 101},
		{"10.0.0.7:1", "http://10.0.0.7:1", 101}, {"gw.example.com", "http://gw.example.com", 403}, {"10.0.0.7:1", "http://gw.example.com", 403},
	} {
		lines := upgradeHeaders
		if c.origin != "" {
			lines = append([]string{"Origin: " + c.origin}, upgradeHeaders...)
		}
		if r := get(t, addr, "/echo", c.host, lines...); r.StatusCode != c.status {
			t.Errorf("%s from a page of %q: %s, want %d", c.host, c.origin, r.Status, c.status)
		}
	}
	r := get(t, addr, "/echo", "gw.example.com:1")
	if text := body(t, r); r.StatusCode != 426 || !strings.Contains(text, "kzfast client ws://gw.example.com:1/echo\n") {
		t.Errorf("a plain request: %s, %q", r.Status, text)
	}
	mustEcho(t, "127.0.0.1", fmt.Sprintf("wss://gw.example.com:%d/echo", secure), overTLS(trusting(id)))
}

// Balancers send clients to the address that the member has in its cluster, not to 0.0.0.0, which
// is each client's own host.
func TestOfferOnAllAddresses(t *testing.T) {
	ip := freeport.Loopback("127.0.0.82")
	port := freeport.New(t)
	service := fmt.Sprintf("<service><name>balancer</name><accept>ws://balancer.example.com:%[1]d/echo</accept><type>balancer</type><accept-options><ws.bind>%[1]d</ws.bind></accept-options></service>"+
		"<service><name>echo</name><accept>ws://0.0.0.0:%[1]d/echo</accept><balance>ws://balancer.example.com:%[1]d/echo</balance><type>echo</type></service>", port)
	for config, want := range map[string]string{clusterOf(ip, freeport.New(t), "") + service: fmt.Sprintf("http://%s:%d/echo", ip, port), service: ""} {
		g := start(t, config)
		addr, host := hostPort("127.0.0.1", port), fmt.Sprintf("balancer.example.com:%d", port)
		r := get(t, addr, "/echo", host, append([]string{follows}, upgradeHeaders...)...)
		if to := r.Header.Get("Location"); r.StatusCode != 302 || want != "" && to != want || strings.Contains(to, "0.0.0.0") {
			t.Errorf("%s to %q, want 302 to %q", r.Status, to, want)
		}
		if r := get(t, addr, "/echo", host, upgradeHeaders...); r.StatusCode != 101 {
			t.Errorf("a client that follows no redirect: %s", r.Status)
		}
		stopGateway(t, g)
	}
}

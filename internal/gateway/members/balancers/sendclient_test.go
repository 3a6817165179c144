package balancers

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/listeners/refusals"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// kz:balancer.secure decides whether clients are taken for TLS clients.
func TestBalancerSecure(t *testing.T) {
	for _, c := range []struct {
		setting    conf.Override
		port, want bool
	}{
		{conf.NoOverride, false, false}, {conf.NoOverride, true, true}, {conf.ForceOn, false, true}, {conf.ForceOff, true, false},
	} {
		table := balance.New(balance.Options{SelfID: "self"})
		table.Set("self", &balance.Advert{State: balance.Up, Entries: []balance.Entry{
			{Balance: "ws://b:80/", Service: "s", Type: "echo", Targets: []string{"ws://plain:80/", "wss://tls:443/"}, Weight: 1},
		}})
		l := slog.New(slog.DiscardHandler)
		all := &Balancers{Options: Options{
			Config: new(conf.Config), Table: table, Log: l, Refusals: refusals.New("", l, nil, nil, nil), Full: func() bool { return false },
		}}
		b := &balancer{counts: new(counts), all: all, Route: new(front.Route), uri: "ws://b:80/", class: balance.WS, mode: conf.RedirectAll, secure: c.setting}
		var r http1.Request
		if _, err := r.Parse([]byte("GET / HTTP/1.1\r\nHost: b\r\n\r\n"), http1.Limits{}); err != nil {
			t.Fatal(err)
		}
		var a front.Decision
		b.Balance(&front.Query{Request: &r, Secure: c.port, Transport: simulatedClient{}}, &a)
		if got := strings.Contains(string(a.Location), "tls"); got != c.want {
			t.Errorf("secure %d on a port with TLS %v: sent to %s", c.setting, c.port, a.Location)
		}
	}
}

// The released Go clients take a redirect that adds a parameter for a login server's, and withhold their credentials.
func TestRedirectOfAMoveAddsNoParameter(t *testing.T) {
	const uri = "ws://b:80/"
	table, l := balance.New(balance.Options{SelfID: "self"}), slog.New(slog.DiscardHandler)
	table.Set("self", &balance.Advert{State: balance.Up, Entries: []balance.Entry{{Balance: uri, Service: "s", Type: "proxy", Targets: []string{"ws://own:80/"}}}})
	all := &Balancers{Options: Options{
		Config: new(conf.Config), Table: table, Log: l, Refusals: refusals.New("", l, nil, nil, nil), Full: func() bool { return false },
	}}
	all.Config.Gateway.RebalanceRate = 10
	b := &balancer{counts: new(counts), all: all, Route: new(front.Route), uri: uri, class: balance.WS, mode: conf.RedirectAll, keep: true}
	var r http1.Request
	if _, err := r.Parse([]byte("GET /?sig=1 HTTP/1.1\r\nHost: b\r\nKz-Redirect: follow, moving\r\n\r\n"), http1.Limits{}); err != nil {
		t.Fatal(err)
	}
	var a front.Decision
	b.Balance(&front.Query{Request: &r, Transport: simulatedClient{}}, &a)
	if _, query, _ := strings.Cut(string(a.Location), "?"); a.Action != front.ActionRedirect || query != "sig=1" {
		t.Errorf("action %d, to %s; want a redirect with the client's own query", a.Action, a.Location)
	}
}

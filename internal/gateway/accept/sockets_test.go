package accept

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/nethttp"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
)

// A port waits as long for a request as its most patient service, unless the gateway has a time of its own for it.
func TestPatienceOfAPort(t *testing.T) {
	ls := &Listeners{Options: Options{Pages: &nethttp.Pages{Log: slog.New(slog.DiscardHandler)}}}
	p := ls.newPort(false)
	for _, keep := range []time.Duration{2 * time.Second, time.Minute, 3 * time.Second} {
		p.widen(&conf.AcceptOptions{KeepaliveTimeout: keep}, false, true)
	}
	if p.Idle != time.Minute {
		t.Errorf("waits %v, want that of the most patient service", p.Idle)
	}
	p = ls.newPort(false)
	p.widen(&conf.AcceptOptions{KeepaliveTimeout: time.Minute}, false, false)
	if p.Idle != 0 {
		t.Errorf("waits %v, want what the gateway says", p.Idle)
	}
}

// A port alone has a socket for each kind of address, so that one that the old process has goes on in a reload. An
// accept at [::] has one for both.
func TestSocketsOfAPort(t *testing.T) {
	for _, c := range []struct {
		binds string
		want  []string
	}{
		{"8001", []string{"tcp 0.0.0.0:8001", "tcp [::]:8001"}},
		{"[::]:8001", []string{"tcp [::]:8001"}},
		{"8001 [::]:8001 10.0.0.1:8001", []string{"tcp [::]:8001"}},
		{"8001 10.0.0.1:8001", []string{"tcp 0.0.0.0:8001", "tcp [::]:8001"}},
	} {
		text := `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway">`
		for i, bind := range strings.Fields(c.binds) {
			text += fmt.Sprintf("<service><name>%d</name><accept>ws://gw%[1]d:8001/</accept><type>echo</type><accept-options><ws.bind>%s</ws.bind></accept-options></service>", i, bind)
		}
		cfg, faults := conf.Parse("m.xml", []byte(text+"</gateway-config>"), conf.Options{})
		if cfg == nil {
			t.Fatal(faults)
		}
		ls := &Listeners{Options: Options{Config: cfg, Pages: &nethttp.Pages{Log: slog.New(slog.DiscardHandler)}, RouteFor: func(*conf.Service, *conf.Accept) (*front.Route, error) {
			return &front.Route{Origins: new(origin.Policy)}, nil
		}}}
		if err := ls.Plan(); err != nil {
			t.Fatal(err)
		}
		if got := ls.Planned(); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", c.binds, got, c.want)
		}
	}
}

package tunnels

import (
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/reverse"
)

func TestEachFaultHasOneAlarm(t *testing.T) {
	lacking := func(n reverse.NameStatus) reverse.NameStatus { n.Missing = "none"; return n }
	refusing := func(n reverse.NameStatus) reverse.NameStatus { n.Peers[0].Refused = "requires a key"; return n }
	stands := func(name, text string) reverse.Status {
		return reverse.Status{ActiveRefusals: []reverse.RefusedBind{{Name: name, Peer: office, Text: text}}}
	}
	down := reverse.Status{Err: syscall.ECONNREFUSED, Missing: []reverse.Member{{ID: "dmz-2", Address: "192.0.2.2:8000"}}}
	for name, c := range map[string]struct {
		service   string
		name      reverse.NameStatus
		rest      reverse.Status
		elsewhere bool
		want      string // alarm and severity; "" for none
		words     string
	}{
		"outside, well":       {service: outerService, name: peersIn(reverse.Up, reverse.Draining, reverse.Silent)},
		"nobody has come":     {outerService, lacking(peersIn()), reverse.Status{}, false, "tunnel_missing critical", "are rejected"},
		"other members serve": {outerService, lacking(peersIn()), reverse.Status{}, true, "tunnel_missing warning", "to other members"},
		"the last has left":   {outerService, lacking(reverse.NameStatus{LastPeer: office}), reverse.Status{}, false, "tunnel_missing critical", "192.0.2.4, has disconnected"},
		"the last drains":     {outerService, lacking(peersIn(reverse.Draining)), reverse.Status{}, false, "tunnel_missing critical", "accept no clients"},
		"the last is silent":  {outerService, lacking(peersIn(reverse.Silent)), reverse.Status{}, false, "tunnel_missing critical", "stopped responding"},
		"the only is refused": {outerService, lacking(peersIn()), stands("pipe://office", "requires a key"), false, "tunnel_missing critical", "requires a key"},
		"the only misspells":  {outerService, lacking(peersIn()), stands("pipe://ofice", "the closest match is pipe://office"), false, "tunnel_missing critical", "the closest match is"},
		"another is refused":  {outerService, peersIn(reverse.Up), stands("pipe://other", "no service"), false, "tunnel_bind_refused warning", "192.0.2.4"},

		"inside, well":           {service: innerService, name: peersIn(reverse.Up)},
		"one address is dead":    {service: innerService, name: peersIn(reverse.Up), rest: reverse.Status{Err: syscall.ECONNREFUSED}},
		"drains":                 {service: innerService, name: peersIn(reverse.Draining)},
		"drains without singles": {service: innerService, name: reverse.NameStatus{Closed: true}},
		"nothing listens":        {innerService, peersIn(), down, false, "tunnel_place_unreached critical", "connection refused"},
		"the outer is silent":    {innerService, peersIn(reverse.Silent), reverse.Status{}, false, "tunnel_place_unreached critical", "stopped responding"},
		"all are refused":        {innerService, peersIn(), reverse.Status{Err: errors.New("refused"), Rejected: "requires a key"}, false, "tunnel_name_refused critical", "requires a key"},
		"one is refused":         {innerService, refusing(peersIn(reverse.Unbound)), reverse.Status{}, false, "tunnel_name_refused critical", "requires a key"},
		"one member refuses":     {innerService, refusing(peersIn(reverse.Unbound, reverse.Up)), reverse.Status{}, false, "tunnel_name_refused warning", "requires a key"},
		"a member is missing":    {innerService, peersIn(reverse.Up), down, false, "tunnel_member_missing warning", "dmz-2 (at 192.0.2.2:8000)"},
	} {
		t.Run(name, func(t *testing.T) {
			v := viewOf(t, c.service, &fakeSource{NameStatus: c.name, rest: c.rest})
			v.servedElsewhere = func(*conf.Service) bool { return c.elsewhere }
			list := v.Troubles(time.Now())
			if c.want == "" && len(list) == 0 {
				return
			}
			if len(list) != 1 {
				t.Fatalf("got %+v, want %q", list, c.want)
			}
			a := list[0]
			if a.Name+" "+string(a.Severity) != c.want || !strings.Contains(a.Text, c.words) || !strings.Contains(a.Remedy, "gateway.xml:2") || a.Lasts < restartGrace {
				t.Errorf("got %+v, want %q with %q", a, c.want, c.words)
			}
		})
	}
}

func TestRefusalsHaveToGoOn(t *testing.T) {
	for name, c := range map[string]struct {
		at          []int // seconds
		from, until int   // at which there is a trouble
	}{
		"one":            {[]int{1}, 0, 0},
		"now and then":   {[]int{1, 50, 100, 150}, 0, 0},
		"every 2 s":      {[]int{2, 4, 6, 8, 10}, 6, 16},
		"doubled pauses": {[]int{1, 2, 4, 8, 16, 32, 62}, 4, 107},
	} {
		p := &fakeSource{NameStatus: peersIn(reverse.Up)}
		v, began := viewOf(t, outerService, p), time.Now()
		for s := 1; s < 200; s++ {
			now := began.Add(time.Duration(s) * time.Second)
			if slices.Contains(c.at, s) {
				p.rest.LastRefusal = &reverse.RefusedBind{Name: "pipe://other", Peer: office, At: now}
			}
			if got, want := len(v.Troubles(now)) > 0, s >= c.from && s <= c.until; got != want {
				t.Errorf("%s: after %d s a trouble is %v, want %v", name, s, got, want)
				break
			}
		}
	}
}

// Of two addresses of a meeting place one refuses the names, and the other is dead.
func TestRefusalOutlastsAFailure(t *testing.T) {
	p := &fakeSource{rest: reverse.Status{Err: errors.New("refused"), Rejected: "requires a key"}}
	v, now := viewOf(t, innerService, p), time.Now()
	v.Troubles(now)
	p.rest = reverse.Status{Err: syscall.ECONNREFUSED}
	for _, c := range []struct {
		after time.Duration
		want  string
	}{{time.Second, "tunnel_name_refused"}, {time.Minute, "tunnel_place_unreached"}} {
		if list := v.Troubles(now.Add(c.after)); !slices.EqualFunc(list, []string{c.want}, func(a api.Trouble, name string) bool { return a.Name == name }) {
			t.Errorf("after %v: %+v, want %s", c.after, list, c.want)
		}
	}
}

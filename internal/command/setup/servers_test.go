package setup

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

func TestSeveralServersAreBalanced(t *testing.T) {
	for _, c := range []struct {
		behind, handover string
		firewall         bool
		want             string // connects, policy and handover of the last service
	}{
		{"http://a:1,https://b:2", "", false, "[http://a:1/ https://b:2/] round-robin"},
		{"http://a:1 http://b:2", "Resume", false, "[ws://a:1/ ws://b:2/] round-robin resume"},
		{"ws://a:1/?x=1,2, ws://b:2", "any-end", true, "[ws://a:1/?x=1,2 ws://b:2/] least-connections any-end"},
		{"mqtt://a,tcp://b:2", "never", false, "[tcp://a:1883 tcp://b:2] least-connections never"},
		{"http://a:1,http://b:2", "", true, "[http://a:1/ http://b:2/] round-robin"},
	} {
		p := &Plan{Firewall: c.firewall}
		if err := errors.Join(p.Behind(c.behind), p.Front("localhost:8000"), p.Handover(c.handover)); err != nil {
			t.Fatalf("%s: %v", c.behind, err)
		}
		text, err := p.Text()
		if c.firewall {
			text, err = p.InnerText()
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Chdir(t.TempDir())
		if _, err := conf.MakeKeyFile(ReverseKeyFile); err != nil {
			t.Fatal(err)
		}
		cfg, faults := conf.Parse("member.xml", []byte(text), conf.Options{})
		if len(faults) > 0 {
			t.Fatalf("%s: %s\n%s", c.behind, faults, text)
		}
		s, got := cfg.Services[len(cfg.Services)-1], ""
		if s.Proxy != nil {
			got = fmt.Sprintf("%v %s %s", s.Connects, conf.Word(s.Proxy.Upstream.Policy), conf.Word(s.Proxy.Handover))
		} else {
			got = fmt.Sprintf("%v %s", s.Connects, conf.Word(s.HTTPProxy.Upstream.Policy))
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", c.behind, got, c.want)
		}
	}
}

func TestServersThatDoNotFit(t *testing.T) {
	for _, c := range []struct{ behind, front, hosts, handover, want string }{
		{behind: "http://a:1,ws://b:2", want: "servers of one kind"},
		{behind: "ws://a:1,tcp://b:2", want: "servers of one kind"},
		{behind: "echo,echo", want: "servers of one kind"},
		{behind: "http://a:1,http://a:1/", want: "twice"},
		{behind: "http://a:1,b:3000", want: "write http://a:1,http://b:3000"},
		{behind: ",", want: "none of these"},
		{behind: "http://a:1,http://localhost:8000", want: "would connect to itself"},
		{behind: "http://localhost:8000", front: ":8000", want: "would connect to itself"},
		{behind: "mqtt", handover: "resume", want: "handover needs a ws:// backend"},
		{behind: "ws://a:1", handover: "yes", want: "is not a mode"},
		{behind: "echo", front: "wss://0.0.0.0", want: "a certificate needs a name"},
	} {
		p := &Plan{Wildcard: true}
		err := cmp.Or(p.Behind(c.behind), p.Front(cmp.Or(c.front, "localhost:8000")), p.Hosts(c.hosts), p.Handover(c.handover))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

// The first service of a guide is what people paste. Like a generated one, it passes on the client's request and uses all servers.
func TestFirstExamplesOfTheGuidesSuitAnOrdinaryApp(t *testing.T) {
	for _, page := range []string{"reverse-proxy.md", "load-balancing.md"} {
		text, err := os.ReadFile("../../../docs/" + page)
		if err != nil {
			t.Fatal(err)
		}
		_, rest, _ := strings.Cut(string(text), "<service>\n")
		service, _, _ := strings.Cut(rest, "</service>")
		pool := regexp.MustCompile(`(?s)<kz:pool>.*?</kz:pool>`).FindString(string(text))
		cfg, faults := conf.Parse(page, []byte("<gateway-config>"+pool+"<service>"+service+"</service></gateway-config>"), conf.Options{Kind: conf.KzfastFile})
		if cfg == nil {
			t.Fatal(faults)
		}
		s := cfg.Services[0]
		var passes bool
		var policy string
		if s.Proxy != nil {
			passes, policy = s.ConnectOptions.ClientRequest && s.AcceptOptions.MaximumMessageSize > 16<<20, conf.Word(s.Proxy.Upstream.Policy)
		} else {
			passes, policy = s.HTTPProxy.InjectsForwarded(), conf.Word(s.HTTPProxy.Upstream.Policy)
		}
		if !passes || len(s.Connects) > 1 && policy == "in-order" {
			t.Errorf("%s begins with a service that 'kzfast new' would not write:\n%s", page, service)
		}
	}
}

func TestServerAfterAPathIsNotSilentlyTheCatchAll(t *testing.T) {
	for _, behind := range []string{"/api=http://a:1,http://b:1", "/api=http://a:1, http://b:1", "/ws,/api=http://a:1,http://b:1", "http://c:1,/api=http://a:1,http://b:1"} {
		var p Plan
		err := p.Behind(behind)
		if said := strings.Join(p.Warnings, "\n"); err != nil || !strings.Contains(said, "write /api=http://b:1 to share") || !strings.Contains(said, "/=http://b:1") {
			t.Errorf("%s: got %q, %v; want a warning with both remedies", behind, said, err)
		}
		if i := slices.IndexFunc(p.routes, func(r backEnd) bool { return r.Route == "" }); i < 0 || !slices.Contains(p.routes[i].Connects(), "http://b:1/") {
			t.Errorf("%s: the second server does not get the other paths: %+v", behind, p.routes)
		}
	}
	for behind, want := range map[string]string{
		"/api=http://a:1,/api=http://b:1": "/api [http://a:1/api http://b:1/api];",
		"/api=http://a:1,/=http://b:1":    "/api [http://a:1/api]; [http://b:1/];",
		"/api=http://a:1 http://b:1":      "/api [http://a:1/api]; [http://b:1/];", // a repeated flag
		"http://b:1,/api=http://a:1":      " [http://b:1/];/api [http://a:1/api];",
		"/ws=ws://a:1,http://b:1":         "/ws [ws://a:1/ws]; [http://b:1/];",
		"/=http://a:1,http://b:1":         " [http://a:1/ http://b:1/];",
	} {
		var p Plan
		var got strings.Builder
		err := p.Behind(behind)
		for _, r := range p.routes {
			fmt.Fprintf(&got, "%s %v;", r.Route, r.Connects())
		}
		if err != nil || got.String() != want || p.Warnings != nil {
			t.Errorf("%s: got %q, %q, %v; want %q", behind, &got, p.Warnings, err, want)
		}
	}
}

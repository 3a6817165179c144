//go:build linux

package cluster

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
)

// startRoundRobin starts two members without a balancer, under one name that nothing but DNS spreads.
func startRoundRobin(t *testing.T) *harness.Rig {
	r := harness.NewRig(t, 2)
	r.Settings = harness.Elements("kz:profile", "wan")
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }))
	t.Cleanup(site.Close)
	for _, m := range r.Members {
		m.Install(harness.Kzfast(t))
		m.Env = append(m.Env, "KZFAST_DEFAULTS=1.4")
	}
	r.RunCluster(harness.Elements("service-defaults", harness.Options("tcp.bind", "{ip}:{port}"),
		"service", harness.Elements("name", "site", "accept", "http://{balancer}/", "connect", site.URL, "type", "http.proxy"),
		"service", harness.Elements("name", "echo", "accept", "ws://{balancer}/echo", "type", "echo")))
	r.SeeOneAnother()
	return r
}

func TestDrainByRoundRobinFailsNoRequestAndSurvivesAnUpgrade(t *testing.T) {
	t.Parallel()
	r := startRoundRobin(t)
	m := r.Members[0]
	call, err := harness.Open(harness.Plain, m.Addr(), r.URI())
	if err != nil {
		t.Fatal(err)
	}
	defer call.Close()
	web := &http.Client{Transport: &http.Transport{DialContext: r.Resolver(nil), DisableKeepAlives: true}, Timeout: harness.Patience}
	requests := perimeter.NewPassersBy(t, perimeter.Trickle, func(int) error {
		res, err := web.Post("http://"+r.Authority()+"/", "text/plain", strings.NewReader("once"))
		if err != nil {
			return err
		}
		defer res.Body.Close()
		if text, _ := io.ReadAll(res.Body); res.StatusCode != http.StatusNoContent {
			return errors.New(res.Status + string(text))
		}
		return nil
	})
	if said := m.Says("drain", "--deadline", "1h"); !strings.Contains(said, "closed shortly before the deadline of 1h0m0s") {
		t.Errorf("the command says %q", said)
	}
	m.WaitFor("client ports closed", 0, harness.Patience)
	m.ReplaceProgram()
	m.Reload()
	for began := time.Now(); time.Since(began) < 2*time.Second; requests.More(1) { // a gradual drain would close it after 1 s
		if _, err := harness.Open(harness.Plain, m.Addr(), r.URI()); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatalf("after the upgrade a new client gets %v, want a refused connection", err)
		}
		if err := call.Echo("still here"); err != nil {
			t.Fatal(err)
		}
	}
	m.Command("undrain")
	r.SeeOneAnother()
	r.Members[1].Terminate()
	requests.More(5)
	requests.EndUnrefused("during the drains")
}

// Like a browser, this client always begins with the same address.
func TestDrainByRoundRobinMovesJavaScriptClients(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.NodeModules)
	r := startRoundRobin(t)
	node := harness.Start(t, r.Dir, "clients", []string{"IN_ORDER=1"},
		harness.Installed(t, "node", "nodejs"), harness.Absolute(t, "node/talk.js"), r.URI(), "1", r.Members[0].IP, r.Members[1].IP)
	node.WaitFor("all inside", 0, harness.Patience)
	r.Members[0].Command("drain")
	node.WaitFor("moved to", 0, harness.Patience)
	if text := node.Text(0); strings.Contains(text, "fault") {
		t.Error(text)
	}
}

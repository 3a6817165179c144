//go:build linux

package clients

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

const forwardsHandshake = "<connect-options><kz:connect.request>client</kz:connect.request></connect-options>"

// TestClientsWaitForAHeldHandshake holds each handshake for longer than clients and relays wait for a silent member.
func TestClientsWaitForAHeldHandshake(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.NodeModules)
	node := harness.Installed(t, "node", "nodejs")
	r := harness.NewRig(t, 2)
	slow := backend.Holding(t, r.Network+".240", func() { time.Sleep(4 * time.Second) })
	entry, member := r.Members[0].Addr(), r.Members[1].Addr()
	secure := fmt.Sprintf("%s.3:%d", r.Network, r.Port)
	store, ca := harness.MakeCertificate(t, r.Network+".3")
	connect := harness.Elements("connect", "ws://"+slow+"/")
	r.RunEach(func(i int) (xml string) {
		for _, mode := range []string{"relay", "redirect"} {
			if i == 0 {
				xml += harness.Svc(mode, "balancer", "ws", "/"+mode, "", harness.Props("kz:balancer.mode", mode))
			} else {
				xml += harness.Svc(mode, "proxy", "ws", "/"+mode, connect+harness.Elements("balance", "ws://"+entry+"/"+mode), forwardsHandshake)
			}
		}
		if i == 0 {
			return xml
		}
		return xml + harness.Svc("proxy", "proxy", "ws", "/proxy", harness.Elements("accept", "wss://"+secure+"/proxy")+connect, forwardsHandshake) +
			harness.Svc("site", "http.proxy", "http", "/site/", harness.Elements("connect", "http://"+slow+"/"), harness.Options("kz:kaazing.conventions", "off")) +
			harness.Svc("login", "echo", "ws", "/login", "", harness.Options("kz:forward.auth", "http://"+slow+"/")) +
			"<security><keystore><file>" + store + "</file></keystore></security>"
	})
	r.Members[0].WaitFor("target list: [ws://"+member+"/relay]", 0, harness.Patience)
	trust := &tls.Config{RootCAs: x509.NewCertPool()}
	trust.RootCAs.AppendCertsFromPEM(harness.ReadFile(t, ca))

	script := harness.Absolute(t, "node/queued.js")
	scripts := []*harness.Process{
		harness.Start(t, r.Dir, "ws", nil, node, script, "wss://"+secure+"/proxy", ca),
		harness.Start(t, r.Dir, "built-in", nil, node, script, "ws://"+member+"/site/"),
	}
	var clients sync.WaitGroup
	for _, uri := range []string{"wss://" + secure + "/proxy", "ws://" + member + "/site/", "ws://" + member + "/login", "ws://" + entry + "/relay", "ws://" + entry + "/redirect"} {
		clients.Go(func() {
			var c *client.Conn
			var err error
			if !harness.Holds(harness.Patience, func() bool { // on a busy machine, a gateway may seem frozen
				c, err = client.Dial(r.Ctx, uri, client.Options{TLS: trust})
				return err == nil
			}) {
				t.Error(err)
				return
			}
			c.Close(1000, "")
		})
	}
	clients.Wait()
	for _, p := range scripts {
		p.WaitFor("open\n", 0, harness.Patience)
	}
}

func TestWaitProbeLastsAsLongAsItsHandshake(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	arrived, release := make(chan bool, 8), make(chan bool, 1)
	defer close(release)
	slow := backend.Holding(t, r.Network+".240", func() { arrived <- true; <-release })
	m := r.Run(0, harness.Svc("proxy", "proxy", "ws", "/proxy", harness.Elements("connect", "ws://"+slow+"/"), forwardsHandshake)+
		harness.Svc("site", "http.proxy", "http", "/", harness.Elements("connect", "http://"+slow+"/"), ""))
	web := http.Client{Timeout: harness.Patience}
	probe := func(token string, want int) (awaitEnd func()) {
		t.Helper()
		res, err := web.Get("http://" + m.Addr() + "/;a/wait?.kwait=" + token)
		if err != nil || res.StatusCode != want || res.Header.Get("Kz-Wait") != token {
			t.Fatalf("%s: got %+v, %v; want %d", token, res, err, want)
		}
		return func() {
			defer res.Body.Close()
			if body, err := io.ReadAll(res.Body); err != nil || strings.Trim(string(body), ":\n") != "" {
				t.Errorf("%s: got %q, %v", token, body, err)
			}
		}
	}
	for _, name := range []string{"proxy", "site", "upgraded", "abandoned"} {
		c, err := harness.Plain(m.Addr())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		fmt.Fprint(c, harness.UpgradeRequest(m.Addr(), "/"+name, "Kz-Wait: "+name))
		harness.Await(t, arrived)
		if name == "upgraded" {
			m.ReplaceProgram()
			m.Reload()
		}
		probe("other", http.StatusNoContent)()
		awaitFirst, awaitSecond := probe(name, http.StatusOK), probe(name, http.StatusOK)
		awaitFirst() // which the second has replaced
		if name == "abandoned" {
			c.Close()
		} else {
			release <- true
		}
		awaitSecond()
		probe(name, http.StatusNoContent)()
	}

	// A shutdown would refuse this handshake after its wait, so it must not hold it.
	c, err := harness.Plain(m.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	fmt.Fprint(c, harness.UpgradeRequest(m.Addr(), "/proxy"))
	harness.Await(t, arrived)
	m.Signal(syscall.SIGTERM)
	if line, err := bufio.NewReader(c).ReadString('\n'); !strings.Contains(line, " 503 ") {
		t.Errorf("at a shutdown: got %q, %v", line, err)
	}
}

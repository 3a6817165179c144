//go:build linux

package security

import (
	"bytes"
	"encoding/base64"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

//ci:slow
func TestACMEClusterOrdersEachNameOnce(t *testing.T) {
	t.Parallel()
	c := harness.NewACMECluster(t, 0, acmeHosts...)
	c.Serve(acmeHosts...)
	serials := make(map[string]string)
	for _, host := range acmeHosts {
		serials[host] = c.AwaitSame(host, c.Members...)
	}
	for rollout := range 10 {
		if rollout == 5 {
			c.CA.Kill()
		}
		for _, m := range c.Members {
			c.Replace(m)
			for host, want := range serials {
				if got := c.Serial(m, host); got != want {
					t.Fatalf("rollout %d: %s is ready with certificate %q for %s, want %s", rollout, m.Name, got, host, want)
				}
			}
		}
	}
	c.WantOrders(len(acmeHosts))

	m := c.Members[0]
	m.WantSum(0, 0, "gateway_tls_certificate_missing")
	var files []string
	harness.Eventually(t, harness.Patience, func() bool {
		files, _ = filepath.Glob(c.Storage(m) + "/certificates/*/*/*.key")
		return len(files) == len(acmeHosts)
	}, "the received keys are not stored")
	for _, file := range files {
		if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s is not private: %v", file, err)
		}
		key := harness.ReadFile(t, file)
		if log := m.Text(0); strings.Contains(log, strings.Split(string(key), "\n")[1]) || strings.Contains(log, base64.StdEncoding.EncodeToString(key)) {
			t.Errorf("the log has %s", file)
		}
	}
}

// One member cannot write. It never orders, and serves what the others do, also after a reload.
//
//ci:slow
func TestACMEClusterAddsANameByReload(t *testing.T) {
	t.Parallel()
	c := harness.NewACMECluster(t, 0, acmeHosts...)
	unwritable := c.Members[2]
	forbidWrites(t, c.Storage(unwritable))
	c.Serve(acmeHosts[0])
	first := c.AwaitSame(acmeHosts[0], c.Members...)
	unwritable.WaitFor("serves it from memory", 0, harness.Patience)
	for _, m := range c.Members {
		file := filepath.Join(c.Dir, m.Name+".xml")
		text := bytes.Replace(harness.ReadFile(t, file), []byte("<type>"), []byte("<accept>wss://"+acmeHosts[1]+"/echo</accept><type>"), 1)
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
		m.Reload()
		if r, err := m.AdminSocket().Get("http://member/ready"); err != nil || r.Body.Close() != nil || r.StatusCode != http.StatusOK {
			t.Errorf("%s is not ready after its reload: %v", m.Name, err)
		}
		if c.Serial(m, acmeHosts[0]) != first {
			t.Errorf("%s has lost its certificate in the reload", m.Name)
		}
	}
	c.AwaitSame(acmeHosts[1], c.Members...)
	c.WantOrders(2)
}

// The CA account that made the first order is lost with its disk, so another one renews.
//
//ci:slow
func TestACMEClusterRenews(t *testing.T) {
	t.Parallel()
	host := acmeHosts[0]
	c := harness.NewACMECluster(t, 45, host)
	c.Serve(host)
	first := c.AwaitSame(host, c.Members...)
	for _, m := range c.Members {
		c.Replace(m)
	}
	harness.Eventually(t, 2*harness.Patience, func() bool { return c.AwaitSame(host, c.Members...) != first }, "no renewal")
	c.WantOrders(2)
}

func TestMissingCertificateIsReported(t *testing.T) {
	t.Parallel()
	host := acmeHosts[0]
	c := harness.NewACMECluster(t, 0, host)
	c.CA.Kill()
	c.Serve(host)
	m := c.Members[0]
	m.WantReady("", http.StatusOK) // or a load balancer would keep the challenge away
	m.WantSum(1, 1, "gateway_tls_certificate_missing", host)
	m.WantAlarm(t, "certificate_missing", host, "connection refused")
}

// The member that cannot write has its certificate only in memory, and nobody is left to ask for it.
//
//ci:slow
func TestUnsavedCertificateOutlastsAnUpgrade(t *testing.T) {
	harness.ByExec(t, func(t *testing.T) {
		host := acmeHosts[0]
		c := harness.NewACMECluster(t, 0, host)
		m := c.Members[2]
		forbidWrites(t, c.Storage(m))
		c.Serve(host)
		want := c.AwaitSame(host, c.Members...)
		m.WaitFor("serves it from memory", 0, harness.Patience)
		c.Members[0].Kill()
		c.Members[1].Kill()
		for i := range 2 {
			m.Reload()
			if got := c.Serial(m, host); got != want {
				t.Fatalf("upgrade %d: certificate %q, want %s", i+1, got, want)
			}
		}
	})
}

// forbidWrites puts a file in place of the folder for locks, which also stops root.
func forbidWrites(t *testing.T, storage string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(storage, 0o700), os.WriteFile(storage+"/locks", nil, 0o600)); err != nil {
		t.Fatal(err)
	}
}

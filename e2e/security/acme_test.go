//go:build linux

package security

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// An authority is an ACME server with a name server of its own.
type authority struct {
	*harness.Process
	directory string
	ca        string         // file with the authority of the directory's own certificate
	trust     *x509.CertPool // the same, for clients of the server
	manage    string         // URL of its management
	accounts  string         // elements that name an account of a customer, if it wants one
}

// newAuthority starts one that looks for proofs on these ports, and issues certificates
// for that many seconds. names are the addresses of hosts. It may want an account that its customers have got elsewhere.
func newAuthority(f *harness.Fleet, plain, secure, seconds int, names map[string]string, customers bool) *authority {
	t := f.T
	t.Helper()
	harness.Need(t, harness.Pebble)
	ip := f.Network + ".200"
	if out, err := exec.Command("sh", "-c", `cd "$0" && "$1" certs --make "$2"`, f.Dir, harness.Kzfast(t), ip).CombinedOutput(); err != nil {
		t.Fatalf("certificate of the ACME server: %v\n%s", err, out)
	}
	a := &authority{ca: filepath.Join(f.Dir, ip+"-ca.pem"), trust: x509.NewCertPool()}
	text, err := os.ReadFile(a.ca)
	if err != nil || !a.trust.AppendCertsFromPEM(text) {
		t.Fatalf("authority of the ACME server: %v", err)
	}

	dns, control := fmt.Sprintf("%s:%d", ip, harness.FreePort()), fmt.Sprintf("%s:%d", ip, harness.FreePort())
	harness.Start(t, f.Dir, "names", nil, harness.Scratch+"/pebble-challtestsrv", "-dnsserver", dns, "-management", control,
		"-http01", "", "-https01", "", "-tlsalpn01", "", "-doh", "", "-defaultIPv4", "", "-defaultIPv6", "")
	for host, at := range names {
		harness.Eventually(t, harness.Patience, func() bool {
			body := fmt.Sprintf(`{"host": %q, "addresses": [%q]}`, host, at)
			r, err := http.Post("http://"+control+"/add-a", "application/json", strings.NewReader(body))
			return err == nil && r.Body.Close() == nil && r.StatusCode == http.StatusOK
		}, "the name server does not take %s", host)
	}

	listen, manage := fmt.Sprintf("%s:%d", ip, harness.FreePort()), fmt.Sprintf("%s:%d", ip, harness.FreePort())
	a.directory, a.manage = "https://"+listen+"/dir", "https://"+manage
	pair := filepath.Join(f.Dir, ip+".pem")
	accounts := make(map[string]string)
	if customers {
		file := filepath.Join(f.Dir, "account.key")
		accounts["kid-1"] = "zWNDZM6eQGHWpSRTPal5eIUYFTu7EajVIoguysqZ9wG44nMEtx3MUAsUDkMTQ12W"
		if err := os.WriteFile(file, []byte(accounts["kid-1"]+"\r\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		a.accounts = harness.Elements("kz:account", "kid-1", "kz:account-key-file", file)
	}
	config, err := json.Marshal(map[string]any{"pebble": map[string]any{
		"listenAddress": listen, "managementListenAddress": manage, "certificate": pair, "privateKey": pair,
		"httpPort": plain, "tlsPort": secure, "keyAlgorithm": "ecdsa",
		"profiles":   map[string]any{"default": map[string]any{"description": "", "validityPeriod": seconds}},
		"retryAfter": map[string]int{"authz": 1, "order": 1}, "externalAccountBindingRequired": customers, "externalAccountMACKeys": accounts,
	}})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(f.Dir, "pebble.json")
	if err := os.WriteFile(file, config, 0o600); err != nil {
		t.Fatal(err)
	}
	a.Process = harness.Start(t, f.Dir, "pebble", []string{"PEBBLE_VA_NOSLEEP=1"}, harness.Scratch+"/pebble", "-config", file, "-dnsserver", dns)
	a.WaitFor("ACME directory available", 0, harness.Patience)
	return a
}

// roots are what clients of the issued certificates trust.
func (a *authority) roots() *x509.CertPool {
	a.T.Helper()
	pool := x509.NewCertPool()
	web := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: a.trust}}}
	harness.Eventually(a.T, harness.Patience, func() bool {
		r, err := web.Get(a.manage + "/roots/0")
		if err != nil {
			return false
		}
		defer r.Body.Close()
		text, err := io.ReadAll(r.Body)
		return err == nil && pool.AppendCertsFromPEM(text)
	}, "no root certificate")
	return pool
}

// element is what a configuration says to get certificates here, kept in folder.
func (a *authority) element(folder string) string {
	return "<security><kz:acme>" + harness.Elements("kz:directory", a.directory, "kz:storage", folder, "kz:ca-file", a.ca) + a.accounts + "</kz:acme></security>"
}

// The public name of each host leads to one member, and both members want a certificate
// for both hosts: each has to answer for the other.
var acmeHosts = []string{"one.example.com", "two.example.com"}

// TestACME lets clients in by wss with certificates that the members have obtained, by
// each kind of challenge: once with one folder for all members, once with one for each.
func TestACME(t *testing.T) {
	t.Parallel()
	for challenge, shared := range map[string]bool{"http-01": true, "tls-alpn-01": false} {
		t.Run(fmt.Sprintf("%s, shared folder %v", challenge, shared), func(t *testing.T) {
			t.Parallel()
			r := harness.NewRig(t, 2)
			plain, secure := harness.FreePort(), harness.FreePort()
			a := newAuthority(r.Fleet, plain, secure, 7776000, map[string]string{acmeHosts[0]: r.Members[0].IP, acmeHosts[1]: r.Members[1].IP}, false)
			folder := "acme-{ip}"
			if shared {
				folder = "acme"
			}
			port, door := 443, ""
			if challenge == "http-01" {
				port, door = 8443, "<accept>ws://"+acmeHosts[0]+"/echo</accept>"
			}
			xml := a.element(folder)
			xml += "<service><name>echo</name>" + door
			for _, host := range acmeHosts {
				xml += fmt.Sprintf("<accept>wss://%s:%d/echo</accept>", host, port)
			}
			xml += "<type>echo</type>" + harness.Options("ws.bind", fmt.Sprintf("{ip}:%d", plain), "wss.bind", fmt.Sprintf("{ip}:%d", secure)) + "</service>"
			a.Signal(syscall.SIGSTOP) // a silent server keeps no member from starting
			r.RunCluster(xml)
			r.Members[0].WaitFor("member: "+r.Members[1].ID(), 0, harness.Patience)
			r.Members[1].WaitFor("member: "+r.Members[0].ID(), 0, harness.Patience)
			a.Signal(syscall.SIGCONT)

			roots := a.roots()
			for _, m := range r.Members {
				for _, host := range acmeHosts {
					r.DialOver(m, host, port, secure, roots).Echo("over " + host)
				}
			}
			issued := strings.Count(a.Text(0), "Issued certificate serial")
			if want := map[bool]int{true: 2, false: 4}[shared]; issued != want {
				t.Errorf("%d certificates issued, want %d", issued, want)
			}
			if strings.Contains(a.Text(0), "set INVALID") {
				t.Errorf("the authority has refused a proof:\n%s", a.Tail(40))
			}
		})
	}
}

// TestACMERenewal renews a certificate that lasts half a minute: new clients get the new
// one, a client that is there stays. The authority, which wants a customer's account, is told once whose it is, and which
// certificate a new one replaces. When it is gone, the log says so.
func TestACMERenewal(t *testing.T) {
	t.Parallel()
	const host = "gw.example.com"
	r := harness.NewRig(t, 1)
	secure, m := harness.FreePort(), r.Members[0]
	a := newAuthority(r.Fleet, harness.FreePort(), secure, 30, map[string]string{host: m.IP}, true)
	r.Run(0, a.element("acme")+"<service><name>echo</name><accept>wss://"+host+"/echo</accept><type>echo</type>"+
		harness.Options("wss.bind", fmt.Sprintf("{ip}:%d", secure))+"</service>")
	roots := a.roots()
	first := r.DialOver(m, host, 443, secure, roots)
	harness.Eventually(t, harness.Patience, func() bool {
		v := r.DialOver(m, host, 443, secure, roots)
		v.Close(1000, "")
		return v.Issued != first.Issued
	}, "no new certificate")
	first.Echo("still here")
	if text := a.Text(0); strings.Count(text, `newAccount Binding with CA using kid "kid-1"`) != 1 || !strings.Contains(text, "is a replacement of") {
		t.Errorf("the authority was not told the account once, or not which certificate is replaced:\n%s", a.Tail(40))
	}
	a.Kill()
	m.WaitFor("certificate not renewed", 0, harness.Patience)
	for _, part := range []string{"host=" + host, "connection refused", "next_try=1m0s"} {
		if line := m.Text(strings.Index(m.Text(0), "certificate not renewed")); !strings.Contains(line, part) {
			t.Errorf("the log does not say %q:\n%s", part, line)
		}
	}
	first.Echo("and still")
}

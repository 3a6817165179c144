//go:build linux

package security

import (
	"fmt"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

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
			a := harness.StartCA(r.Fleet, harness.CAOptions{HTTPPort: plain, TLSPort: secure, Names: map[string]string{acmeHosts[0]: r.Members[0].IP, acmeHosts[1]: r.Members[1].IP}})
			folder := "acme-{ip}"
			if shared {
				folder = "acme"
			}
			port, door := 443, ""
			if challenge == "http-01" {
				port, door = 8443, "<accept>ws://"+acmeHosts[0]+"/echo</accept>"
			}
			xml := a.Element(folder)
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

			roots := a.Roots()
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
//
//ci:slow
func TestACMERenewal(t *testing.T) {
	t.Parallel()
	const host = "gw.example.com"
	r := harness.NewRig(t, 1)
	secure, m := harness.FreePort(), r.Members[0]
	a := harness.StartCA(r.Fleet, harness.CAOptions{TLSPort: secure, Seconds: 30, ExternalAccount: true, Names: map[string]string{host: m.IP}})
	r.Run(0, a.Element("acme")+"<service><name>echo</name><accept>wss://"+host+"/echo</accept><type>echo</type>"+
		harness.Options("wss.bind", fmt.Sprintf("{ip}:%d", secure))+"</service>")
	roots := a.Roots()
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
	// The retry comes within a quarter of the certificate's remaining lifetime.
	for _, part := range []string{"host=" + host, "connection refused", "next_try=[1-8]s"} {
		if line := m.Text(strings.Index(m.Text(0), "certificate not renewed")); !regexp.MustCompile(part).MatchString(line) {
			t.Errorf("the log does not say %q:\n%s", part, line)
		}
	}
	first.Echo("and still")
}

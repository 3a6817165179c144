package acme

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/mholt/acmez/v3/acme"
	"golang.org/x/net/dns/dnsmessage"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const (
	wildcardHost = "*.app.test"
	recordFQDN   = "_acme-challenge.app.test."
)

// A zone is a name server in memory. Its keys are "TYPE name", where the name may start with "*.".
type zone func(key string) []string

func zoneOf(records map[string][]string) zone {
	return func(key string) []string { return records[key] }
}

func (z zone) resolver() *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go z.serve(server)
		return client, nil
	}}
}

// serve responds to one query, framed as over TCP.
func (z zone) serve(c net.Conn) {
	defer c.Close()
	b := make([]byte, 1024)
	n, err := c.Read(b)
	var m dnsmessage.Message
	if err != nil || m.Unpack(b[2:n]) != nil {
		return
	}
	q := m.Questions[0]
	m.Response, m.Authoritative, m.Additionals = true, true, nil
	key := strings.TrimPrefix(q.Type.String(), "Type") + " "
	values := z(key + q.Name.String())
	if _, parent, _ := strings.Cut(q.Name.String(), "."); values == nil {
		values = z(key + "*." + parent)
	}
	for _, v := range values {
		r := dnsmessage.Resource{Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}, Body: &dnsmessage.TXTResource{TXT: []string{v}}}
		switch q.Type {
		case dnsmessage.TypeCNAME:
			r.Body = &dnsmessage.CNAMEResource{CNAME: dnsmessage.MustNewName(v)}
		case dnsmessage.TypeNS:
			r.Body = &dnsmessage.NSResource{NS: dnsmessage.MustNewName(v)}
		}
		m.Answers = append(m.Answers, r)
	}
	b = testkit.Must(m.Pack())
	c.Write(append([]byte{byte(len(b) >> 8), byte(len(b))}, b...))
}

func TestRecordNameFollowsOnlyDelegations(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		records map[string][]string
		want    string
	}{
		"no alias":       {nil, recordFQDN},
		"delegation":     {map[string][]string{"CNAME " + recordFQDN: {"a.other.test."}, "CNAME a.other.test.": {"b.other.test."}}, "b.other.test."},
		"wildcard alias": {map[string][]string{"CNAME *.app.test.": {"lb.cloud.test."}}, recordFQDN},
		"both":           {map[string][]string{"CNAME *.app.test.": {"lb.cloud.test."}, "CNAME " + recordFQDN: {"a.other.test."}}, "a.other.test."},
	} {
		for _, host := range []string{wildcardHost, "app.test"} {
			if got := (dnsView{resolver: zoneOf(test.records).resolver()}).recordName(t.Context(), host); got != test.want {
				t.Errorf("%s, %s: %s, want %s", name, host, got, test.want)
			}
		}
	}
}

func TestPropagationAwaitsEveryNameServer(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	asked := make(map[string]int)
	v := dnsView{
		resolver: zoneOf(map[string][]string{"NS app.test.": {"primary.test.", "secondary.test."}}).resolver(),
		at: func(server string) *net.Resolver {
			return zone(func(key string) []string {
				mu.Lock()
				defer mu.Unlock()
				if asked[server]++; server == "secondary.test." && asked[server] == 1 {
					return []string{"of the other order"}
				}
				return []string{"of the other order", "ours"}
			}).resolver()
		},
	}
	err := v.await(t.Context(), txtRecord{recordFQDN, "ours"})
	mu.Lock()
	defer mu.Unlock()
	if err != nil || asked["primary.test."] < 1 || asked["secondary.test."] < 2 {
		t.Errorf("queries %v, error %v", asked, err)
	}
}

// A dnsRig is a Manager with a script that logs its arguments, in real time, because it starts processes.
type dnsRig struct {
	*Manager
	ca     *fakeCA
	logged testkit.Log
	calls  string // the file
}

// newDNSRig appends body to the script. Its path would fall apart in a shell.
func newDNSRig(t *testing.T, body string, timeout time.Duration) *dnsRig {
	dir := t.TempDir()
	r, script := &dnsRig{ca: newFakeCA(), calls: filepath.Join(dir, "calls")}, filepath.Join(dir, "my dns; $(script)")
	text := fmt.Sprintf("#!/bin/sh\necho \"$#|$1|$2|$3\" >>'%s'\n%s\n", r.calls, body)
	syscall.ForkLock.RLock() // or another test's child could hold the file open for writing
	err := os.WriteFile(script, []byte(text), 0o700)
	syscall.ForkLock.RUnlock()
	testkit.Must(0, err)
	r.ca.offers = []string{acme.ChallengeTypeDNS01}
	r.Manager = New(Options{
		// acmez caches directories by URL, and other tests cache theirs in virtual time.
		Directory: fakeURL + "/directory/dns", Folder: filepath.Join(dir, "acme"), Hosts: []string{wildcardHost}, TLS: true,
		DNSCommand: script, DNSTimeout: timeout, Log: r.logged.Logger(),
	})
	r.configure()
	r.issuer.client.Transport = boundedTransport{r.ca}
	r.issuer.view = dnsView{resolver: zone(func(key string) []string {
		if calls := r.called(); key == "TXT "+recordFQDN && len(calls) > 0 && body != hidesRecord {
			return []string{calls[len(calls)-1][3]}
		}
		return nil
	}).resolver()}
	t.Cleanup(r.Close)
	return r
}

const hidesRecord = "# the record never appears"

func (r *dnsRig) called() (calls [][]string) {
	text, _ := os.ReadFile(r.calls)
	for line := range strings.Lines(string(text)) {
		calls = append(calls, strings.Split(strings.TrimSpace(line), "|"))
	}
	return calls
}

// wantActions checks the calls so far, which must all concern one record.
func (r *dnsRig) wantActions(t *testing.T, actions ...string) {
	t.Helper()
	calls := r.called()
	if !slices.EqualFunc(calls, actions, func(call []string, action string) bool {
		return slices.Equal(call, []string{"3", action, recordFQDN, calls[0][3]}) && valueSyntax.MatchString(call[3])
	}) {
		t.Errorf("calls %q, want %q", calls, actions)
	}
}

func TestDNSRecordIsRemovedOnEveryPath(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		body, problem string
		err, logged   string
	}{
		"success":          {},
		"validation fails": {problem: acme.ProblemTypeUnauthorized, err: "leads elsewhere"},
		"present fails":    {body: `test $1 = cleanup || { yes | head -9999; echo bad token >&2; exit 3; }`, err: "exit status 3", logged: "bad token"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newDNSRig(t, test.body, time.Minute)
			r.ca.problem = func(string) string { return test.problem }
			_, err := r.look(wildcardHost)
			if (err != nil) != (test.err != "") || !strings.Contains(fmt.Sprint(err), test.err) || strings.Contains(fmt.Sprint(err), "bad token") {
				t.Errorf("error %v, want %q", err, test.err)
			}
			if log := r.logged.String(); !strings.Contains(log, test.logged) || len(log) > 8*maxOutput {
				t.Errorf("want %q in a short log:\n%s", test.logged, log)
			}
			if isHeld := r.replica.schedule(wildcardHost).wait() > 0; isHeld != (test.problem != "") {
				t.Errorf("the cluster backs off: %v", isHeld)
			}
			testkit.Must(0, r.issuer.removeLeftover(t.Context(), wildcardHost))
			r.wantActions(t, "present", "cleanup")
		})
	}
	for name, body := range map[string]string{"closed during present": `test $1 = cleanup || sleep 600`, "closed during propagation": hidesRecord} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newDNSRig(t, body, time.Hour)
			r.wg.Go(func() { r.look(wildcardHost) })
			testkit.Eventually(t, "present", func() bool { return len(r.called()) > 0 })
			r.cancel()
			r.wg.Wait()
			r.wantActions(t, "present", "cleanup")
		})
	}
	t.Run("cleanup fails", func(t *testing.T) {
		t.Parallel()
		r := newDNSRig(t, `test $1 = present`, time.Minute)
		for range 3 { // the second finds the stored record, as after a crash, and the third has given up
			testkit.Must(r.look(wildcardHost))
		}
		r.wantActions(t, "present", "cleanup", "cleanup")
	})
}

func TestDamagedRecordNeverReachesTheCommand(t *testing.T) {
	t.Parallel()
	r := newDNSRig(t, "", time.Minute)
	for _, text := range []string{"", "\x00\x00", `{"fqdn": "-x; y.", "value": "` + strings.Repeat("v", 43) + `"}`} {
		damage(r.Manager, r.issuer.recordKey(wildcardHost), func([]byte) []byte { return []byte(text) })
		if err := r.issuer.removeLeftover(t.Context(), wildcardHost); err != nil || r.storage.Exists(t.Context(), r.issuer.recordKey(wildcardHost)) {
			t.Errorf("%q is not discarded: %v", text, err)
		}
	}
	r.wantActions(t)
}

func TestCommandThatHangsIsKilled(t *testing.T) {
	t.Parallel()
	r := newDNSRig(t, "sleep 600", 100*time.Millisecond)
	if err := r.issuer.command.run(t.Context(), "present", txtRecord{}); !strings.Contains(fmt.Sprint(err), "no exit within 100ms") {
		t.Errorf("error %v", err)
	}
}

// A reload does not wait for the cleanups of the previous configuration.
func TestCommandsDoNotOverlapAcrossAReload(t *testing.T) {
	t.Parallel()
	previous := newDNSRig(t, `mkdir "$0.running" && sleep 0.2 && rmdir "$0.running"`, time.Minute)
	current := New(Options{DNSCommand: previous.o.DNSCommand})
	current.Inherit(previous.Manager)
	var wg sync.WaitGroup
	for _, m := range []*Manager{previous.Manager, current} {
		wg.Go(func() {
			if err := m.issuer.command.run(t.Context(), "cleanup", txtRecord{}); err != nil {
				t.Errorf("the other command is still running: %v", err)
			}
		})
	}
	wg.Wait()
}

func TestUnseenRecordIsValidatedAnyway(t *testing.T) {
	t.Parallel()
	r := newDNSRig(t, hidesRecord, time.Minute)
	r.o.DNSTimeout = 100 * time.Millisecond // the command keeps its minute
	if _, err := r.look(wildcardHost); err != nil || !strings.Contains(r.logged.String(), "DNS record not seen") {
		t.Errorf("error %v, log:\n%s", err, r.logged.String())
	}
}

func TestUsesDNS(t *testing.T) {
	o := Options{DNSCommand: "dns", TLS: true, Hosts: []string{wildcardHost}}
	for host, want := range map[string]bool{wildcardHost: true, "app.test": true, "a.b.app.test": true, "myapp.test": false, "test": false} {
		if got := o.UsesDNS(host); got != want {
			t.Errorf("%s: %v, want %v", host, got, want)
		}
	}
	if o.TLS = false; !o.UsesDNS("myapp.test") {
		t.Error("a host that the CA cannot reach does not use DNS")
	}
}

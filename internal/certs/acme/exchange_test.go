package acme

import (
	"context"
	"crypto"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/caddyserver/certmagic"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func newBundle(host string, from, until time.Duration) bundle {
	key := testkit.Must(certmagic.DefaultKeyGenerator.GenerateKey())
	return bundle{Chain: sign(host, key.(crypto.Signer).Public(), from, until), Key: testkit.Must(certmagic.PEMEncodePrivateKey(key)), Meta: []byte("{}")}
}

func asking(respond func([]byte) []byte) Options {
	return Options{Directory: UnreachableCA, Ask: func(_ context.Context, _ string, q []byte) ([]byte, error) { return respond(q), nil }}
}

func TestReceivedCertificatesAreChecked(t *testing.T) {
	const host = "gw.test"
	own, good := newBundle(host, -2*time.Hour, 9*time.Hour), newBundle(host, 0, time.Hour)
	for name, test := range map[string]struct {
		bundle
		otherCA, logged string
		taken           bool
	}{
		"newer":         {bundle: good, taken: true},
		"a slow clock":  {bundle: newBundle(host, time.Minute, time.Hour), taken: true},
		"older":         {bundle: newBundle(host, -3*time.Hour, 99*time.Hour)},
		"another name":  {bundle: newBundle("other.test", 0, time.Hour), logged: "not gw.test"},
		"another key":   {bundle: bundle{Chain: good.Chain, Key: own.Key, Meta: good.Meta}, logged: "do not match"},
		"empty":         {logged: "damaged"},
		"no metadata":   {bundle: bundle{Chain: good.Chain, Key: good.Key}, logged: "metadata"},
		"expired":       {bundle: newBundle(host, -time.Hour, -time.Minute), logged: "valid only"},
		"not yet valid": {bundle: newBundle(host, time.Hour, 2*time.Hour), logged: "valid only"},
		"staging":       {bundle: good, otherCA: "/staging", logged: "another CA"},
	} {
		t.Run(name, func(t *testing.T) {
			var log testkit.Log
			o := asking(func([]byte) []byte {
				return testkit.Must(json.Marshal(response{Directory: UnreachableCA + test.otherCA, Bundles: map[string]bundle{host: test.bundle}}))
			})
			o.Log = log.Logger()
			m := New(o)
			m.replica.receive("first", map[string]bundle{host: own})
			testkit.Must(m.replica.fetch(t.Context(), "second", ""))
			if chain, _ := m.Unsaved(host); (string(chain) != string(own.Chain)) != test.taken || !strings.Contains(log.String(), test.logged) {
				t.Errorf("want taken %v and %q in:\n%s", test.taken, test.logged, log.String())
			}
		})
	}
}

func TestManyCertificatesAreFetchedButNotAdvertised(t *testing.T) {
	const hosts = 2*maxBundles + 1
	source := New(asking(nil))
	for i := range hosts {
		host := fmt.Sprintf("h%d.test", i)
		source.replica.receive("other", map[string]bundle{host: newBundle(host, 0, time.Hour)})
	}
	source.replica.setLoaded()
	m := New(asking(source.Respond))
	testkit.Must(m.replica.fetch(t.Context(), "source", ""))
	if got := len(m.replica.versions("")); got != hosts {
		t.Errorf("%d certificates, want %d", got, hosts)
	}
	if got := string(m.State()); got != `{"revision":"`+m.board.revision+`"}` {
		t.Errorf("the advert has %s", got)
	}
	if a := source.replica.respond(request{Directory: UnreachableCA + "/staging"}); len(a.Bundles) > 0 {
		t.Error("a member with another CA got keys")
	}
	for directory, want := range map[string]int{UnreachableCA: hosts, UnreachableCA + "/staging": 0} {
		next := New(Options{Directory: directory})
		next.Inherit(m)
		if got := len(next.replica.versions("")); got != want {
			t.Errorf("a reload to %s keeps %d certificates, want %d", directory, got, want)
		}
	}
}

func TestReadinessPrecedesTheFirstOrder(t *testing.T) {
	for name, test := range map[string]struct {
		peer     string
		fetching time.Duration
	}{
		"alone":                {"", discovery},
		"beside release 1.3.0": {"{}", 0},
		"a member is silent":   {`{"revision":"1"}`, patience},
		"an advert is missing": {string(Unheard), patience},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := asking(func([]byte) []byte { return nil })
				o.Folder, o.Hosts, o.Starting = t.TempDir(), []string{"gw.test"}, true
				m, began, ordered := New(o), time.Now(), make(chan time.Duration, 1)
				m.Hear("peer", []byte(test.peer))
				m.StartWith(time.Hour, func(context.Context, string) error { ordered <- time.Since(began); return os.ErrClosed })
				for synctest.Wait(); m.IsFetching(); synctest.Wait() {
					time.Sleep(time.Second)
				}
				if ready, order := time.Since(began), <-ordered; ready != test.fetching || order < ready+settle || order > ready+settle+patience {
					t.Errorf("ready after %v, want %v; order after %v", ready, test.fetching, order)
				}
				m.Close()
				time.Sleep(time.Minute) // certmagic does not wait for the goroutine of its lock file
			})
		})
	}
}

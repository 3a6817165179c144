package reverse

import (
	"context"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

var keyA, keyB = Key{"0a", []byte("first secret")}, Key{"0b", []byte("second secret")}

func TestAuthorize(t *testing.T) {
	nobody, tenant, other := Peer{}, Peer{Certified: true, Names: []string{"Tenant 101"}}, Peer{Certified: true, Names: []string{"tenant 201"}}
	both := []Key{keyA, keyB}
	for name, c := range map[string]struct {
		certificate bool
		from        []string
		keys        []Key // of the name
		peer        Peer
		has         []Key
		want        Refusal
	}{
		"open to all":                  {want: authorized},
		"any certificate":              {certificate: true, peer: other, want: authorized},
		"no certificate":               {certificate: true, want: NoCertificate},
		"a key is no certificate":      {certificate: true, keys: both, has: both, want: NoCertificate},
		"key":                          {keys: both, has: both[1:], want: authorized},
		"a certificate is no key":      {keys: both, peer: tenant, want: NoKey},
		"listed certificate":           {from: []string{"tenant 101"}, peer: tenant, want: authorized},
		"another tenant":               {from: []string{"tenant 101"}, peer: other, want: NotListed},
		"listed, and shows none":       {from: []string{"tenant 101"}, peer: nobody, want: NoCertificate},
		"listed, and lacks the key":    {from: []string{"tenant 101"}, keys: both, peer: tenant, want: NoKey},
		"the key, and is not listed":   {from: []string{"tenant 101"}, keys: both, peer: other, has: both, want: NotListed},
		"listed key":                   {from: []string{"key:0b"}, keys: both, has: both[1:], want: authorized},
		"another key of the file":      {from: []string{"key:0b"}, keys: both, has: both[:1], want: NotListed},
		"either: the certificate":      {from: []string{"key:0b", "tenant 101"}, keys: both, peer: tenant, want: authorized},
		"a certificate named as a key": {from: []string{"key:0b"}, keys: both, peer: Peer{Certified: true, Names: []string{"key:0b"}}, want: NoKey},
	} {
		n := &OuterName{Name: Name{Keys: c.keys}, From: c.from, Certificate: c.certificate}
		if got := n.authorize(&c.peer, c.has); got != c.want {
			t.Errorf("%s: refusal %q, want %q", name, got, c.want)
		}
	}
}

// Both sides learn why a name is not bound, and no client gets through.
func TestRefusedNames(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		outer, inner []Key
		uri          string
		socksOnly    bool
		why          string // "" for bound
	}{
		"one key in common":          {outer: []Key{keyA, keyB}, inner: []Key{{"0c", []byte("old")}, keyB}},
		"another key":                {outer: []Key{keyA}, inner: []Key{keyB}, why: "requires a key"},
		"no key inside":              {outer: []Key{keyA}, why: "requires a key"},
		"no key outside":             {inner: []Key{keyA}, why: "the outer gateway has none of the keys"},
		"a slip":                     {uri: "pipe://ofice", why: "no service here connects to pipe://ofice; the closest match is pipe://office"},
		"a slip of a stranger":       {outer: []Key{keyA}, uri: "pipe://ofice", why: "no service here connects to pipe://ofice$"},
		"published, a key outside":   {outer: []Key{keyA}, socksOnly: true, why: "does not allow this gateway to bind"},
		"published, a key inside":    {inner: []Key{keyA}, socksOnly: true, why: "the outer gateway has none of the keys"},
		"published, an unknown name": {uri: "pipe://ofice", socksOnly: true, why: "no service of the outer gateway connects to pipe://ofice"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := newTestOuter(t, "outer", 1, func(n *OuterName) { n.Keys = c.outer })
			r := newRelay(t, o.addr)
			r.socksOnly.Store(c.socksOnly)
			in := newTestInner(t, "inner", r.addr, func(o *InnerOptions) {
				if o.Names[0].Keys = c.inner; c.uri != "" {
					o.Names[0].URI, o.Names[0].RawURI = c.uri, c.uri
				}
			})
			if c.why == "" {
				client, _ := o.client(t)
				roundTrip(t, client, "in")
				return
			}
			ctx, cancel := context.WithCancel(context.Background())
			defer cancel()
			go o.dial(ctx)
			why := strings.Replace(c.why, "$", `"`, 1)
			testkit.Eventually(t, "the reason", func() bool { return strings.Contains(in.log.String(), why) })
			before := r.count()
			testkit.Eventually(t, "two more tries", func() bool { return r.count() >= before+2 })
			if n := strings.Count(in.log.String(), "name refused"); n != 1 || in.name.served.Load() > 0 || o.name.HasTunnel() {
				t.Errorf("logged %d times, %d clients served, reached: %v", n, in.name.served.Load(), o.name.HasTunnel())
			}
		})
	}
}

// A path below a bound name needs no service of its own outside.
func TestNameBelowAnother(t *testing.T) {
	t.Parallel()
	o := newTestOuter(t, "outer", 1)
	in := newTestInner(t, "inner", o.addr, func(o *InnerOptions) {
		for _, uri := range []string{office + "/chat", office + "s/chat"} {
			o.Names = append(o.Names, &InnerName{Name: Name{URI: uri, Label: uri}, Ready: o.Names[0].Ready})
		}
	})
	testkit.Eventually(t, "a refusal", func() bool { return strings.Contains(in.log.String(), "connects to pipe://offices/chat") })
	if text := in.log.String() + o.log.String(); strings.Contains(text, "pipe://office/chat") {
		t.Errorf("the logs:\n%s", text)
	}
}

func TestCountUnauthorized(t *testing.T) {
	t.Parallel()
	o := newTestOuter(t, "outer", 1, func(n *OuterName) { n.Keys = []Key{keyA} })
	newTestInner(t, "inner", o.addr, func(o *InnerOptions) { o.Names[0].Keys = []Key{keyA, keyB} })
	o.client(t)
	o.client(t)
	for want, next := range map[int]Key{0: keyB, 2: {"0c", []byte("third secret")}} {
		session.OnLoop(context.Background(), o.engine.Loop(0), func() {
			if got := o.CountUnauthorized(o.engine.Loop(0), []*OuterName{{Name: Name{URI: office, Keys: []Key{next}}}})[office]; got != want {
				t.Errorf("with the key %s, %d clients are cut, want %d", next.ID, got, want)
			}
		})
	}
}

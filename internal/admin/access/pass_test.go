package access

import (
	"bytes"
	"encoding/base64"
	"strings"
	"testing"
	"time"

	"github.com/lestrrat-go/jwx/v3/jwa"
	"github.com/lestrrat-go/jwx/v3/jwt"

	"github.com/kzfast/kzfast/internal/admin/api"
)

var clusterKey = bytes.Repeat([]byte{7}, 32)

func TestForgedPasses(t *testing.T) {
	o, now := newPasses([][]byte{clusterKey}, nil), time.Now()
	good, err := o.signers[0].sign(o.open("vic", api.Viewer, now))
	if err != nil {
		t.Fatal(err)
	}
	if p, ok := o.read(good, now); !ok || p.user != "vic" || p.role != api.Viewer {
		t.Fatalf("a good pass is read as %+v, %v", p, ok)
	}
	head, rest, _ := strings.Cut(good, ".")
	claims, signature, _ := strings.Cut(rest, ".")
	text, _ := base64.RawURLEncoding.DecodeString(claims)
	raised := base64.RawURLEncoding.EncodeToString(bytes.Replace(text, []byte("viewer"), []byte("administrator"), 1))
	none := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`))
	build := func(edit func(*jwt.Builder), key []byte) string {
		b := jwt.NewBuilder().Audience([]string{passAudience}).JwtID("x").Subject("eve").Expiration(now.Add(time.Hour)).
			Claim("role", "administrator").Claim("since", now.Unix())
		edit(b)
		token, err := b.Build()
		if err != nil {
			t.Fatal(err)
		}
		signed, err := jwt.Sign(token, jwt.WithKey(jwa.HS256(), key))
		if err != nil {
			t.Fatal(err)
		}
		return string(signed)
	}
	same := func(*jwt.Builder) {}
	if _, ok := o.read(build(same, o.signers[0].key), now); !ok {
		t.Fatal("what the forgeries are made of is not good either")
	}
	for name, forged := range map[string]string{
		"nothing":              "",
		"noise":                strings.Repeat("a", 100),
		"too long":             strings.Repeat(good, 40),
		"another role":         head + "." + raised + "." + signature,
		"no algorithm":         none + "." + raised + ".",
		"no signature":         head + "." + claims + ".",
		"the cluster's key":    build(same, clusterKey), // which signs nothing itself
		"an empty key":         build(same, make([]byte, 32)),
		"another purpose":      build(func(b *jwt.Builder) { b.Audience([]string{"clients"}) }, o.signers[0].key),
		"a role of no meaning": build(func(b *jwt.Builder) { b.Claim("role", "root") }, o.signers[0].key),
		"no end":               build(func(b *jwt.Builder) { b.Expiration(time.Time{}) }, o.signers[0].key),
		"a login long ago":     build(func(b *jwt.Builder) { b.Claim("since", now.Add(-loginTime).Unix()) }, o.signers[0].key),
	} {
		if p, ok := o.read(forged, now); ok {
			t.Errorf("%s: taken for %+v", name, p)
		}
	}
}

// Whatever a browser sends as its cookie is read without harm, and opens nothing.
func FuzzPass(f *testing.F) {
	o, now := newPasses([][]byte{clusterKey}, nil), time.Now()
	other, err := newPasses(nil, nil).signers[0].sign(o.open("ann", api.Administrator, now))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(other)
	f.Add("eyJhbGciOiJub25lIn0.e30.")
	f.Fuzz(func(t *testing.T, text string) {
		if p, ok := o.read(text, now); ok {
			t.Errorf("%q is taken for %+v", text, p)
		}
	})
}

func TestLogoutsAreBounded(t *testing.T) {
	o, now := newPasses(nil, nil), time.Now()
	for range 2 * maxEnded {
		o.end(o.open("ann", api.Administrator, now), now)
	}
	if len(o.ended) > maxEnded {
		t.Errorf("%d logouts are remembered", len(o.ended))
	}
	last := o.open("ann", api.Administrator, now)
	if o.end(last, now); !o.hasEnded(last.id) {
		t.Error("the last one is forgotten")
	}
}

package auth

import (
	"testing"
	"time"
)

func TestRealmSaysWhyATokenIsRefused(t *testing.T) {
	own, other, forger := newIssuer(t), newIssuer(t), newIssuer(t)
	own.rotate(t, "one")
	other.rotate(t, "two")
	forger.rotate(t, "one")
	bearer := func(i *issuer, claims map[string]any) string { return "Bearer " + i.sign(t, claims).Token }
	expired := bearer(own, map[string]any{"exp": time.Now().Add(-time.Hour)})
	check := func(authorization string, issuers ...*issuer) Result {
		r := Realm{Scheme: Bearer}
		for _, i := range issuers {
			r.Modules = append(r.Modules, Module{Sufficient, i.module()})
		}
		return r.Check(t.Context(), Client{}, []byte(authorization), []string{"trader"})
	}
	for want, authorization := range map[Denial]string{
		NoCredentials:         "",
		UnreadableCredentials: "Basic am9lOng=",
		MalformedToken:        "Bearer opaque",
		UnsupportedAlgorithm:  "Bearer " + encoding.EncodeToString([]byte(`{"alg":"HS256"}`)) + ".e30.c2ln",
		UnknownKey:            bearer(other, nil),
		BadSignature:          bearer(forger, nil),
		WrongIssuer:           bearer(own, map[string]any{"iss": "di"}),
		WrongAudience:         bearer(own, map[string]any{"aud": []string{"other"}}),
		NoUserClaim:           bearer(own, map[string]any{"sub": nil}),
		NoExpiry:              bearer(own, map[string]any{"exp": nil}),
		NotYetValid:           bearer(own, map[string]any{"nbf": time.Now().Add(time.Hour)}),
		TokenExpired:          expired,
		UnusableName:          bearer(own, map[string]any{"sub": "joe\n"}),
	} {
		if got := check(authorization, own); got.Status != Challenge || got.Denial != want {
			t.Errorf("got status %d and %q, want %q", got.Status, got.Denial, want)
		}
	}
	for _, issuers := range [][]*issuer{{own, other}, {other, own}} {
		if got := check(expired, issuers...); got.Denial != TokenExpired {
			t.Errorf("with two issuers: %q, want %q", got.Denial, TokenExpired)
		}
	}
	if got := check(bearer(own, nil), own); got.Denial != 0 || got.Lacks != "trader" || got.User != "joe" {
		t.Errorf("without the role: %+v", got)
	}
}

func TestEveryDenialHasAText(t *testing.T) {
	for d := NoCredentials; d < NumDenials; d++ {
		if d.Error() == "" {
			t.Errorf("denial %d has none", d)
		}
	}
}

func TestUnsupportedAlgorithmDoesNotWaitForKeys(t *testing.T) {
	own := newIssuer(t)
	own.rotate(t, "one")
	r := Realm{Scheme: Bearer, Modules: []Module{{Sufficient, own.module()}}}
	// Only the first token may cause a fetch.
	for _, header := range []string{`{"alg":"HS256"}`, `{"alg":"HS256","kid":"two"}`, `{"alg":"HS512"}`, `{"alg":"none"}`} {
		got := r.Check(t.Context(), Client{}, []byte("Bearer "+encoding.EncodeToString([]byte(header))+".e30.c2ln"), nil)
		if got.Status != Challenge || got.Denial != UnsupportedAlgorithm {
			t.Errorf("%s: got status %d and %q", header, got.Status, got.Denial)
		}
	}
}

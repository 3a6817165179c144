package auth

import (
	"strconv"
	"testing"
)

// A keyRig is a realm with one JWT module that has just fetched the key "one".
type keyRig struct {
	*issuer
	t      *testing.T
	module *JWT
	realm  Realm
}

func newKeyRig(t *testing.T) *keyRig {
	r := &keyRig{issuer: newIssuer(t), t: t}
	r.module = r.issuer.module()
	r.realm = Realm{Scheme: Bearer, Modules: []Module{{Required, r.module}}}
	r.rotate(t, "one")
	r.want("the first key", r.sign(t, nil), OK, 1)
	return r
}

// want checks the outcome of a login, and how many fetches there have been in all.
func (r *keyRig) want(what string, c *Credentials, status Status, fetches int32) Result {
	r.t.Helper()
	res := r.realm.Check(r.t.Context(), Client{}, []byte("Bearer "+c.Token), nil)
	if res.Status != status || r.fetches.Load() != fetches {
		r.t.Fatalf("%s: %+v after %d fetches, want status %d after %d", what, res, r.fetches.Load(), status, fetches)
	}
	return res
}

func (r *keyRig) endPause() { r.module.age(0, keysPause) }

func TestNewKeyIsUnavailableUntilKeysAreFetchedAgain(t *testing.T) {
	r := newKeyRig(t)
	old := r.sign(t, nil)
	r.rotate(t, "two")
	for range 3 {
		if res := r.want("new key", r.sign(t, nil), Unavailable, 1); !res.KeyPending {
			t.Errorf("%v counts as a failure of the issuer", res.Err)
		}
	}
	r.endPause()
	r.want("new key after the pause", r.sign(t, nil), OK, 2)
	r.want("withdrawn key", old, Challenge, 2)
}

func TestKeyUnknownAfterFreshFetchIsRefused(t *testing.T) {
	for name, kid := range map[string]string{"with a key id": "forged", "without": ""} {
		t.Run(name, func(t *testing.T) {
			r, forger := newKeyRig(t), newIssuer(t)
			forger.rotate(t, kid)
			forged := forger.sign(t, nil)
			r.want("before a fetch", forged, Unavailable, 1)
			r.endPause()
			r.want("with a fetch", forged, Challenge, 2)
			r.want("after it", forged, Challenge, 2)

			forger.rotate(t, "another")
			forged = forger.sign(t, nil)
			r.want("another key", forged, Unavailable, 2)
			r.endPause()
			r.rotate(t, "two")
			r.want("a good token causes the fetch", r.sign(t, nil), OK, 3)
			r.want("another key after that", forged, Challenge, 3)
		})
	}
}

func TestNewKeyIsUnavailableWhileIssuerIsDown(t *testing.T) {
	r := newKeyRig(t)
	old := r.sign(t, nil)
	r.rotate(t, "two")
	r.set.Store(nil)
	r.endPause()
	if res := r.want("new key", r.sign(t, nil), Unavailable, 2); res.KeyPending {
		t.Error("the failed fetch is not reported")
	}
	r.want("new key again", r.sign(t, nil), Unavailable, 2)
	r.want("known key", old, OK, 2)
}

func TestUnknownKeyIDsCauseNoFetchesAndBoundedMemory(t *testing.T) {
	r, forger := newKeyRig(t), newIssuer(t)
	for n := range maxMissingKeys + 50 {
		forger.rotate(t, strconv.Itoa(n))
		r.want("unknown key", forger.sign(t, nil), Unavailable, 1)
	}
	if n := len(r.module.missing.since); n > maxMissingKeys {
		t.Errorf("%d keys are remembered", n)
	}
}

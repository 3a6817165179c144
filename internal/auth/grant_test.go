package auth

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"
)

// age moves the last successful fetch and the last attempt into the past.
func (j *JWT) age(got, asked time.Duration) {
	s := j.state()
	j.fetched.Store(&keyState{s.set, s.fetchedAt.Add(-got), s.attemptedAt.Add(-asked)})
}

func TestLargeTokenIsVerifiedOnceAndRecalledWithoutLocks(t *testing.T) {
	i := newIssuer(t)
	i.rotate(t, "one")
	m, c := i.module(), i.sign(t, map[string]any{"groups": strings.Repeat("group ", 3000)})
	want, err := m.Login(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	set := m.state().set
	set.verifiers[0].algs = nil // it verifies nothing more
	if _, err := m.Login(t.Context(), &Credentials{Scheme: c.Scheme, Token: strings.Replace(c.Token, ".", ".AAAA", 1)}); err == nil {
		t.Error("other claims passed with a known signature")
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	set.verified.mu.Lock()
	defer set.verified.mu.Unlock()
	if got, err := m.Login(t.Context(), c); err != nil || !slices.Equal(got, want) || set.verified.weight != minGrantBytes {
		t.Errorf("got %v, %v with %d bytes cached; want %v", got, err, set.verified.weight, want)
	}
}

func TestGrantsAreBoundedInBytes(t *testing.T) {
	const roleBytes = 40_000
	var set keySet
	g := &grant{principals: []string{"joe", strings.Repeat("r", roleBytes)}}
	for n := range 2000 {
		set.remember(digest{byte(n), byte(n >> 8)}, g)
	}
	var held int
	for range set.verified.all {
		held += roleBytes
	}
	if held > maxGrantBytes || held < maxGrantBytes/2 {
		t.Errorf("%d bytes are cached, want nearly %d", held, maxGrantBytes)
	}
}

func TestRepeatedPasswordLoginTakesNoLock(t *testing.T) {
	f, client := &Failures{OfUser: 3, OfClient: 6}, netip.MustParseAddr("192.0.2.1")
	f.passed("joe", client)
	f.tokens.mu.Lock()
	defer f.tokens.mu.Unlock()
	if f.passed("joe", client); f.exceeded("joe", client) {
		t.Error("limited without a failure")
	}
}

package login

import (
	"testing"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/front"
)

// A member that passes on other claims must not use the login, which lacks them.
func TestCachedLoginKeepsItsClaims(t *testing.T) {
	const claims = "tenant\tacme\n"
	all, m := newTown(2, "0123456789abcdef")
	guardOf := func(r *resident, claims ...string) *guard {
		return &guard{clients: r.Cache, realm: &realm{identity: identityOf(&conf.Realm{Claims: claims})}}
	}
	token := []byte("Bearer token")
	l := guardOf(m[0], "tenant").withTicket(front.Login{Principal: "joe", TokenClaims: claims}, auth.Client{}, token)
	m[0].Enter(&l.Ticket.(*ticket).CachedLogin)
	all.settle(m...)
	m[1].HandleEvent(cluster.Event{Kind: cluster.LinkDown, Member: m[0].member()})
	if got, _ := guardOf(m[1], "tenant").cachedLogin(auth.Client{}, token); got.TokenClaims != claims {
		t.Errorf("got the claims %q, want %q", got.TokenClaims, claims)
	}
	if _, ok := guardOf(m[1], "plan", "tenant").cachedLogin(auth.Client{}, token); ok {
		t.Error("a login without the claim plan is taken from the cache")
	}
}

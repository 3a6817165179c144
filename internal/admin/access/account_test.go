package access

import (
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func TestEachMemberComparesTheAccount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		member := func(users Users) *office {
			return newOffice(t, func(o *Options) { o.Keys, o.Users, o.Before = [][]byte{clusterKey}, users, Kept{} })
		}
		b := newBrowser(member(new(staff)))
		b.login(t, "ann")
		time.Sleep(2 * passRenewal)
		if renewed := b.do("GET " + pageAPI + "me").Result().Cookies(); len(renewed) == 0 {
			t.Fatal("the cookie is not renewed")
		}
		for name, c := range map[string]struct {
			users Users
			want  int
		}{
			"the same account": {new(staff), http.StatusOK},
			"another password": {&staff{edition: "2"}, http.StatusUnauthorized},
			"no such user":     {&staff{removed: "ann"}, http.StatusUnauthorized},
			"no realm":         {nil, http.StatusUnauthorized},
		} {
			b.gateway = member(c.users)
			wants(t, "a member with "+name, b.do("POST /drain"), c.want)
		}
	})
}

// Release 1.9.0 writes no seal.
func TestPassWithoutASealNeedsItsUser(t *testing.T) {
	f := newOffice(t)
	text, err := f.passes.signers[0].sign(f.passes.open("ann", api.Administrator, time.Now()))
	if err != nil {
		t.Fatal(err)
	}
	b, cookie := newBrowser(f), "Cookie: "+f.passes.signers[0].cookie+"="+text
	wants(t, "before the reload", b.do("POST /drain", cookie), http.StatusOK)
	f.Reconfigure(&staff{removed: "ann"}, "", nil)
	wants(t, "after the reload", b.do("POST /drain", cookie), http.StatusUnauthorized)
}

// A bodyAfter calls its function when it is read, and is empty.
type bodyAfter func()

func (fn bodyAfter) Read([]byte) (int, error) { fn(); return 0, io.EOF }

func TestLoginEndsWhileTheBodyArrives(t *testing.T) {
	f := newOffice(t)
	b := newBrowser(f)
	b.login(t, "ann")
	b.gateway = http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		r.Body = io.NopCloser(bodyAfter(func() { f.Reconfigure(&staff{removed: "ann"}, "", nil) }))
		f.ServeHTTP(rw, r)
	})
	wants(t, "drain", b.do("POST /drain {}"), http.StatusUnauthorized)
	if f.did("ann /drain") {
		t.Error("the member was drained")
	}
}

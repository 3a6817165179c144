package upstream

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// pinningOptions has each way in which a pin reaches the pool.
var pinningOptions = map[string]Options{
	"own cookie":     {Policy: RoundRobin, Cookie: routeCookie},
	"session cookie": {Policy: Hash, Sticky: Sticky{Cookie: "sid"}},
	"session header": {Policy: Hash, Sticky: Sticky{SessionHeader: "Id"}},
}

// reach connects a user who is pinned to a backend, and returns the backend that it gets, or -1. A backend that is off
// refuses it, and any other fails it with the result of fault, which may be nil.
func (r *rig) reach(ctx context.Context, home int, fault func(backend int) error) int {
	l := r.NewLease(Request{Key: 1, Pin: r.Endpoints()[home].id})
	defer l.Release()
	_, err := l.Connect(ctx, time.Now().Add(2*time.Second), func(_ context.Context, l *Lease) (net.Conn, error) {
		switch i := l.Backend().Index; {
		case fault != nil:
			return nil, fault(i)
		case r.off[i].Load():
			return nil, errOff
		}
		return nil, nil
	})
	if err != nil {
		return -1
	}
	return l.Backend().Index
}

func TestHeldUsersWaitForTheirOwnBackends(t *testing.T) {
	const users = 900 // more than may connect at once
	for name, o := range pinningOptions {
		synctest.Test(t, func(t *testing.T) {
			r := stoppedRig(t, 3, o)
			var all sync.WaitGroup
			for i := range users {
				all.Go(func() {
					began := time.Now()
					home := i % 3
					at, took := r.reach(t.Context(), home, nil), time.Since(began)
					isBack := home < 2
					if isBack && (at != home || took >= holdTime) || !isBack && (at < 0 || took != holdTime) {
						t.Errorf("%s: a user of backend %d is at %d after %v", name, home, at, took)
					}
				})
			}
			for i := range 2 {
				pass(1500 * time.Millisecond)
				r.off[i].Store(false)
			}
			all.Wait()
			began := time.Now()
			if at := r.reach(t.Context(), 2, nil); at < 0 || time.Since(began) > 0 {
				t.Errorf("%s: a user who was never held is at %d after %v", name, at, time.Since(began))
			}
		})
	}
}

func TestHeldUserDoesNotWaitForABackendThatHadFailedEarlier(t *testing.T) {
	for name, o := range pinningOptions {
		synctest.Test(t, func(t *testing.T) {
			o.RetryDuration = holdTime
			r := newRig(t, 2, o)
			r.Start()
			r.stop(1)
			r.reach(t.Context(), 1, nil)
			pass(8 * time.Second)
			r.stop(0)
			time.AfterFunc(time.Second, func() { r.off[0].Store(false) })
			began := time.Now()
			if at := r.reach(t.Context(), 1, nil); at != 0 || time.Since(began) > 2*time.Second {
				t.Errorf("%s: the user is at %d after %v, want backend 0 as soon as it is back", name, at, time.Since(began))
			}
		})
	}
}

func TestProbeDecidesAfterADroppedConnection(t *testing.T) {
	for name, o := range pinningOptions {
		for story, c := range map[string]struct {
			drops         int
			isDead, stays bool
		}{"once": {1, false, true}, "always": {100, false, false}, "dead": {100, true, false}} {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, 2, o)
				r.SetConnectTimeout(5 * time.Second)
				r.Start()
				r.off[0].Store(c.isDead)
				drop := func(backend int) error {
					if backend > 0 || c.drops == 0 {
						return nil
					}
					c.drops--
					return io.EOF
				}
				began := time.Now()
				if at := r.reach(t.Context(), 0, drop); at < 0 || (at == 0) != c.stays || time.Since(began) > 0 {
					t.Errorf("%s, %s: the user is at %d after %v", name, story, at, time.Since(began))
				}
				if c.drops = 0; !c.isDead && r.reach(t.Context(), 0, drop) != 0 {
					t.Errorf("%s, %s: another user has moved", name, story)
				}
			})
		}
	}
}

func TestSessionReturnsFromABackupToItsOwnBackend(t *testing.T) {
	r := newRig(t, 3, Options{Policy: Hash, Sticky: Sticky{Cookie: "sid"}, Weights: []int{1, 1, 0}})
	for _, b := range r.backends[:2] {
		b.SetDrained(true)
	}
	request := r.RequestOf(netip.Addr{}, withCookies(fmt.Sprintf("sid-at=%x, sid=1", r.Endpoints()[1].id)))
	if l := r.connect(request); l.Backend().Index != 2 || l.FailoverCookie() != "" {
		t.Errorf("backend %d sets %q, want the backup and no cookie", l.Backend().Index, l.FailoverCookie())
	}
	for _, b := range r.backends[:2] {
		b.SetDrained(false)
	}
	if at := r.connect(request).Backend().Index; at != 1 {
		t.Errorf("the user is at backend %d, want 1", at)
	}
}

func TestRefreshKeepsTheKindOfPin(t *testing.T) {
	r := newRig(t, 2, Options{Cookie: routeCookie, Weights: []int{1, 0}})
	r.backends[0].SetDrained(true)
	for _, onBackup := range []bool{false, true} {
		header := r.connect(Request{Pin: r.Endpoints()[1].id, OnBackup: onBackup}).IssueCookie(CookieRequest{IsDue: true})
		if got := r.RequestOf(netip.Addr{}, withCookies(string(header))); got.Pin == 0 || got.OnBackup != onBackup {
			t.Errorf("a pin with OnBackup %v is refreshed as %+v", onBackup, got)
		}
	}
}

// Release 1.9.0 accepts a value of the same length whose block has the endpoint's ID first, and ends in zeros.
func TestCookieOfABackupKeepsTheFormat(t *testing.T) {
	pair, _, _ := strings.Cut(string(routeCookie.header(cookieValue{endpoint: 7, issued: 1, onBackup: true}, false)), ";")
	block, err := hex.DecodeString(strings.TrimPrefix(pair, "route="+session.StickyCookiePrefix))
	if err != nil || len(block) != 16 {
		t.Fatalf("%s: %v", pair, err)
	}
	routeCookie.ciphers[0].Decrypt(block, block)
	if binary.BigEndian.Uint64(block) != 7 || binary.BigEndian.Uint32(block[12:]) != 0 {
		t.Errorf("the block is %x", block)
	}
}

func TestPinnedUsersAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 2, Options{Policy: Hash, Sticky: Sticky{Cookie: "sid"}})
		e, users := r.Endpoints()[0], 0
		for _, want := range []int{0, 1, 5, 100, 10_000} {
			for ; users < want; users++ {
				for range 3 {
					r.RequestOf(netip.Addr{}, withCookies(fmt.Sprintf("sid=%d; sid-at=%x", users, e.id)))
				}
			}
			wants(t, "users", []int{e.PinnedUsers(), r.Endpoints()[1].PinnedUsers()}, want, 0)
		}
		pass(UserWindow)
		wants(t, "idle users", []int{e.PinnedUsers()}, 0)
	})
}

func TestUsersOfOneSecondAreToldApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, Options{Cookie: routeCookie})
		for range 40 {
			var u cookieUser
			u.visit(r)
			u.visit(r)
		}
		if got := r.Endpoints()[0].PinnedUsers(); got < 25 || got > 41 { // a few may share a cookie or a slot
			t.Errorf("%d users, want about 40", got)
		}
	})
}

func TestSecondTierWithTheSameCookieIsLogged(t *testing.T) {
	for name, kind := range map[string]string{"route": "own cookie", "sid-at": "session cookie"} {
		var log bytes.Buffer
		r := newRig(t, 1, pinningOptions[kind])
		r.log = slog.New(slog.NewTextHandler(&log, nil))
		l := r.connect(Request{})
		for _, set := range []string{"other=1", name + "=1", name + "=2"} {
			r.DropsHeader(http1.Field{Name: []byte("Set-Cookie"), Value: []byte(set)})
			l.AffinityCookieFor([]byte(set))
		}
		if got := log.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "cookie="+name) {
			t.Errorf("%s: the log has %q, want one warning that names the cookie", kind, got)
		}
	}
}

// A larger lease would put each proxied session into the allocator's next size class.
func TestLeaseStaysSmall(t *testing.T) {
	if size := unsafe.Sizeof(Lease{}); size > 48 {
		t.Errorf("a lease has %d bytes, want at most 48", size)
	}
}

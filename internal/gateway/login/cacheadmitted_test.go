package login

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/cluster"
)

// A town has members that tell one another, each with its clients.
type town map[string]*resident

type resident struct {
	*Cache
	town town
	id   string
	deaf bool
}

func (r *resident) member() cluster.Member { return cluster.Member{ID: r.id, Writes: "\x01"} }

func (r *resident) Members() (list []cluster.Member) {
	for id, o := range r.town {
		m := o.member()
		m.Self = id == r.id
		list = append(list, m)
	}
	return list
}

func (r *resident) Tell(member string, b []byte) error {
	to := r.town[member]
	if to == nil || to.deaf {
		return errors.New("not reached")
	}
	to.HandleEvent(cluster.Event{Kind: cluster.Told, Member: r.member(), Advert: b})
	return nil
}

func (t town) settle(members ...*resident) {
	for range 4 {
		for _, m := range members {
			m.sendUpdates(context.Background(), m)
		}
	}
}

// lose has all others find out that a member is gone.
func (t town) lose(m *resident) {
	for _, o := range t {
		if o != m {
			o.HandleEvent(cluster.Event{Kind: cluster.LinkDown, Member: m.member()})
		}
	}
}

func newTown(n int, keys ...string) (t town, list []*resident) {
	t = make(town)
	for i := range n {
		var secrets [][]byte
		for _, k := range keys {
			secrets = append(secrets, []byte(k))
		}
		r := &resident{Cache: NewCache(slog.New(slog.DiscardHandler), secrets), town: t, id: fmt.Sprintf("tcp://10.0.0.%d:1", i+1)}
		t[r.id], list = r, append(list, r)
	}
	return t, list
}

func (r *resident) login(user string) CacheKey {
	l := &CachedLogin{Key: r.KeyOf([]byte("realm"), []byte(user)), User: user, Roles: []string{"A", "B"}}
	r.Enter(l)
	return l.Key
}

func (r *resident) believes(user string) bool {
	l := r.Lookup(func() [][]byte { return [][]byte{[]byte("realm"), []byte(user)} })
	return l != nil && l.User == user && len(l.Roles) == 2
}

// several is a number of logins that takes several updates.
const several = 3 * maxUpdateBytes / 40

// Clients are believed when their member has just gone, and nobody else is.
func TestBelieved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, m := newTown(3, "0123456789abcdef")
		for i := range several + 1 {
			m[0].login(fmt.Sprint("client ", i))
		}
		left := m[0].login("left")
		m[1].login("elsewhere")
		m[2].deaf = true
		all.settle(m...)
		m[2].deaf = false
		all.settle(m...)
		m[0].Leave(left)
		all.settle(m...)
		if m[1].believes("client 1") {
			t.Error("while its member lives, a client of it is believed")
		}
		all.lose(m[0])
		for _, o := range m[1:] {
			for user, want := range map[string]bool{"client 0": true, fmt.Sprint("client ", several): true, "left": false, "stranger": false, "elsewhere": false} {
				if o.believes(user) != want {
					t.Errorf("%s believes %s: %v", o.id, user, !want)
				}
			}
		}
		m[1].HandleEvent(cluster.Event{Kind: cluster.LinkUp, Member: m[0].member()})
		if m[1].believes("client 1") {
			t.Error("its member is back, and a client of it is believed")
		}
		time.Sleep(GracePeriod)
		if m[2].believes("client 1") {
			t.Errorf("a client is believed after %v", GracePeriod)
		}
	})
}

// A process that takes the place of another one hears everything again.
func TestAfterReload(t *testing.T) {
	all, m := newTown(2, "0123456789abcdef")
	m[0].login("joe")
	all.settle(m...)
	m[1].Cache = NewCache(slog.New(slog.DiscardHandler), [][]byte{[]byte("0123456789abcdef")})
	all.settle(m...)
	all.lose(m[0])
	if !m[1].believes("joe") {
		t.Error("not believed")
	}
}

// Keys are changed one member after the other.
func TestOtherKeys(t *testing.T) {
	all, m := newTown(1, "0123456789abcdef")
	_, n := newTown(1, "fedcba9876543210", "0123456789abcdef")
	_, o := newTown(1, "fedcba9876543210")
	n[0].id, n[0].town, o[0].id, o[0].town = "tcp://10.0.0.8:1", all, "tcp://10.0.0.9:1", all
	all[n[0].id], all[o[0].id] = n[0], o[0]
	m[0].login("joe")
	all.settle(m[0], n[0], o[0])
	all.lose(m[0])
	if !n[0].believes("joe") || o[0].believes("joe") {
		t.Errorf("with the key: %v, without: %v", n[0].believes("joe"), o[0].believes("joe"))
	}
}

func FuzzRead(f *testing.F) {
	f.Add((&CachedLogin{User: "joe", Roles: []string{"A"}, Ends: time.Unix(1, 0)}).Append([]byte{1, tagAdded, 29}))
	f.Fuzz(func(t *testing.T, b []byte) {
		c := NewCache(slog.New(slog.DiscardHandler), [][]byte{[]byte("0123456789abcdef")})
		_ = c.applyUpdate(c.addRemote("other"), b)
		if l, err := ReadCachedLogin(b); err == nil {
			again, err := ReadCachedLogin(l.Append(nil))
			if err != nil || again.User != l.User || again.Key != l.Key || len(again.Roles) > len(l.Roles) || !again.Ends.Equal(l.Ends) && l.Ends.Unix() != 0 {
				t.Errorf("%+v became %+v, %v", l, again, err)
			}
		}
	})
}

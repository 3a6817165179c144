package login

import (
	"encoding/binary"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A tap calls before with each update that its member sends.
type tap struct {
	*resident
	before func(update []byte)
}

func (p tap) Tell(member string, b []byte) error {
	p.before(b)
	return p.resident.Tell(member, b)
}

// enterMany adds logins without the cost of hashing credentials.
func (r *resident) enterMany(n int) {
	roles := []string{"A", "B"}
	for i := range n {
		l := &CachedLogin{User: fmt.Sprint("client ", i), Roles: roles}
		binary.BigEndian.PutUint64(l.Key[:], uint64(i))
		r.Enter(l)
	}
}

func heapBytes() int64 {
	var s runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&s)
	return int64(s.HeapAlloc)
}

func TestAllLoginsOfALargeMemberAreShared(t *testing.T) {
	testkit.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		const logins = 120_000
		all, m := newTown(2, "0123456789abcdef")
		m[1].maxBytes = 1 << 30
		m[0].enterMany(logins)
		m[0].local.takeChanges()
		before := heapBytes()
		all.settle(m...)
		grown, table := heapBytes()-before, m[1].remotes[m[0].id].logins
		if len(table.logins) != logins {
			t.Errorf("%d of %d logins have arrived", len(table.logins), logins)
		}
		if grown > table.bytes {
			t.Errorf("the heap has grown by %d bytes, and the table counts %d", grown, table.bytes)
		}
	})
}

func TestUpdatesAreSmallAndLoopsGoOnMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, m := newTown(2, "0123456789abcdef")
		var keys []CacheKey
		for i := range 4 * perLock {
			keys = append(keys, m[0].login(fmt.Sprint(i, strings.Repeat("x", 1000))))
		}
		updates := 0
		m[0].sendUpdates(t.Context(), tap{m[0], func(update []byte) {
			if len(update) > maxUpdateBytes {
				t.Errorf("an update of %d bytes", len(update))
			}
			m[0].Leave(keys[updates]) // deadlocks if the lock is held
			m[0].login(fmt.Sprint("late ", updates))
			updates++
		}})
		all.settle(m...)
		got := m[1].remotes[m[0].id].logins
		if updates < 10 || len(got.logins) != len(keys) {
			t.Errorf("%d updates brought %d of %d logins", updates, len(got.logins), len(keys))
		}
		for k := range m[0].local.logins {
			if got.get(k) == nil {
				t.Fatalf("login %x is missing", k)
			}
		}
	})
}

func TestCacheIsBoundedByBytesOfAllMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, m := newTown(3, "0123456789abcdef")
		log := new(testkit.Log)
		m[2].maxBytes, m[2].log = 150*entryBytes, log.Logger()
		m[0].enterMany(100)
		m[1].enterMany(100)
		all.settle(m...)
		if free := m[2].freeBytes(); free < 0 || free > 2*entryBytes {
			t.Errorf("%d of %d bytes are free", free, m[2].maxBytes)
		}
		if n := strings.Count(log.String(), "cache of shared logins is full"); n != 1 {
			t.Errorf("logged %d times:\n%s", n, log)
		}

		for _, gone := range m[:2] {
			m[2].HandleEvent(cluster.Event{Kind: cluster.Gone, Member: gone.member()})
		}
		if free := m[2].freeBytes(); free > 2*entryBytes {
			t.Errorf("%d bytes are free during the grace period", free)
		}
		time.Sleep(GracePeriod)
		m[2].expire()
		if free := m[2].freeBytes(); free != m[2].maxBytes {
			t.Errorf("%d of %d bytes are free after the grace period", free, m[2].maxBytes)
		}
	})
}

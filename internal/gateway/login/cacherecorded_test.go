package login

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/recorded"
)

// What members of the latest release tell of their clients is understood.
func TestRecordedCache(t *testing.T) {
	came := &CachedLogin{Key: CacheKey{1}, User: "joe", Roles: []string{"TRADER", "ADMIN"}, Ends: time.Unix(1700000000, 0)}
	recorded.Test(t, recorded.Format{Name: "logins", Write: func() []byte {
		return slices.Collect(encodeUpdates(slices.Values([]change{{came.Key, came}, {CacheKey: CacheKey{2}}}), true))[0]
	}, Read: func(b []byte) (any, error) {
		c := NewCache(slog.New(slog.DiscardHandler), [][]byte{[]byte("0123456789abcdef")})
		o := &remote{synced: true, logins: newTable()}
		o.logins.put(&CachedLogin{Key: CacheKey{2}}, c.limit())
		err := c.applyUpdate(o, b)
		l := o.logins.get(CacheKey{1})
		if l == nil {
			l = new(CachedLogin)
		}
		return map[string]any{"user": l.User, "roles": l.Roles, "ends": l.Ends.Unix(), "left": o.logins.get(CacheKey{2}) == nil, "wants all": !o.synced}, err
	}})
}

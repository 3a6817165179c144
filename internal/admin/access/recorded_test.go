package access

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/recorded"
)

// Operators who have logged in at the latest release stay logged in.
func TestRecorded(t *testing.T) {
	o, now := newPasses([][]byte{[]byte("0123456789abcdef")}, nil), time.Unix(1_800_000_000, 0)
	recorded.Test(t, recorded.Format{Name: "operator-cookie", Write: func() []byte {
		text, err := o.signers[0].sign(pass{id: "login", user: "ann", role: api.Administrator, since: now.Add(-time.Hour), until: now.Add(idleTime)})
		if err != nil {
			t.Fatal(err)
		}
		return []byte(o.signers[0].cookie + "=" + text)
	}, Read: func(b []byte) (any, error) {
		name, text, _ := strings.Cut(string(b), "=")
		p, ok := o.read(text, now)
		if !ok {
			return nil, errors.New("refused")
		}
		return map[string]any{"cookie": name, "id": p.id, "user": p.user, "role": p.role, "since": p.since.UTC(), "until": p.until.UTC()}, nil
	}})
}

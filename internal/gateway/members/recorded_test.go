package members

import (
	"encoding/binary"
	"testing"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/testutil/recorded"
)

// Members of the latest release say how many clients they have.
func TestRecorded(t *testing.T) {
	recorded.Test(t, recorded.Format{Name: "load", Write: func() []byte {
		return new(balance.Arrivals).Append(binary.AppendUvarint(nil, 15_000))
	}, Read: func(b []byte) (any, error) {
		m := &Members{State: &State{Table: balance.New(balance.Options{}), others: map[string]*other{"other": {advert: new(balance.Advert)}}}}
		m.onLoad("other", b)
		return map[string]any{"clients": m.others["other"].advert.Conns}, nil
	}})
}

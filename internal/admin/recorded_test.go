package admin

import (
	"encoding/json"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/recorded"
)

// Answers of members of the latest release are understood. Programs of operators read them as well.
func TestRecorded(t *testing.T) {
	type answers struct {
		Pulse          pulse
		Services       api.List[api.Service]
		Balancers      api.List[api.BalancerURI]
		Configurations api.List[api.Configuration]
		Certificates   api.List[api.Certificate]
		History        api.List[api.Series]
		Sessions       api.SessionPage
		Choice         api.Choice
		Done           api.Done
		Reload         api.Reload
		Tunnels        api.List[api.Tunnel]
	}
	recorded.Test(t, recorded.Format{Name: "answers-of-members", Write: func() []byte {
		var a answers
		recorded.Fill("answers", &a, nil)
		b, err := json.Marshal(a)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}, Read: func(b []byte) (v any, err error) {
		var a answers
		if err = json.Unmarshal(b, &a); err != nil {
			return nil, err
		}
		if b, err = json.Marshal(a); err == nil { // by the names that they have there
			err = json.Unmarshal(b, &v)
		}
		return v, err
	}})
}

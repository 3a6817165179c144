package cli

import (
	"encoding/json"
	"net/http"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// The end of a reload is found when the member has another id then, and when another member answers
// at the address, which may be that of several.
func TestReloadFindsItsMember(t *testing.T) {
	const asked = 5
	for name, answers := range map[string]map[string]int64{
		"another id":     {"self": asked},
		"another member": {"gw1": asked, "self": asked - 1},
	} {
		mux := http.NewServeMux()
		mux.HandleFunc("POST /api/v1/members/gw1/reload", func(w http.ResponseWriter, _ *http.Request) {
			json.NewEncoder(w).Encode(api.Reload{Number: asked, State: api.Reloading})
		})
		for id, number := range answers {
			mux.HandleFunc("GET /api/v1/members/"+id+"/reload", func(w http.ResponseWriter, _ *http.Request) {
				json.NewEncoder(w).Encode(api.Reload{Number: number, State: api.Reloaded})
			})
		}
		s := freeport.NewServer(t, mux)
		g := &gateway{name: "gw", base: s.URL + "/", http: s.Client(), ctx: t.Context()}
		if v, err := g.reload(api.Member{ID: "gw1", Self: true}, false, nil); err != nil || v.Number != asked || v.State != api.Reloaded {
			t.Errorf("%s: %+v, %v", name, v, err)
		}
		s.Close()
	}
}

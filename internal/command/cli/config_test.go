package cli

import (
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func TestConfigDiffListsBackendsAndKeepsItsExitStatus(t *testing.T) {
	backends := []api.Difference{{Path: "service app/connect", Values: map[string]string{"a": "http://blue/", "b": "http://green/"}}}
	limit := api.List[api.Difference]{Items: []api.Difference{{Path: "limit", Values: map[string]string{"a": "1"}}}}
	for name, c := range map[string]struct {
		response          api.Differences
		equivalent, fails bool
	}{
		"no difference":        {equivalent: true},
		"backends":             {response: api.Differences{Backends: backends}},
		"backends and a limit": {response: api.Differences{List: limit, Backends: backends}, fails: true},
	} {
		var out strings.Builder
		g := &gateway{base: "http://gw/", http: &http.Client{Transport: answers{"config/diff": c.response}}, ctx: t.Context()}
		err := diffConfigs(&talk{gateway: g, out: &out}, nil)
		text := out.String()
		if (err != nil) != c.fails || strings.Contains(text, "equivalent") != c.equivalent || strings.Contains(text, "http://green/") == c.equivalent {
			t.Errorf("%s: error %v, output:\n%s", name, err, text)
		}
	}
}

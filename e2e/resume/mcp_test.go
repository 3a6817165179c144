//go:build linux

package resume

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

func TestWithMCPThroughCutsAndErrors(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.AppModules)
	for _, ids := range []string{"accept", "all"} {
		t.Run(ids, func(t *testing.T) {
			t.Parallel()
			r, app := harness.NewRig(t, 1), backend.NewApp(t)
			m := r.Run(0, harness.Svc("mcp", "http.proxy", "http", "/", harness.Elements("connect", "http://"+app.Host+":"+app.Port+"/"),
				harness.Props("kz:client.grace", "10 minutes", "kz:client.event.ids", ids)))
			harness.Start(t, r.Dir, "mcp", nil, "node", backend.AppFile(t, "resume/mcp_cuts.mjs"), app.Host, app.Port, m.Addr()).
				WaitFor("\ndone\n", 0, 3*harness.Patience)
		})
	}
}

package admin

import (
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func TestTunnelsBesideAnOlderMember(t *testing.T) {
	g := newRig(t, 2, func(g *rig) {
		g.members[0].tunnels = []api.Tunnel{{Name: "=cmd()", State: api.TunnelRefused}}
		g.members[1].impostor = says("HTTP/1.1 404 Not Found\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
	})
	var l api.List[api.Tunnel]
	if status := g.ask("GET tunnels", &l); status != http.StatusOK || len(l.Items) != 1 || len(l.Missing) != 1 || !strings.Contains(l.Missing[0].Reason, "upgrade") {
		t.Errorf("status %d, %+v", status, l)
	}
	if csv := g.request("GET tunnels", http.Header{"Accept": {"text/csv"}}).Body.String(); !strings.Contains(csv, ",'=cmd(),") {
		t.Errorf("a name that a stranger has chosen is a formula: %s", csv)
	}
}

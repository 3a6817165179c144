package admin

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// Closed implements [ClosedSessions]: each member has had joe and then ann, the later members later.
func (f *fake) Closed(context.Context) ([]api.ClosedSession, error) {
	at := noon.Add(time.Duration(f.self.Name[len(f.self.Name)-1]) * time.Second)
	return []api.ClosedSession{
		{Member: f.self.Name, User: "ann", Closed: at.Add(time.Hour), Code: 4008, Backend: "10.0.0.7:80"},
		{Member: f.self.Name, User: "joe", Closed: at, CodeUnknown: true, Backend: "unix:/run/app"},
	}, nil
}

func TestClosedSessionsCoverTheClusterBesideAnOlderRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 3, func(g *rig) {
			g.members[2].impostor = func(c net.Conn) {
				defer c.Close()
				if _, err := http.ReadRequest(bufio.NewReader(c)); err == nil {
					_, _ = io.WriteString(c, "HTTP/1.1 404 Not Found\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
				}
			}
		})
		for query, want := range map[string]string{
			"":                                "member-2 ann, member-1 ann, member-2 joe, member-1 joe",
			"?filter=user%3Djoe":              "member-2 joe, member-1 joe",
			"?filter=code%3D4008":             "member-2 ann, member-1 ann",
			"?filter=codeUnknown%3F":          "member-2 joe, member-1 joe",
			"?filter=backend%3D10.0.0.0/8":    "member-2 ann, member-1 ann",
			"?filter=backend%3D10.0.0.7:81":   "",
			"?filter=backend%3Dunix:/run/app": "member-2 joe, member-1 joe",
		} {
			var l api.List[api.ClosedSession]
			g.ask("GET sessions/closed"+query, &l)
			var got []string
			for _, c := range l.Items {
				got = append(got, c.Member+" "+c.User)
			}
			if strings.Join(got, ", ") != want || len(l.Missing) != 1 || !strings.Contains(l.Missing[0].Reason, "upgrade it first") {
				t.Errorf("%q: got %q without %+v, want %s", query, got, l.Missing, want)
			}
		}
	})
}

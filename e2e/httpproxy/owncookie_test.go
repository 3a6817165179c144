//go:build linux

package httpproxy

import (
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness/backend"
)

// Each request of a session goes to the other member, which lists the backends in the other order.
func TestWithSocketIOThroughTheGatewaysCookie(t *testing.T) {
	t.Parallel()
	app, members := twoOfEach(t, "socketio_server.mjs", func(front string, backends []string) []string {
		slices.Reverse(backends)
		return []string{"run", "--sticky-cookie", "route", "--front", front, "--behind", strings.Join(backends, ",")}
	})
	app.Client("20 sessions\n", backend.AppFile(t, "socketio_sessions.mjs"), members[0], members[1])
}

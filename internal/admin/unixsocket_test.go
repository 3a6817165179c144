package admin

import (
	"testing"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// A drain of a socket stays on its host, and members whose sockets differ are not misconfigured.
func TestUnixSocketsAreLocalToTheirHost(t *testing.T) {
	for uri, want := range map[string]bool{
		"http://unix:/run/app.sock:/": true, "ws://unix:@app:/": true, "unix:/run/my app.sock": true, "unix//run/app.sock": true,
		"http://unix:8080/": false,
	} {
		remote := isRemoteBackend(api.Setting{Path: "service app/connect", Value: uri, PerHost: true})
		if isHostLocal(uri) != want || remote == want {
			t.Errorf("%s: local %v and remote %v, want local %v", uri, isHostLocal(uri), remote, want)
		}
	}
}

package gateway

import (
	"testing"

	"github.com/kzfast/kzfast/conf"
)

// A service type is marked as served when there is something that makes it,
// and only then.
func TestServedTypesHaveMakers(t *testing.T) {
	served := make(map[string]bool)
	for _, e := range conf.Registry() {
		if e.Parent == "service type" && e.State == conf.Served {
			served[e.Name] = true
			if makers[e.Name] == nil {
				t.Errorf("type %s is marked as served, but nothing makes it", e.Name)
			}
		}
	}
	for name := range makers {
		if !served[name] {
			t.Errorf("type %s is made, but not marked as served", name)
		}
	}
}

// Connections that only wait take no files from clients, however many http.proxy services there are.
func TestIdleConnections(t *testing.T) {
	for _, c := range []struct{ files, proxies, want int }{
		{1 << 20, 100, 524}, {20000, 10, 100}, {1024, 1, 51}, {1024, 100, 2}, {0, 1, 2},
	} {
		if got := idleConnections(c.files, c.proxies); got != c.want {
			t.Errorf("%d files, %d services: %d connections, want %d", c.files, c.proxies, got, c.want)
		}
	}
}

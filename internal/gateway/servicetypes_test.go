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

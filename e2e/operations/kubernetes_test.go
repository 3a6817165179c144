//go:build linux

package operations

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/manual"
)

// What docs/kubernetes.md says is done on a real Kubernetes: its API server, controllers, kubelet and
// network, with the chart as it is. The page's client is there from the first certificate on: it is asked
// to move by each pod that ends, and misses nothing.
func TestWithKubernetes(t *testing.T) {
	t.Parallel()
	s := newNode(t)
	s.Run("kubectl apply -f " + harness.Absolute(t, "kubernetes/chat.yaml"))
	page := manual.ReadPage("docs/kubernetes.md", harness.ReadFile(t, "../docs/kubernetes.md"))
	page.Run(t, "TestWithKubernetes", func(*testing.T) *manual.Shell { return s })

	client := string(harness.ReadFile(t, filepath.Join(s.Dir, "client.log")))
	if !strings.Contains(client, "after the loss") || regexp.MustCompile("lost|failed").MatchString(client) {
		t.Errorf("a client has not moved, or not without a gap:\n%s", client)
	}
	if said, _ := s.Try("kubectl get poddisruptionbudget kzfast -o 'jsonpath={.status.disruptionsAllowed}'"); strings.TrimSpace(said) != "1" {
		t.Errorf("%s pods may go at once, want 1", said)
	}
}

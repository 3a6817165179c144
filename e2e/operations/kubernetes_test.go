//go:build linux

package operations

import (
	"path/filepath"
	"regexp"
	"slices"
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
	rollOutHTTPProxy(t, s)
}

// rollOutHTTPProxy replaces the pods of a release without a balancer. A plain WebSocket has to stay open for most of
// drainSeconds, which only a working preStop hook achieves, and no request may fail.
func rollOutHTTPProxy(t *testing.T, s *manual.Shell) {
	const drainSeconds = 10
	s.Run("helm install web deploy/helm/kzfast --wait --values " + harness.Absolute(t, "kubernetes/web.yaml") + " --set drainSeconds=" + harness.Itoa(drainSeconds))
	s.Run("bash " + harness.Absolute(t, "kubernetes/rollout.sh"))
	read := func(name string) string {
		return strings.TrimSpace(string(harness.ReadFile(t, filepath.Join(s.Dir, name))))
	}
	if lasted := harness.Atoi(t, read("call.seconds")); lasted < drainSeconds-1 || read("call.end") != "88 02 03 e9" {
		t.Errorf("a WebSocket got %q after %d s, want close code 1001 at the deadline", read("call.end"), lasted)
	}
	if statuses := slices.Compact(strings.Fields(read("requests.log"))); !slices.Equal(statuses, []string{"302"}) {
		t.Errorf("requests got %v, want only the backend's 302", statuses)
	}
	if client := read("web-client.log"); !strings.Contains(client, "after the loss") || regexp.MustCompile("lost|failed").MatchString(client) {
		t.Errorf("a client has not moved through http.proxy, or not without a gap:\n%s", client)
	}
	if events := read("hooks.log"); strings.Contains(events, "web-kzfast") {
		t.Errorf("preStop has failed:\n%s", events)
	}
}

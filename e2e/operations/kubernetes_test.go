//go:build linux

package operations

import (
	"flag"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/manual"
	"github.com/kzfast/kzfast/internal/admin/api"
)

var fullKubernetes = flag.Bool("kubernetes", false, "run the full form of TestWithKubernetes, which takes a quarter of an hour")

// The steps of docs/kubernetes.md run on a real Kubernetes node, under ordinary clients. The full form waits for every
// drain, checks times, and adds the rollback and the steps with a StatefulSet.
func TestWithKubernetes(t *testing.T) {
	t.Parallel()
	r := &helmRelease{Shell: newNode(t)}
	defer r.printTable()
	r.Run("kubectl apply -f " + harness.Absolute(t, "kubernetes/chat.yaml"))
	line := 0
	for section := range strings.SplitSeq(string(harness.ReadFile(t, "../docs/kubernetes.md")), "\n## ") {
		heading, _, _ := strings.Cut(section, "\n")
		text := section
		if line > 0 { // keeps the page's line numbers
			text = "<!-- test: TestWithKubernetes -->" + strings.Repeat("\n", line) + section
		}
		line += strings.Count(section, "\n") + 1
		t.Log(time.Now().Format(time.TimeOnly), heading)
		r.follow(heading, func() {
			manual.ReadPage("docs/kubernetes.md", []byte(text)).Run(t, "TestWithKubernetes", func(*testing.T) *manual.Shell { return r.Shell })
		})
	}
	if len(r.rows) < 3 {
		t.Error("a section of the guide has been renamed")
	}
	if *fullKubernetes {
		rollOutHTTPProxy(t, r.Shell)
	}
}

const upgradeRelease = "helm upgrade kzfast deploy/helm/kzfast --reuse-values --wait "

// follow takes the steps of one section of the guide, and checks what it promises.
func (r *helmRelease) follow(heading string, steps func()) {
	switch heading {
	case "Add your backend":
		steps()
		r.connect("80")
		r.measure("A misspelled option", 0, r.misspellOption)
	case "Enable TLS":
		hasOpened := r.clients.startRequests("443")
		r.measure(heading, 1, steps)
		r.await("port 443 is open", hasOpened)
	case "Roll out a new image":
		r.withMovingClient(func() { r.measure(heading, 1, steps) })
	case "Roll back":
		if *fullKubernetes {
			r.measure(heading, 1, steps)
		}
	case "Scale":
		r.clients.stop()
		steps()
		r.await("one pod may go at a time", func() bool {
			return r.output("kubectl get poddisruptionbudget kzfast -o 'jsonpath={.status.disruptionsAllowed}'") == "1"
		})
		r.losePod()
	case "Move from a StatefulSet":
		if *fullKubernetes {
			r.installReleasedChart()
			r.measure("Upgrade of the chart alone", 0, func() { r.Run(upgradeRelease) })
			r.wantRefusal("--set workload=Deployment", "workload=Both")
			r.measure(heading, 1, steps)
			r.wantRefusal("--set workload=StatefulSet", "workload=Both")
			r.measure("Open port 80 beside 443", 1, func() { r.Run(upgradeRelease + "--set tls.keepPlaintext=true") })
			r.measure("Close port 80", 1, func() { r.Run(upgradeRelease + "--set tls.keepPlaintext=false") })
			r.clients.stop()
		}
	default:
		steps()
	}
}

func (r *helmRelease) wantRefusal(flags, cause string) {
	if said := r.output(upgradeRelease + flags + " || true"); !strings.Contains(said, "UPGRADE FAILED") || !strings.Contains(said, cause) {
		r.T.Fatalf("%s: want a failure with %q, got:\n%s", flags, cause, said)
	}
}

func (r *helmRelease) misspellOption() {
	const show = "kubectl get configmap,deployment,service kzfast -o 'jsonpath={.items[*].data}{.items[*].spec}'"
	before := r.output(show)
	r.wantRefusal(`--set 'gateway.drain\.timeuot=9s,image.tag=NEXT'`, "kz:drain.timeuot")
	// The failed upgrade is revision 3.
	if said := r.output("helm rollback kzfast 3 --wait || true"); !strings.Contains(said, "kz:drain.timeuot") {
		r.T.Fatalf("a rollback was not checked:\n%s", said)
	}
	r.Run("helm rollback kzfast 2 --wait")
	if after := r.output(show); after != before {
		r.T.Errorf("the failed upgrade has changed\n%s\nto\n%s", before, after)
	}
}

// withMovingClient checks that our own client misses nothing in a rollout.
func (r *helmRelease) withMovingClient(rollOut func()) {
	r.Run("kzfast client --cacert tls.crt --quiet --count 100000 --rate 10 wss://gw.example.com/chat &>client.log & client=$!")
	r.Says("client.log", "open")
	rollOut()
	if log := r.output("cat client.log; kill $client"); !strings.Contains(log, "after the loss") || regexp.MustCompile("lost|failed").MatchString(log) {
		r.T.Errorf("a client has not moved, or not without a gap:\n%s", log)
	}
}

// losePod deletes a pod that cannot say goodbye. Neither it nor those of earlier rollouts may be remembered.
func (r *helmRelease) losePod() {
	pods, _ := r.pods()
	lost, witness := pods[0], pods[1].Name
	container := strings.TrimPrefix(lost.Status.ContainerStatuses[0].ContainerID, "containerd://")
	r.Run("ctr --address containerd.sock --namespace k8s.io tasks kill --signal STOP " + container)
	r.Run("kubectl delete pod --force --grace-period=0 " + lost.Name)
	r.await("only the pods that exist are members", func() bool {
		return !slices.ContainsFunc(r.members(witness), func(m api.Member) bool { return m.Name == lost.Name || !m.Alive() })
	})
	r.await("no alarm names the lost pod", func() bool {
		return !strings.Contains(r.output("kubectl exec "+witness+" -- kzfast alarms || true"), lost.Name)
	})
}

// installReleasedChart starts over with the latest release's chart and TLS, whose port the two workloads name differently.
func (r *helmRelease) installReleasedChart() {
	r.Run("helm uninstall kzfast --wait")
	r.await("all pods are gone", func() bool { staying, stopping := r.pods(); return len(staying)+len(stopping) == 0 })
	r.Run("helm install kzfast " + harness.Latest.Source(r.T) + "/deploy/helm/kzfast --wait --values gateway.yaml --set-string defaults=1.5 " +
		"--set image.repository=registry.example.com/kzfast,image.tag=NEXT,tls.secretName=gw-tls,drainSeconds=20")
	r.connect("443")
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

//go:build linux

package operations

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	core "k8s.io/api/core/v1"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/manual"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// A helmRelease is the guide's release on a node, with its clients and a table of what they notice.
type helmRelease struct {
	*manual.Shell
	clients *serviceClients
	rows    []string
}

// output runs a command that has to succeed.
func (r *helmRelease) output(command string) string {
	r.T.Helper()
	said, ok := r.Try(command)
	if !ok {
		r.T.Fatalf("%s:\n%s", command, said)
	}
	return strings.TrimSpace(manual.Notice.ReplaceAllString(said, ""))
}

// await polls slowly, since most conditions start a kubectl.
func (r *helmRelease) await(what string, holds func() bool) {
	r.T.Helper()
	for began := time.Now(); !holds(); time.Sleep(time.Second) {
		if time.Since(began) > 5*harness.Patience {
			r.T.Fatalf("waited in vain until %s", what)
		}
	}
}

func (r *helmRelease) pods() (staying, stopping []core.Pod) {
	var list core.PodList
	r.decode("kubectl get pods -l app.kubernetes.io/instance=kzfast -o json", &list)
	for _, pod := range list.Items {
		if pod.DeletionTimestamp == nil {
			staying = append(staying, pod)
		} else {
			stopping = append(stopping, pod)
		}
	}
	return staying, stopping
}

// decode ignores the command's exit status, which for kzfast tells of alarms.
func (r *helmRelease) decode(command string, into any) {
	r.T.Helper()
	r.Run(command + " >output.json || true")
	if err := json.Unmarshal(harness.ReadFile(r.T, r.Dir+"/output.json"), into); err != nil {
		r.T.Fatalf("%s: %v", command, err)
	}
}

func (r *helmRelease) members(pod string) []api.Member {
	var cluster api.Cluster
	r.decode("kubectl exec "+pod+" -- kzfast members -o json", &cluster)
	return cluster.Members
}

// connect starts the clients, once every pod has loaded the guide's services.
func (r *helmRelease) connect(port string) {
	network := fmt.Sprintf("/proc/%d/ns/net", r.Cmd.Process.Pid)
	r.clients = newServiceClients(r.T, network, r.output("kubectl get service kzfast -o 'jsonpath={.spec.clusterIP}'"))
	r.await("all pods reach the backend", func() bool {
		for range 50 { // misses one of three pods once in 600 million tries
			if conn, err := r.clients.dial(port); err != nil || requestAPI(conn) != nil {
				return false
			}
		}
		return true
	})
	r.clients.startWebSockets(port)
	r.clients.startRequests(port)
	r.await("all clients are connected", func() bool { return r.clients.connected.Load() == ordinaryClients })
	r.clients.reset()
}

// measure takes a step that disconnects each client that many times, 0 or 1, and adds its row to the table.
func (r *helmRelease) measure(name string, disconnects int, step func()) {
	before, _ := r.pods()
	began := time.Now()
	step()
	took := time.Since(began)
	if disconnects > 0 {
		r.awaitEnd(before)
	}
	r.await("all clients are back", func() bool {
		seen := r.clients.tally()
		return slices.Min(seen.disconnects[:]) >= disconnects && r.clients.connected.Load() == ordinaryClients
	})
	seen := r.clients.reset()
	var times [3]int
	for _, n := range seen.disconnects {
		times[min(n, 2)]++
	}
	shares := r.shares()
	mean := float64(ordinaryClients) / float64(len(shares))
	spread := max(float64(slices.Max(shares))/mean-1, 1-float64(slices.Min(shares))/mean)
	r.rows = append(r.rows, fmt.Sprintf("| %s | %d / %d | %d of %d | %v, within %.0f%% | %.0f s |",
		name, times[1], times[2], len(seen.failures), seen.requests, shares, 100*spread, took.Seconds()))
	if times[disconnects] != ordinaryClients || len(seen.failures) > 0 {
		r.T.Errorf("%s: clients were disconnected or failed: %v", name, errors.Join(seen.failures[:min(len(seen.failures), 10)]...))
	}
	// kube-proxy chooses at random, so a pod's share has a standard deviation of 8%.
	if *fullKubernetes && (spread > 0.35 || took > 90*time.Second) {
		r.T.Errorf("%s: the pods have %v clients, and Helm took %v", name, shares, took)
	}
}

// awaitEnd waits until the pods that a step has replaced are gone. The short form ends their drains as soon as the
// Service leads only to the new ones, which unlike a short drainSeconds does not depend on the machine's speed.
func (r *helmRelease) awaitEnd(old []core.Pod) {
	r.await("the Service has left the old pods", func() bool {
		rules := r.output("iptables-save -t nat | grep -e --to-destination || true")
		return !slices.ContainsFunc(old, func(p core.Pod) bool { return strings.Contains(rules, " "+p.Status.PodIP+":") })
	})
	if events := r.output("kubectl get events --field-selector reason=FailedPreStopHook"); slices.ContainsFunc(old,
		func(p core.Pod) bool { return strings.Contains(events, p.Name) }) {
		r.T.Errorf("preStop has failed:\n%s", events)
	}
	if !*fullKubernetes {
		var stops string
		for _, pod := range old {
			stops += "kubectl exec " + pod.Name + " -- kzfast stop & "
		}
		r.Run("(" + stops + "wait)")
	}
	r.await("the old pods are gone", func() bool { _, stopping := r.pods(); return len(stopping) == 0 })
}

// shares returns the sessions of each pod.
func (r *helmRelease) shares() (sessions []int) {
	staying, _ := r.pods()
	if *fullKubernetes { // members report their counts once in a while
		time.Sleep(3 * time.Second)
	}
	for _, m := range r.members(staying[0].Name) {
		if m.Self || m.State == api.Up {
			sessions = append(sessions, m.Sessions)
		}
	}
	return sessions
}

func (r *helmRelease) printTable() {
	r.T.Logf("%d clients:\n| Step | Disconnected once / more often | Failed requests | Sessions per pod | Helm returns after |\n|---|---|---|---|---|\n%s",
		ordinaryClients, strings.Join(r.rows, "\n"))
}

//go:build linux

package timers

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
	"github.com/kzfast/kzfast/internal/testutil/sim/world"
)

var seeds = flag.Uint64("seeds", 1, "run each test with this many seeds")

// patience bounds each wait, in virtual time.
const patience = time.Minute

// A rig is the world of one test. Its clients run in the test's own process.
type rig struct {
	*world.World
	dir string

	wantLogged []string // lines that the timeline must have at the end, each as a member's name and a message
}

// simulate runs a test in a new world, and prints the timeline if it fails.
func simulate(t *testing.T, test func(r *rig)) {
	t.Helper()
	kernel.Need(t)
	dir := t.TempDir()
	for seed := uint64(1); seed <= *seeds && !t.Failed(); seed++ {
		r := &rig{dir: dir}
		o := world.Run(seed, func(w *world.World) {
			r.World = w
			test(r)
		})
		for _, want := range r.wantLogged {
			if !slices.ContainsFunc(o.Timeline, func(line string) bool { return strings.Contains(strings.Join(strings.Fields(line), " "), want) }) {
				o.Failf("test", "the timeline lacks %q", want)
			}
		}
		if len(o.Findings) > 0 || testing.Verbose() {
			t.Log("\n" + strings.Join(o.Timeline, "\n"))
		}
		for _, f := range o.Findings {
			t.Errorf("seed %d: %s: %s", seed, f.Symptom, f.Detail)
		}
	}
}

func (r *rig) errorf(format string, args ...any) { r.Failf("test", format, args...) }
func (r *rig) fatalf(format string, args ...any) { r.Fatalf("test", format, args...) }

func (r *rig) must(err error) {
	if err != nil {
		r.fatalf("%v", err)
	}
}

// holds polls a condition until it is true, or patience ends.
func holds(condition func() bool) bool {
	for end := time.Now().Add(patience); !condition(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

func (r *rig) eventually(what string, condition func() bool) {
	if !holds(condition) {
		r.fatalf("timed out waiting for %s", what)
	}
	r.Notef("%s", what)
}

// block drops the packets from one host to another. A nil host stands for all.
func (r *rig) block(from, to *world.Host) (unblock func()) {
	return r.Filter(func(p kernel.Packet) kernel.Verdict {
		return kernel.Verdict{Drop: (from == nil || p.From.Addr() == from.Addr) && p.To.Addr() == to.Addr}
	})
}

func (r *rig) file(name, text string) string {
	path := filepath.Join(r.dir, name)
	r.must(os.WriteFile(path, []byte(text), 0o600))
	return path
}

// elements renders pairs of names and contents as XML.
func elements(pairs ...string) (xml string) {
	for pair := range slices.Chunk(pairs, 2) {
		xml += fmt.Sprintf("<%s>%s</%[1]s>", pair[0], pair[1])
	}
	return xml
}

func service(name, accept, kind string, more ...string) string {
	return elements("service", elements("name", name, "accept", accept, "type", kind)+elements(more...)) + "\n"
}

func settings(pairs ...string) string { return elements("kz:gateway", elements(pairs...)) }

// document returns a whole configuration, in which {ip} stands for the address of the host.
func document(h *world.Host, xml string) string {
	return `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">` + "\n" +
		strings.ReplaceAll(xml, "{ip}", h.Addr.String()) + "</gateway-config>\n"
}

func (r *rig) start(host, xml string) *member {
	h := r.Host(host)
	m := &member{r: r, host: h, config: document(h, xml), ip: h.Addr.String()}
	m.start()
	return m
}

// cluster returns the configuration that makes a host one of n members, which are on the hosts gw1 to gwN.
func (r *rig) cluster(host string, n int, more ...string) string {
	xml := elements("name", "test", "accept", "tcp://{ip}:5942")
	for i := range n {
		if other := r.Host(memberHost(i)); other.Name != host {
			xml += elements("connect", fmt.Sprintf("tcp://%v:5942", other.Addr))
		}
	}
	return elements("cluster", xml+elements("kz:name", host, "kz:key-file", r.file("cluster.key", "MDEyMzQ1Njc4OWFiY2RlZg==\n"))+elements(more...))
}

func memberHost(i int) string { return fmt.Sprint("gw", i+1) }

// startCluster starts n members with the same services, and waits until they see one another.
func (r *rig) startCluster(n int, xml string, clusterSettings ...string) (members []*member) {
	for i := range n {
		members = append(members, r.start(memberHost(i), r.cluster(memberHost(i), n, clusterSettings...)+xml))
	}
	r.awaitCluster(members...)
	return members
}

func (r *rig) awaitCluster(members ...*member) {
	for _, m := range members {
		r.eventually(m.host.Name+" sees all members", func() bool {
			var c api.Cluster
			m.get("cluster", &c)
			return len(c.Members) == len(members) && len(c.Alarms) == 0 &&
				!slices.ContainsFunc(c.Members, func(o api.Member) bool { return o.State != api.Up || !o.Linked || o.Silent != "" })
		})
	}
}

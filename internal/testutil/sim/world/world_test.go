//go:build linux

package world

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func run(t testing.TB, seed uint64, f func(*World)) scenario.Outcome {
	t.Helper()
	kernel.Need(t)
	return Run(seed, f)
}

func passes(t testing.TB, o scenario.Outcome) {
	t.Helper()
	if len(o.Findings) > 0 || testing.Verbose() {
		t.Log("\n" + strings.Join(o.Timeline, "\n"))
	}
	if len(o.Findings) > 0 {
		t.Fatal(o.Findings)
	}
}

func startEcho(w *World) {
	w.Host("backend").Start("backend", nil).Do(func() {
		l := testkit.Must(new(net.ListenConfig).Listen(context.Background(), "tcp", ":7"))
		go func() {
			for {
				c := testkit.Must(l.Accept())
				go func() {
					_, _ = io.Copy(c, c)
					_ = c.Close()
				}()
			}
		}()
	})
}

func member(w *World, name, cluster string) string {
	cert, key := w.Certificate(time.Time{}, name+".test")
	return fmt.Sprintf(`<gateway-config xmlns:kz="urn:kzfast:config:1">
<service><name>echo</name><accept>wss://%s.test/</accept><connect>tcp://backend.test:7</connect><type>proxy</type></service>
<security><kz:certificate><kz:file>%s</kz:file><kz:key-file>%s</kz:key-file></kz:certificate></security>%s
</gateway-config>`, name, cert, key, cluster)
}

func startCluster(w *World) (all []*Gateway) {
	hosts := []*Host{w.Host("gw1"), w.Host("gw2"), w.Host("gw3")}
	for _, h := range hosts {
		all = append(all, h.StartGateway(member(w, h.Name, fmt.Sprintf(
			"<cluster><name>test</name><accept>tcp://%v:5942</accept><connect>tcp://gw1.test:5942</connect><kz:insecure>enabled</kz:insecure></cluster>", h.Addr))))
	}
	return all
}

func dial(w *World, name string) net.Conn {
	c, _, _, err := ws.Dialer{TLSConfig: &tls.Config{RootCAs: w.ClientTLS().RootCAs}}.Dial(context.Background(), "wss://"+name+".test/")
	if err != nil {
		w.Fatalf("test", "dial: %v", err)
	}
	return c
}

func echo(w *World, c net.Conn) {
	text := fmt.Sprint(w.Rand.Uint64())
	_ = wsutil.WriteClientBinary(c, []byte(text))
	if got, err := wsutil.ReadServerBinary(c); string(got) != text {
		w.Fatalf("test", "the echo is %q, %v", got, err)
	}
	w.Notef("echo from %v", c.RemoteAddr())
}

func must(w *World, err error) {
	if err != nil {
		w.Fatalf("test", "%v", err)
	}
}

func oneSession(w *World) {
	startEcho(w)
	g := w.Host("gw").StartGateway(member(w, "gw", ""))
	c := dial(w, "gw")
	echo(w, c)
	_ = c.Close()
	time.Sleep(100 * time.Second)
	g.CheckIdle()
}

func lifeOfACluster(w *World) {
	startEcho(w)
	all := startCluster(w)
	c := dial(w, "gw2")
	time.Sleep(5 * time.Second)
	wantMembers(w, all[1], 3)
	must(w, all[1].Upgrade())
	echo(w, c)
	all[0].Kill()
	all[2].Terminate()
	time.Sleep(time.Minute)
	wantMembers(w, all[1], 1)
	echo(w, c)
}

func wantMembers(w *World, g *Gateway, want int) {
	var cluster api.Cluster
	must(w, g.Admin("GET", "/api/v1/cluster", nil, &cluster))
	if alive := slices.DeleteFunc(cluster.Members, func(m api.Member) bool { return m.State != api.Up }); len(alive) != want {
		w.Failf("test", "%d members are alive, want %d", len(alive), want)
	}
}

func TestOneSession(t *testing.T) { passes(t, run(t, 1, oneSession)) }

func TestLifeOfACluster(t *testing.T) { passes(t, run(t, 1, lifeOfACluster)) }

func TestSessionOutlastsReloadUpgradeAndPause(t *testing.T) {
	passes(t, run(t, 1, func(w *World) {
		startEcho(w)
		xml := member(w, "gw", "")
		g := w.Host("gw").StartGateway(xml)
		c := dial(w, "gw")
		must(w, g.Reload(xml+"\n"))
		echo(w, c)
		before := g.Process()
		must(w, g.Upgrade())
		echo(w, c)
		g.Pause()
		time.AfterFunc(time.Minute, g.Resume)
		if echo(w, c); !before.HasExited() || w.Elapsed() < time.Minute {
			w.Failf("test", "the old process lives, or the paused one has responded")
		}
	}))
}

func TestCheckIdleFindsAnOpenSession(t *testing.T) {
	o := run(t, 1, func(w *World) {
		startEcho(w)
		g := w.Host("gw").StartGateway(member(w, "gw", ""))
		echo(w, dial(w, "gw"))
		g.CheckIdle()
	})
	if len(o.Findings) != 1 || o.Findings[0].Symptom != "leak" {
		t.Errorf("findings: %v", o.Findings)
	}
}

func TestAWorldThatNeverEndsIsAFinding(t *testing.T) {
	if o := run(t, 1, func(*World) { select {} }); len(o.Findings) != 1 || o.Findings[0].Symptom != "stuck" {
		t.Errorf("findings: %v", o.Findings)
	}
}

func TestSeedDecidesTheTimeline(t *testing.T) {
	first := run(t, 1, lifeOfACluster)
	differs := func(seed uint64) bool { return !slices.Equal(first.Timeline, run(t, seed, lifeOfACluster).Timeline) }
	// This scenario has only a few timelines, so two seeds may share one.
	if !slices.ContainsFunc([]uint64{2, 3, 4, 5, 6, 7, 8}, differs) {
		t.Error("eight seeds give the same timeline")
	}
	for i, line := range run(t, 1, lifeOfACluster).Timeline {
		if line != first.Timeline[i] {
			t.Fatalf("line %d differs in a second run:\n%s\n%s", i, first.Timeline[i], line)
		}
	}
}

func TestAddressesDoNotDecideTheOrderOfAMap(t *testing.T) {
	const size = 2000 // more than one table of an ordinary map holds
	order := func() (numbers []int) {
		passes(t, run(t, 1, func(*World) {
			byPointer, byInterface := make(map[*int]int), make(map[any]int)
			for i := range size {
				byPointer[new(int)], byInterface[new(int)] = i, i
			}
			numbers = slices.AppendSeq(slices.Collect(maps.Values(byPointer)), maps.Values(byInterface))
		}))
		return numbers
	}
	if first, again := order(), order(); len(first) != 2*size || !slices.Equal(first, again) {
		t.Errorf("two runs with one seed give %d and %d entries, in different orders", len(first), len(again))
	}
}

func BenchmarkOneSession(b *testing.B) {
	for b.Loop() {
		passes(b, run(b, 1, oneSession))
	}
}

func TestWorldSeesNothingOfTheMachine(t *testing.T) {
	t.Setenv("HTTPS_PROXY", "http://proxy.test:3128")
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), strings.Repeat("long", 20)))
	passes(t, run(t, 1, func(w *World) {
		if name, _ := os.Hostname(); name != "operator" || os.Getenv("HTTPS_PROXY") != "" {
			w.Failf("test", "the host name is %q, and the environment %q", name, os.Environ())
		}
		must(w, w.Host("gw").StartGateway(member(w, "gw", "")).Admin("GET", "/version", nil, nil))
	}))
	if os.Getenv("HTTPS_PROXY") == "" {
		t.Error("the environment was not restored")
	}
}

func TestDefaultClientWorksInEachWorld(t *testing.T) {
	for range 2 {
		passes(t, run(t, 1, func(w *World) {
			w.Host("web").Start("web", func() { _ = http.ListenAndServe(":80", http.NotFoundHandler()) })
			response, err := http.Head("http://web.test/")
			must(w, err)
			_ = response.Body.Close()
		}))
	}
}

// Package net holds a lock of the whole program while it reads /etc/hosts.
func TestKillDuringALookupLeavesNoLockBehind(t *testing.T) {
	passes(t, run(t, 1, func(w *World) {
		time.Sleep(time.Hour) // beyond the cache of any earlier world
		w.Host("a").Start("a", nil).Do(func() {
			kernel.Current().Go(func() {
				kernel.Current().Kill()
				_, _ = net.LookupAddr("127.0.0.1")
			})
			select {}
		})
		_, err := net.LookupHost("a.test")
		must(w, err)
	}))
}

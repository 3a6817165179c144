//go:build linux

package soak

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
)

// peerPatience is the time after which the peers close what an old process still has, where they
// are told one. Users set minutes or hours; what happens then is the same.
const peerPatience = 10

const kzfastPeer = `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway">
	<service><name>proxy</name><accept>ws://%[2]s/echo</accept>%[3]s<type>proxy</type></service>
</gateway-config>
`

var peers = []perimeter.Peer{
	{Name: "kzfast", Signal: syscall.SIGHUP, Argv: func(d *perimeter.PeerDrill) []string {
		if d.Pages {
			return []string{harness.Kzfast(d.T), "-config", d.Write(kzfastWebPeer, "<connect>http://%s/</connect>", "")}
		}
		return []string{harness.Kzfast(d.T), "-config", d.Write(kzfastPeer, "<connect>ws://%s/echo</connect>", "")}
	}},
	{Name: "nginx, as it comes", Signal: syscall.SIGHUP, Argv: perimeter.Nginx("")},
	{Name: fmt.Sprintf("nginx, worker_shutdown_timeout %d s", peerPatience), Signal: syscall.SIGHUP, Argv: perimeter.Nginx(fmt.Sprintf("worker_shutdown_timeout %ds;", peerPatience))},
	{Name: "HAProxy, as it comes", Signal: syscall.SIGUSR2, Argv: perimeter.HAProxy("")},
	{Name: fmt.Sprintf("HAProxy, hard-stop-after %d s", peerPatience), Signal: syscall.SIGUSR2, Argv: perimeter.HAProxy(fmt.Sprintf("hard-stop-after %ds", peerPatience))},
}

const caddyPeer = `{
	admin unix/%[1]s/admin.sock
	auto_https off
	storage file_system %[1]s/storage
}
http://%[2]s {
	bind %[4]s
	reverse_proxy %[3]s {
		header_up Host %[5]s
	}
}
`

func caddy(args ...string) func(*perimeter.PeerDrill) []string {
	return func(d *perimeter.PeerDrill) []string {
		host, _, _ := strings.Cut(d.Front, ":")
		argv := []string{"env", "XDG_CONFIG_HOME=" + d.Dir, "XDG_DATA_HOME=" + d.Dir, harness.Installed(d.T, "caddy", "caddy")}
		return slices.Concat(argv, args, []string{"--adapter", "caddyfile", "--config", d.Write(caddyPeer, "%s ", host)})
	}
}

// drillReloadPeers reloads each five times. Before each reload a fifth of the clients comes. Then it reloads
// each under slow requests.
func drillReloadPeers(t *testing.T, r *report) {
	rig := harness.NewRig(t, 1)
	back := rig.Run(0, harness.Svc("echo", "echo", "ws", "/echo", "", ""))
	c := newCrew(t, rig.Dir)
	front := func(host int) string { return fmt.Sprintf("%s.%d:%d", rig.Network, host, rig.Port) }
	for i, p := range append(slices.Clip(peers), perimeter.Peer{Name: "Caddy", Argv: caddy("run"), Reloader: caddy("reload", "--force")}) {
		r.part(t, p.Name, func(t *testing.T) {
			r.reloadPeer(&perimeter.PeerDrill{T: t, Dir: harness.TestFolder(t), Front: front(100 + i), Backs: []string{back.Addr()}}, p, c)
			r.reloadPeerUnderRequests(t, p, front(120+i))
		})
	}
}

func (r *report) reloadPeer(d *perimeter.PeerDrill, p perimeter.Peer, c *crew) {
	const reloads = 5
	each := size(1000)
	master := d.Start(p)
	before, _ := family(master.Cmd.Process.Pid)
	var crews []*clients
	for range reloads {
		crews = append(crews, c.stay("ws://"+d.Front+"/echo", "-conns", harness.Itoa(each), "-rate", harness.Itoa(each)))
		d.Reload(p, master)
		time.Sleep(time.Second)
	}
	reloaded := time.Now()
	after, memory := family(master.Cmd.Process.Pid)
	time.Sleep(time.Until(reloaded.Add((peerPatience + 3) * time.Second)))
	lost, silence := 0, 0.
	var first time.Duration // from the start of those clients
	for _, s := range crews {
		l := s.dismiss()
		if lost += l.Stay.Lost; l.Stay.Lost > 0 && first == 0 {
			first = l.Stay.First.Sub(l.From)
		}
		silence = max(silence, l.Latency.Max/1000)
	}
	figure := fmt.Sprintf("%d dropped", lost)
	if lost > 0 {
		figure += fmt.Sprintf(", the first after %.1f s", first.Seconds())
	}
	figure += fmt.Sprintf("; %d old processes beside the new one, all together %.0f MB; longest silence %.0f ms", after-before, harness.MibOf(memory), silence)
	what := fmt.Sprintf("%s: of %d clients in %d reloads", p.Name, reloads*each, reloads)
	if p.Name == "kzfast" {
		r.goal(what, lost == 0 && after == before, figure, "0; 0")
	} else {
		r.fact(what, figure)
	}
}

// family counts the processes of a group and adds up their memory; what they share counts once.
func family(group int) (n int, memory int64) {
	list, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, file := range list {
		text, _ := os.ReadFile(file)
		_, rest, _ := strings.Cut(string(text), ") ")
		var state string
		var parent, its int
		if _, err := fmt.Sscan(rest, &state, &parent, &its); err != nil || its != group || state == "Z" {
			continue
		}
		n++
		memory += proportional(filepath.Join(filepath.Dir(file), "smaps_rollup"))
	}
	return n, memory
}

func proportional(file string) (bytes int64) {
	f, err := os.Open(file)
	if err != nil {
		return 0
	}
	defer f.Close()
	for s := bufio.NewScanner(f); s.Scan(); {
		var kb int64
		if n, _ := fmt.Sscanf(s.Text(), "Pss: %d kB", &kb); n == 1 {
			return kb << 10
		}
	}
	return 0
}

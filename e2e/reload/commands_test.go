//go:build linux

package reload

import (
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// Each command is refused unless the one before it has held. A stalled TLS handshake makes every reload last a second.
func TestCommandsDuringReloadsWaitAndHold(t *testing.T) {
	harness.BothWays(t, testCommandsDuringReloadsWaitAndHold)
}

func testCommandsDuringReloadsWaitAndHold(t *testing.T) {
	r := harness.NewRig(t, 2)
	r.Settings = harness.Elements("kz:key-file", harness.ClusterKey(t))
	m, secure := r.Members[0], harness.Itoa(harness.FreePort())
	store, _ := harness.MakeCertificate(t, r.Hosts()...)
	r.RunCluster(harness.Elements("security", harness.Elements("keystore", harness.Elements("type", "PEM", "file", store))) +
		harness.Svc("echo", "echo", "ws", "/echo", harness.Elements("accept", "wss://{ip}:"+secure+"/echo"), ""))
	harness.Eventually(t, harness.Patience, func() bool { _, err := r.Members[1].Try("logs", "--member", m.Name); return err == nil }, "the members do not meet")

	for _, asked := range r.Members { // the member that reloads, and one that passes commands on to it
		done := make(chan struct{})
		var commands sync.WaitGroup
		commands.Go(func() {
			for last := false; !last; {
				select {
				case <-done:
					last = true
				default:
				}
				for _, command := range [][]string{{"drain", "--force"}, {"undrain"}} {
					if out, err := asked.Try(append(command, "--member", m.Name)...); err != nil {
						t.Errorf("%s at %s: %v: %s", command[0], asked.Name, err, out)
						return
					}
				}
			}
		})
		for range 2 {
			stalled, err := harness.Plain(m.IP + ":" + secure)
			if err != nil {
				t.Fatal(err)
			}
			_, _ = stalled.Write([]byte{22, 3, 1, 0, 100, 1})
			m.Reload()
			stalled.Close()
		}
		close(done)
		commands.Wait()
	}
}

func TestReloadAfterSIGTERMIsRefused(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	m := r.Run(0, harness.Elements("kz:gateway", harness.Elements("kz:drain.timeout", "10 minutes", "kz:ws.close.timeout", "10 minutes"))+harness.Svc("echo", "echo", "ws", "/echo", "", ""))
	m.Connect(t, "/echo") // never answers its Close frame, so the shutdown lasts
	from := m.Mark()
	m.Signal(syscall.SIGTERM)
	m.WaitFor("quiesce begun", from, harness.Patience)
	if out, err := m.Try("reload"); err == nil || !strings.Contains(out, "the gateway is shutting down") {
		t.Errorf("%v: %s", err, out)
	}
	m.Kill()
}

func TestReloadNamesTheMemberThatNobodyChose(t *testing.T) {
	t.Parallel()
	f := harness.NewFleet(t, harness.FleetSpec{Members: 2})
	f.Start()
	m := f.Members[1]
	_, socket, _ := strings.Cut(m.Text(m.Began), "admin socket  path=")
	socket, _, _ = strings.Cut(socket, "\n")
	cmd := exec.Command(harness.Kzfast(t), "reload")
	var notes strings.Builder
	cmd.Env, cmd.Stderr = append(cmd.Environ(), "KZFAST_SOCKET="+socket), &notes
	out, err := cmd.Output()
	if err != nil || !strings.HasPrefix(string(out), "reloaded in ") || !strings.Contains(notes.String(), "this is member ") || !strings.Contains(notes.String(), socket) {
		t.Errorf("%v: %s%s", err, &notes, out)
	}
}

func TestCommandsForOneMemberNameIt(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 2)
	r.RunCluster(echoAt("/echo"))
	m := r.Members[1]
	m.WantSaid("members", r.Members[0].Name)
	_, socket, _ := strings.Cut(m.Text(m.Began), "admin socket  path=")
	socket, _, _ = strings.Cut(socket, "\n")
	for line, wantNote := range map[string]bool{
		"profile heap": true, "logs": true, "loglevel": true, "config": true, "services restart echo": true,
		"members": false, "healthcheck": false, "config -o json": false, "logs --member " + m.Name: false, "logs --socket " + socket: false,
		"logs --config " + filepath.Join(r.Dir, m.Name+".xml"): false,
	} {
		cmd := exec.Command(harness.Kzfast(t), strings.Fields(line)...)
		var notes strings.Builder
		cmd.Env, cmd.Stderr = append(cmd.Environ(), "KZFAST_SOCKET="+socket), &notes
		out, err := cmd.Output()
		if err != nil || strings.Contains(notes.String(), "this is member "+m.Name) != wantNote || strings.Contains(string(out), "this is member") {
			t.Errorf("%s: %v: %s%s", line, err, &notes, out)
		}
	}
}

// Members that run one file share the path of the admin socket, so --config does not choose between them.
func TestProfileNamesOneOfTheMembersThatShareAFile(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	m := r.Members[0]
	r.Spec.Shell = `set -- "$@" -D "gossip=$GOSSIP" -D "clients=$CLIENTS";`
	ports := func(gossip int) []string {
		return []string{"GOSSIP=" + harness.Itoa(gossip), "CLIENTS=" + harness.Itoa(harness.FreePort())}
	}
	xml := "<cluster>" + harness.Elements("name", r.Cluster, "accept", "tcp://{ip}:${gossip}", "connect", m.ID()) + "</cluster>" +
		strings.Replace(echoAt("/echo"), "{port}", "${clients}", 1)
	for _, gossip := range []int{r.Gossip, harness.FreePort()} {
		m.Env = ports(gossip)
		r.Run(0, xml)
	}
	m.WantSaid("profile heap --top 1", "this is member "+strings.TrimPrefix(m.ID(), "tcp://"))
}

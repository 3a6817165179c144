//go:build linux

package e2e

import (
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// try runs a command of kzfast against m, and returns all that it prints.
func (m *member) try(args ...string) (string, error) {
	out, err := exec.Command(kzfast(m.f.t), append(args, "--config", filepath.Join(m.f.dir, m.name+".xml"))...).CombinedOutput()
	return string(out), err
}

// Each command is refused unless the one before it has held. A stalled TLS handshake makes every reload last a second.
func TestCommandsDuringReloadsWaitAndHold(t *testing.T) {
	t.Parallel()
	r := newRig(t, 2)
	r.settings = elements("kz:key-file", clusterKey(t))
	m, secure := r.members[0], itoa(freePort())
	store, _ := makeCertificate(t, r.hosts()...)
	r.runCluster(elements("security", elements("keystore", elements("type", "PEM", "file", store))) +
		svc("echo", "echo", "ws", "/echo", elements("accept", "wss://{ip}:"+secure+"/echo"), ""))
	eventually(t, patience, func() bool { _, err := r.members[1].try("logs", "--member", m.name); return err == nil }, "the members do not meet")

	for _, asked := range r.members { // the member that reloads, and one that passes commands on to it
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
					if out, err := asked.try(append(command, "--member", m.name)...); err != nil {
						t.Errorf("%s at %s: %v: %s", command[0], asked.name, err, out)
						return
					}
				}
			}
		})
		for range 2 {
			stalled, err := plain(m.ip + ":" + secure)
			if err != nil {
				t.Fatal(err)
			}
			_, _ = stalled.Write([]byte{22, 3, 1, 0, 100, 1})
			m.reload()
			stalled.Close()
		}
		close(done)
		commands.Wait()
	}
}

func TestReloadAfterSIGTERMIsRefused(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	m := r.run(0, elements("kz:gateway", elements("kz:drain.timeout", "10 minutes", "kz:ws.close.timeout", "10 minutes"))+svc("echo", "echo", "ws", "/echo", "", ""))
	m.connect(t, "/echo") // never answers its Close frame, so the shutdown lasts
	from := m.mark()
	m.signal(syscall.SIGTERM)
	m.waitFor("quiesce begun", from, patience)
	if out, err := m.try("reload"); err == nil || !strings.Contains(out, "the gateway is being stopped") {
		t.Errorf("%v: %s", err, out)
	}
	m.kill()
}

func TestReloadNamesTheMemberThatNobodyChose(t *testing.T) {
	t.Parallel()
	f := newFleet(t, fleetSpec{Members: 2})
	f.start()
	m := f.members[1]
	_, socket, _ := strings.Cut(m.text(m.began), "admin socket  path=")
	socket, _, _ = strings.Cut(socket, "\n")
	cmd := exec.Command(kzfast(t), "reload")
	var notes strings.Builder
	cmd.Env, cmd.Stderr = append(cmd.Environ(), "KZFAST_SOCKET="+socket), &notes
	out, err := cmd.Output()
	if err != nil || !strings.HasPrefix(string(out), "reloaded in ") || !strings.Contains(notes.String(), "this is member ") || !strings.Contains(notes.String(), socket) {
		t.Errorf("%v: %s%s", err, &notes, out)
	}
}

//go:build linux

package streams

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A postgres is the database server of all runs, with a direct connection through which they observe it.
type postgres struct {
	host, port string

	mu       sync.Mutex
	observer *process
	replies  *bufio.Reader
}

func startPostgres(t *testing.T, paths map[string]string) *postgres {
	// Another user cannot enter the harness's folder. With this name, the harness still removes what a killed run leaves.
	dir, err := os.MkdirTemp("", filepath.Base(harness.Scratch)+"-postgres-")
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })

	keystore, _ := harness.MakeCertificate(t, "postgres.test")
	key := filepath.Join(dir, "server.pem")
	must(t, os.WriteFile(key, harness.ReadFile(t, keystore), 0o600))

	// PostgreSQL refuses to run as root.
	var owner *syscall.Credential
	if os.Getuid() == 0 {
		const nobody = 65534
		owner = &syscall.Credential{Uid: nobody, Gid: nobody}
		must(t, os.Chown(dir, nobody, nobody))
		must(t, os.Chown(key, nobody, nobody))
	}
	asOwner := func(cmd *exec.Cmd) { cmd.SysProcAttr.Credential = owner }

	initdb := harness.StartWith(t, dir, "initdb", asOwner, paths["initdb"], "--no-sync", "--no-locale", "--auth=trust", "--username=postgres", "data")
	if initdb.Exit(3*harness.Patience) != 0 {
		t.Fatalf("initdb: %s", initdb.Tail(10))
	}
	p := &postgres{host: harness.FreeNetwork(t) + ".1", port: strconv.Itoa(harness.FreePort())}
	server := harness.StartWith(t, dir, "postgres", asOwner, paths["postgres"], "-D", "data", "-h", p.host, "-p", p.port,
		"--unix_socket_directories=", "--fsync=off", "--autovacuum=off", "--jit=off", "--max_connections=200",
		"--ssl=on", "--ssl_cert_file="+key, "--ssl_key_file="+key)
	t.Cleanup(func() {
		// Unlike SIGKILL, this ends the server's children and frees its shared memory.
		server.Signal(syscall.SIGQUIT)
		server.Exit(harness.Patience)
	})
	server.WaitFor("ready to accept connections", 0, harness.Patience)

	p.observer = startPiped(t, dir, paths["psql"], psqlArgs(p.host, p.port, "observer")...)
	p.replies = bufio.NewReader(p.observer.stdout)
	return p
}

func psqlArgs(host, port, application string) []string {
	target := fmt.Sprintf("host=%s port=%s application_name=%s user=postgres sslmode=disable gssencmode=disable", host, port, application)
	return []string{"--no-psqlrc", "--quiet", "--no-align", "--tuples-only", "--set=ON_ERROR_STOP=1", "--dbname", target}
}

// query runs statements that together print one number.
func (p *postgres) query(t *testing.T, statements string) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	fmt.Fprintln(p.observer.stdin, statements+";")
	p.observer.stdout.SetReadDeadline(time.Now().Add(harness.Patience))
	reply, err := p.replies.ReadString('\n')
	if err != nil {
		t.Fatalf("%s: %v\n%s", statements, err, p.observer.Tail(5))
	}
	return harness.Atoi(t, strings.TrimSpace(reply))
}

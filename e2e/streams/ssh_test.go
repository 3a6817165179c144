//go:build linux

package streams

import (
	"bytes"
	"fmt"
	"os"

	"github.com/kzfast/kzfast/e2e/harness"
)

var (
	sshEcho   = program{name: "ssh-cat", play: playRemoteCat}
	scpUpload = program{name: "scp", play: playCopy}
)

const sshdConfig = `ListenAddress %s
HostKey "%s"
AuthorizedKeysFile "%[2]s.pub"
AuthenticationMethods publickey
StrictModes no
PermitUserRC no
PidFile none
SetEnv "HOME=%s"
Subsystem sftp internal-sftp
`

// The default key exchange costs several times as much CPU time as this one.
const sshConfig = `HostName %s
Port %s
IdentityFile "%s"
IdentitiesOnly yes
UserKnownHostsFile "%s"
BatchMode yes
KexAlgorithms curve25519-sha256
`

// startSSHServer starts an sshd that accepts only a key of this run, and returns the configuration file of its clients.
func (r *run) startSSHServer() string {
	if os.Getuid() == 0 {
		// As root, sshd needs this empty directory, which its service would create.
		must(r.t, os.MkdirAll("/run/sshd", 0o755))
	}
	key := r.file("key")
	r.command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key)
	r.startServer("sshd", "-D", "-e", "-f", r.writeFile("sshd_config", fmt.Sprintf(sshdConfig, r.serverAddr, key, r.rig.Dir)))
	knownHosts := r.writeFile("known_hosts", "* "+string(harness.ReadFile(r.t, key+".pub")))
	return r.writeFile("ssh_config", fmt.Sprintf(sshConfig, r.host, r.port, key, knownHosts))
}

// playRemoteCat sends the flow to the server and back.
func playRemoteCat(r *run) {
	config := r.startSSHServer()
	r.startClient("ssh", "-F", config, r.host, "cat")
	go r.flow.send(r.client.stdin)
	go r.flow.receive(r.client.stdout)
	r.causeEventInFlow()
	r.concludeFlow()
}

// playCopy uploads 6 MB at 8 Mbit/s.
func playCopy(r *run) {
	content := appendLines(nil, 0, 6_000_000/lineBytes)
	source, target := r.writeFile("source", string(content)), r.file("target")
	config := r.startSSHServer()
	r.startClient("scp", "-F", config, "-l", "8000", source, r.host+":"+target)
	r.await("the upload", func() bool {
		info, err := os.Stat(target)
		return err == nil && info.Size() >= 1_000_000
	})
	r.causeEvent()
	r.client.Exit(harness.Patience)
	stored := harness.ReadFile(r.t, target)
	r.conclude(bytes.Equal(stored, content), "%d of %d bytes stored", len(stored), len(content))
}

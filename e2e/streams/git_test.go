//go:build linux

package streams

import (
	"crypto/rand"
	"os"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

var gitPush = program{name: "git-push", play: playSlowHook}

const (
	// hookTime counts from the start of the push, so that a busy machine does not add to the wait for the reply.
	hookTime = 4 * time.Second
	// slowHook runs in the repository, until the test lets it end.
	slowHook = `#!/bin/sh
: >hook-began
for _ in $(seq 600); do [ -e hook-may-end ] && exit; sleep 0.1; done
`
)

// playSlowHook pushes 1 MB. The event comes after the upload, while the server's hook delays the reply.
func playSlowHook(r *run) {
	r.command("git", "init", "--quiet", "--bare", "--template=", "server.git")
	must(r.t, os.Mkdir(r.file("server.git/hooks"), 0o700))
	must(r.t, os.Chmod(r.writeFile("server.git/hooks/pre-receive", slowHook), 0o700))
	r.commitRandomFile("work", 1_000_000)
	host, port := r.serverHostPort()
	r.startServer("git", "daemon", "--listen="+host, "--port="+port, "--base-path="+r.rig.Dir, "--export-all", "--enable=receive-pack")

	hookEnds := time.After(hookTime)
	r.startClient("git", "-C", "work", "push", "--quiet", "git://"+r.entrance()+"/server.git", "HEAD:refs/heads/pushed")
	r.await("the hook", func() bool { return r.hasFile("server.git/hook-began") })
	r.causeEvent()
	<-hookEnds
	r.writeFile("server.git/hook-may-end", "")
	isUpdated := harness.Holds(5*time.Second, func() bool { return r.hasFile("server.git/refs/heads/pushed") })
	r.conclude(isUpdated, "branch updated: %v", isUpdated)
}

// commitRandomFile makes a repository with one file that cannot be compressed.
func (r *run) commitRandomFile(repository string, bytes int) {
	content := make([]byte, bytes)
	rand.Read(content)
	r.command("git", "init", "--quiet", "--template=", repository)
	r.writeFile(repository+"/file", string(content))
	r.command("git", "-C", repository, "add", "file")
	r.command("git", "-C", repository, "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--quiet", "--message=test")
}

func (r *run) hasFile(name string) bool {
	_, err := os.Stat(r.file(name))
	return err == nil
}

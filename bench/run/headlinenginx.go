package run

import (
	"context"
	"os"
	"os/user"
	"path/filepath"
	"slices"
)

// FindHandshakeNginx sets b.HandshakeNginx, unless it is set, to conda-forge's nginx, whose OpenSSL has ML-KEM.
// With install, micromamba puts it into the output directory if it is missing.
func (b *Bench) FindHandshakeNginx(ctx context.Context, install bool) {
	needed := slices.ContainsFunc(b.contests(), func(c contest) bool { return c.setup.hasNewTLSClients() })
	if b.HandshakeNginx != "" || !needed || !b.wanted("nginx") {
		return
	}
	prefix := filepath.Join(b.Out, "conda")
	program := filepath.Join(prefix, "sbin", "nginx")
	_, err := os.Stat(program)
	if err != nil && install {
		err = b.compile(ctx, b.Root, "micromamba", "create", "--yes", "--quiet", "--prefix", prefix, "--channel", "conda-forge", "nginx")
	}
	if err == nil {
		b.HandshakeNginx = program
		return
	}
	b.say("handshakes use the system's nginx: %v (install micromamba, or pass -handshake-nginx)", err)
}

// nginxForHandshakes turns a command of nginx into one with that program.
func (b *Bench) nginxForHandshakes(args []string) []string {
	args[0] = b.HandshakeNginx
	if os.Geteuid() == 0 {
		args = append(args, "-g", "user nobody "+groupOfNobody()+";")
	}
	return args
}

// groupOfNobody is the group for the workers of an nginx that root starts. conda-forge's default is "nobody", which Debian lacks.
func groupOfNobody() string {
	if _, err := user.LookupGroup("nogroup"); err == nil {
		return "nogroup"
	}
	return "nobody"
}

// handshakeNginx is the name of that program among the versions of a [Machine].
const handshakeNginx = "handshake-nginx"

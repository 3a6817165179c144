package run

import (
	"cmp"
	"context"
	"os"
	"os/user"
	"path/filepath"
	"slices"
)

// FindCurrentPeers sets b.Nginx to conda-forge's nginx and b.HAProxy to that of Debian unstable, unless they are set.
// With install, a missing one is fetched into the output directory. Where that fails, the system's takes part.
func (b *Bench) FindCurrentPeers(ctx context.Context, install bool) {
	find := func(program *string, name, path string, fetch ...string) {
		needed := slices.ContainsFunc(append(variantNames(), allPeers...), func(server string) bool { return programOf(server) == name && b.wanted(server) })
		if *program != "" || !needed {
			return
		}
		_, err := os.Stat(path)
		if err != nil && install {
			err = b.compile(ctx, b.Root, fetch...)
		}
		if err != nil {
			b.say("using the system's %s: %v (pass -%[1]s for another)", name, err)
			return
		}
		*program = path
	}
	conda, debian := filepath.Join(b.Out, "conda"), filepath.Join(b.Out, "debian")
	find(&b.Nginx, "nginx", filepath.Join(conda, "sbin", "nginx"), "micromamba", "create", "--yes", "--quiet", "--prefix", conda, "--channel", "conda-forge", "nginx")
	find(&b.HAProxy, "haproxy", b.fetchedHAProxy(), "bench/peers/haproxy/fetch", debian)
}

// fetchedHAProxy is the script that starts the HAProxy of Debian unstable.
func (b *Bench) fetchedHAProxy() string { return filepath.Join(b.Out, "debian", "haproxy") }

func (b *Bench) nginxProgram() string   { return cmp.Or(b.Nginx, "nginx") }
func (b *Bench) haproxyProgram() string { return cmp.Or(b.HAProxy, "haproxy") }

// groupOfNobody is the group for the workers of an nginx that root starts. conda-forge's default is "nobody", which Debian lacks.
func groupOfNobody() string {
	if _, err := user.LookupGroup("nogroup"); err == nil {
		return "nogroup"
	}
	return "nobody"
}

// handshakeNginx is the name of [Bench.HandshakeNginx] among the versions of a [Machine].
const handshakeNginx = "handshake-nginx"

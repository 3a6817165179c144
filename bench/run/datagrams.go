package run

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/kzfast/kzfast/bench/conf"
	"github.com/kzfast/kzfast/bench/load"
)

// datagramContests have only nginx as a peer, because HAProxy does not proxy UDP.
func datagramContests() []contest {
	clients := func(n int) load.Options {
		return load.Options{Mode: load.Datagram, URL: "udp://" + conf.Front, Conns: n}
	}
	peers := []string{"nginx"}
	return []contest{
		{name: "udp-50", setup: datagrams, load: clients(50), peers: peers, lines: cpuLine("UDP datagram, 50 clients", 1.2, "nginx")},
		{name: "udp-1", setup: datagrams, load: clients(1), peers: peers, lines: cpuLine("UDP datagram, one client", 0, "")},
	}
}

const nginxStream = `stream {
	server { listen ` + conf.Front + ` udp; proxy_pass ` + conf.BackUDP + `; }
}
`

// streamCommand returns the command for nginx with its stream module, or how to get that.
func (b *Bench) streamCommand(e *entrant) (args []string, missing string) {
	program, err := exec.LookPath(b.nginxProgram())
	module := filepath.Join(program, "../../lib/nginx/modules/ngx_stream_module.so") // in Debian and in conda-forge
	if _, statErr := os.Stat(module); err != nil || statErr != nil {
		return nil, fmt.Sprintf("%s is missing (apt-get install libnginx-mod-stream)", module)
	}
	args = b.mixedNginx(e)
	config := args[slices.Index(args, "-c")+1]
	b.write(filepath.Base(config), file(config)+atPort(e.port, nginxStream))
	return withModule(args, module), ""
}

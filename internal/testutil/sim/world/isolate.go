//go:build linux

package world

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// maxTempDirBytes leaves room for the path of an admin socket.
const maxTempDirBytes = 36

// isolate keeps the real process's environment, and what earlier worlds have left, from a new world. It returns the world's directory.
func isolate() (dir string, restore func()) {
	parent, err := filepath.Abs(os.TempDir())
	if err != nil || len(parent) > maxTempDirBytes {
		parent = "/tmp"
	}
	dir = testkit.Must(os.MkdirTemp(parent, "sim"))
	environment, zone, transport := os.Environ(), time.Local, http.DefaultTransport
	setEnvironment([]string{"TMPDIR=" + dir, "XDG_RUNTIME_DIR=" + dir})
	time.Local, http.DefaultTransport = time.UTC, transport.(*http.Transport).Clone()
	return dir, func() {
		setEnvironment(environment)
		time.Local, http.DefaultTransport = zone, transport
		_ = os.RemoveAll(dir) // it is temporary anyway
	}
}

func setEnvironment(variables []string) {
	os.Clearenv()
	for _, v := range variables {
		name, value, _ := strings.Cut(v, "=")
		_ = os.Setenv(name, value) // the name has been valid before
	}
}

// warmUp runs a first world, in which packages do what they do only once: package net probes for IPv6 and reads somaxconn, and
// the engine tests epoll. That uses ports and random numbers, so the first world would differ from its repetitions.
func warmUp() {
	outcome := play(0, func(w *World) {
		for _, h := range []*Host{w.Host("a"), w.Host("b")} {
			h.Start("listener", func() { _, _ = new(net.ListenConfig).Listen(context.Background(), "tcp", ":80") })
			h.StartGateway(fmt.Sprintf(`<gateway-config><service><name>echo</name><accept>ws://%[1]v:8000/</accept><type>echo</type></service>
				<cluster><name>warm</name><accept>tcp://%[1]v:5942</accept><connect>tcp://a.test:5942</connect></cluster></gateway-config>`, h.Addr))
		}
		time.Sleep(5 * time.Second)
	})
	if len(outcome.Findings) > 0 {
		panic(fmt.Sprint("the first world has failed: ", outcome.Findings))
	}
}

//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/bench/wire"
)

// proxiedPerSource is most of the 28,232 ephemeral ports of one source address.
const proxiedPerSource = 25_000

// proxyService returns the configuration of a proxy with enough source addresses for so many clients.
func proxyService(clients int) string {
	var sources []string
	for i := 0; i*proxiedPerSource < clients; i++ {
		sources = append(sources, fmt.Sprint("127.2.0.", i+1))
	}
	more := connectTo(backendPort)
	if len(sources) > 1 {
		more += "<connect-options><kz:connect.source>" + strings.Join(sources, ",") + "</kz:connect.source></connect-options>"
	}
	return service("ws", "proxy", "proxy", more)
}

func connectTo(port int) string { return fmt.Sprintf("<connect>tcp://127.0.0.1:%d</connect>", port) }

// runProxy is the scenario in which one proxy holds all clients to one backend address.
func runProxy() error {
	b, err := listenBackend(backendPort)
	if err != nil {
		return err
	}
	g, err := startGateway(service("ws", "echo", "echo", "")+proxyService(*connections), "max")
	if err != nil {
		return err
	}
	var d dialer
	p, err := startProbe(&d)
	if err != nil {
		return err
	}
	var clients []client
	empty := g.resident()
	open := func(n int) ([]client, error) { return b.openPairs(&d, n) }
	err = p.measure(g, "proxy", func() (err error) {
		if clients, err = grow(g, nil, *baseline, "proxy.baseline", open); err == nil {
			clients, err = grow(g, clients, *connections, "proxy.full", open)
		}
		return err
	})
	if err != nil {
		return err
	}
	figure("proxy.memory", (g.resident()-empty)/len(clients))
	n, err := ask(clients, ping)
	figure("proxy.missed", len(clients)-n)
	return err
}

// A backend is a TCP server that greets each connection and keeps it.
type backend struct {
	listener socket
	conns    []client
}

const greeting = "hello"

// greetingFrame is the greeting as a WebSocket client receives it.
var greetingFrame = append(wire.AppendHeader(nil, wire.OpBinary, len(greeting), nil), greeting...)

func listenBackend(port int) (*backend, error) {
	s, err := newSocket()
	if err != nil {
		return nil, err
	}
	return &backend{listener: s}, errors.Join(unix.Bind(int(s), &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: port}), unix.Listen(int(s), 4096))
}

// openPairs opens n clients of the proxy, and returns them when each has the backend's greeting.
func (b *backend) openPairs(d *dialer, n int) ([]client, error) {
	batch, err := d.openAll("proxy", n)
	if err != nil {
		return nil, err
	}
	sleep(20 * time.Millisecond) // the proxy may connect after its response
	if err := b.greet(n); err != nil {
		return nil, err
	}
	greeted, err := receive(batch, greetingFrame)
	if greeted < n {
		return nil, errors.Join(fmt.Errorf("%d clients of the first %d do not reach the backend", n-greeted, d.dialed), err)
	}
	return batch, nil
}

// greet accepts at least n connections, and then all that wait, since health checks are among them.
func (b *backend) greet(n int) error {
	accept := func(listener int, _ []byte) (int, error) {
		fd, _, err := unix.Accept4(listener, unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC)
		return fd, err
	}
	for ; ; n-- {
		fd, err := accept(int(b.listener), nil)
		if errors.Is(err, unix.EAGAIN) {
			if n <= 0 {
				return nil
			}
			fd, err = b.listener.retry(accept, nil)
		}
		if err != nil {
			return os.NewSyscallError("the backend's accept", err)
		}
		b.conns = append(b.conns, socket(fd))
		_, _ = socket(fd).Write([]byte(greeting)) // a health check may have left
	}
}

// release hands the backend's connections to the caller.
func (b *backend) release() (conns []client) {
	conns, b.conns = b.conns, nil
	return conns
}

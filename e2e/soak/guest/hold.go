//go:build linux

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"syscall"
	"time"
)

// idleTime spans the kernel's keepalive probes and a periodic garbage collection of the gateway.
const idleTime = 130 * time.Second

// A hold is the scenario in which one gateway holds many idle subscribers of a broadcast service.
type hold struct {
	*gateway
	dialer   dialer
	probe    *probe
	backend  *backend // of the proxy
	feed     *backend // of the broadcast service
	services string
	clients  []client
}

func runHold(chosen []string) (err error) {
	h := &hold{services: service("ws", "echo", "echo", "") + proxyService(1) + service("ws", "news", "broadcast", connectTo(feedPort))}
	if h.backend, err = listenBackend(backendPort); err != nil {
		return err
	}
	if h.feed, err = listenBackend(feedPort); err != nil {
		return err
	}
	if h.gateway, err = startGateway(h.services, "max"); err != nil {
		return err
	}
	if h.probe, err = startProbe(&h.dialer); err != nil {
		return err
	}
	if err = h.fill(); err != nil {
		return err
	}
	for _, step := range []struct {
		name string
		run  func(name string) error
	}{
		{"idle", h.idle}, {"sessions", h.operate}, {"top", h.operate}, {"metrics", h.scrape}, {"broadcast", h.broadcast},
		{"dry-run", h.dryRun}, {"reload", h.reload}, {"upgrade", h.upgrade}, {"ping", h.ping}, {"leave", h.leave},
	} {
		if !slices.Contains(chosen, step.name) {
			continue
		}
		fmt.Println("step", step.name)
		if err := step.run(step.name); err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
	}
	return nil
}

// fill lets the clients in, and measures memory and costs.
func (h *hold) fill() error {
	slab := func() int { return readNumber("/proc/meminfo", "Slab:") << 10 }
	charged := func() int {
		return readNumber(gatewayGroup+"/memory.stat", "kernel ") + readNumber(gatewayGroup+"/memory.stat", "sock ")
	}
	residentBefore, slabBefore, chargedBefore := h.resident(), slab(), charged()
	err := h.probe.measure(h.gateway, "fill", func() error {
		if err := h.growTo(*baseline, "baseline"); err != nil {
			return err
		}
		return h.growTo(*connections, "full")
	})
	if err != nil {
		return err
	}
	sleep(10 * time.Second) // the kernel frees what the closed connections had
	figure("memory.empty", residentBefore)
	figure("memory.process", (h.resident()-residentBefore)/len(h.clients))
	figure("memory.kernel", (slab()-slabBefore)/len(h.clients))
	figure("memory.charged", (charged()-chargedBefore)/len(h.clients))
	return nil
}

// growTo adds clients until there are n, and reports the costs at that size.
func (h *hold) growTo(n int, size string) (err error) {
	h.clients, err = grow(h.gateway, h.clients, n, "accept."+size, func(n int) ([]client, error) { return h.dialer.openAll("news", n) })
	if err != nil {
		return err
	}
	const proxiedClients, rounds = 10 * batchSize, 50
	proxied, err := grow(h.gateway, nil, proxiedClients, "connect."+size, func(n int) ([]client, error) { return h.backend.openPairs(&h.dialer, n) })
	if err != nil {
		return err
	}
	talking, err := h.dialer.openAll("echo", batchSize)
	if err != nil {
		return err
	}
	h.settle()
	before := h.cpu()
	for range rounds {
		if n, err := ask(talking, message); n < len(talking) {
			return errors.Join(errors.New("a message is not echoed"), err)
		}
	}
	figure("message."+size, (h.cpu()-before).Seconds()/(rounds*batchSize))
	for batch := range slices.Chunk(slices.Concat(proxied, talking, h.backend.release()), batchSize) {
		closeAll(batch)
		sleep(probeInterval)
	}
	return nil
}

// grow opens clients until there are n, and reports the gateway's processor time for each of the last half.
func grow(g *gateway, clients []client, n int, name string, open func(n int) ([]client, error)) ([]client, error) {
	var before time.Duration
	var counted int
	for len(clients) < n {
		if counted == 0 {
			before = g.cpu()
		}
		batch, err := open(min(batchSize, n-len(clients)))
		if err != nil {
			return nil, err
		}
		if clients = append(clients, batch...); len(clients) > n/2 {
			counted += len(batch)
		}
		if len(clients)%50_000 < len(batch) {
			fmt.Println(len(clients), "clients")
		}
	}
	figure(name, (g.cpu()-before).Seconds()/float64(counted))
	return clients, nil
}

func closeAll(clients []client) {
	for _, c := range clients {
		_ = c.Close()
	}
}

func (h *hold) idle(name string) error {
	return h.probe.measure(h.gateway, name, func() error {
		sleep(idleTime)
		return nil
	})
}

// operate runs the operator's command of that name.
func (h *hold) operate(name string) error {
	return h.probe.measure(h.gateway, name, func() error {
		_, err := command(name)
		return err
	})
}

func (h *hold) scrape(name string) error {
	return h.probe.measure(h.gateway, name, func() error {
		r, err := (&http.Client{Timeout: patience}).Get("http://" + probeAddr + "/metrics")
		if err != nil {
			return err
		}
		defer func() { _ = r.Body.Close() }()
		if r.StatusCode != http.StatusOK {
			return errors.New(r.Status)
		}
		_, err = io.Copy(io.Discard, r.Body)
		return err
	})
}

func (h *hold) broadcast(name string) error {
	return h.probe.measure(h.gateway, name, func() error {
		before := h.cpu()
		if err := h.feed.greet(1); err != nil {
			return err
		}
		n, err := receive(h.clients, greetingFrame)
		figure(name+".missed", len(h.clients)-n)
		figure(name+".cpu", (h.cpu()-before).Seconds()/float64(len(h.clients)))
		return err
	})
}

func (h *hold) dryRun(name string) error { return h.measureReload(name, "--dry-run") }

func (h *hold) reload(name string) error { return h.measureReload(name) }

// upgrade replaces the program file by one with other contents, and reloads.
func (h *hold) upgrade(name string) error {
	code, err := os.ReadFile(program)
	if err != nil {
		return err
	}
	if err = errors.Join(os.WriteFile(program+".new", append(code, 0), 0o755), os.Rename(program+".new", program)); err != nil {
		return err
	}
	return h.measureReload(name)
}

// measureReload adds a service to the configuration and runs kzfast reload.
func (h *hold) measureReload(name string, flags ...string) error {
	h.services += service("ws", name, "echo", "")
	if err := writeConfig(h.services); err != nil {
		return err
	}
	var out []byte
	image, resident, charged := h.image(), h.resident(), h.charged()
	peak, err := peakOf(h.charged, func() error {
		return h.probe.measure(h.gateway, name, func() (err error) {
			out, err = command(append([]string{"reload", "--format", "json"}, flags...)...)
			return err
		})
	})
	if err != nil {
		return err
	}
	var results []struct{ Took float64 }
	if err := json.Unmarshal(out, &results); err != nil || len(results) != 1 {
		return errors.Join(fmt.Errorf("kzfast reload prints %q", out), err)
	}
	figure(name+".reported", results[0].Took)
	figure(name+".resident", resident)
	figure(name+".extra", max(peak-charged, 0))
	figure(name+".executed", count(h.image() != image))
	return nil
}

func count(b bool) int {
	if b {
		return 1
	}
	return 0
}

func (h *hold) ping(name string) error {
	n, err := ask(h.clients, ping)
	figure(name+".missed", len(h.clients)-n)
	return err
}

// leave closes every other client while the gateway is stopped, so that it finds them all gone at once.
func (h *hold) leave(name string) error {
	return h.probe.measure(h.gateway, name, func() error {
		return h.probe.hold(func() error {
			if err := h.process.Signal(syscall.SIGSTOP); err != nil {
				return err
			}
			sleep(probeInterval)
			for i := 0; i < len(h.clients); i += 2 {
				_ = h.clients[i].Close()
			}
			sleep(time.Second) // for the kernel's work on the clients' side
			return h.process.Signal(syscall.SIGCONT)
		})
	})
}

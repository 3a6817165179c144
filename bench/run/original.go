package run

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/bench/conf"
)

// The original is the gateway that kzfast succeeds, KAAZING Gateway 5.6.2. Java compiles what has run often: a process of
// its own for each cell would only show how it starts. There is one for each role, which is warmed up first and stands still
// while others have their turn. Each has a port of its own. Memory is measured in a new process.

// originalStart gets the original with Maven and starts it.
const originalStart = "e2e/predecessor/original/start"

const (
	javaPort   = 21100            // and those after it
	javaWarmup = 12 * time.Second // of a new process
	javaIdle   = 1000             // connections, which it opens slowly
	javaRest   = 300 * time.Millisecond
	javaWake   = 500 * time.Millisecond // least warm-up of a cell: timers of a process that slept are all due at once
)

// original reads the configurations of kzfast in its own namespace.
func original(b *Bench, r Role) []string {
	name, ok := map[Role]string{Echo: "echo", Redirect: "redirect", Proxy: "proxyws"}[r]
	if !ok {
		return nil
	}
	text, err := conf.Files.ReadFile(name + ".xml")
	if err != nil {
		panic(err) // a file of ours
	}
	config := strings.Replace(string(text), "<gateway-config", `<gateway-config xmlns="http://xmlns.kaazing.org/2014/09/gateway"`, 1)
	return []string{filepath.Join(b.Root, originalStart), b.write(fmt.Sprintf("original.%s.%d.xml", name, b.port), atPort(b.port, config))}
}

// atPort replaces the port that servers share, in an address or a configuration; 0 leaves it.
func atPort(port int, text string) string {
	if port == 0 {
		return text
	}
	_, shared := split(conf.Front)
	return strings.ReplaceAll(text, ":"+shared, ":"+strconv.Itoa(port))
}

// serve starts s, or wakes it.
func (b *Bench) serve(ctx context.Context, w Workload, s Server) (*process, error) {
	if p := b.asleep[w.Role]; s.Java && w.Metric == CPU && p != nil {
		delete(b.asleep, w.Role)
		p.signal(syscall.SIGCONT)
		return p, nil
	}
	args, port := s.command(b, w.Role), 0
	if s.Java {
		port, b.port = b.port, b.port+1
	}
	if s.At != "" {
		var err error
		if args, err = b.threeMembers(args); err != nil {
			return nil, err
		}
	}
	p, err := b.start(ctx, s.Name+"."+w.Name, b.ServerCPU, atPort(port, conf.Front), args, w.Metric == GC)
	if err != nil {
		return nil, err
	}
	p.port = port
	if s.At != "" {
		if err := p.formed(ctx); err != nil {
			p.killMembers()
			return nil, err
		}
	}
	return p, nil
}

// leave stops a server, or lets it sleep until its next turn.
func (b *Bench) leave(p *process, w Workload, s Server, failed bool) {
	if s.At != "" {
		p.killMembers()
		return
	}
	if !s.Java || w.Metric != CPU || failed {
		p.stop()
		return
	}
	time.Sleep(javaRest) // it closes its connections
	p.signal(syscall.SIGSTOP)
	p.warm = true
	b.asleep[w.Role] = p
}

// wake ends the processes that sleep.
func (b *Bench) wake() {
	for _, p := range b.asleep {
		p.signal(syscall.SIGCONT)
		p.stop()
	}
}

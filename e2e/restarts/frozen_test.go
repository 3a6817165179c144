//go:build linux

package restarts

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"syscall"
	"time"
)

// workPath is a page for which a backend needs a worker.
const workPath = "/work"

// The workers of a backend serve 15 clients a second. Like most servers, they finish their work for a client that has left.
type workers struct {
	r      *run
	busy   chan struct{}
	frozen sync.RWMutex // locked while the backend neither accepts nor responds
}

func newWorkers(r *run) *workers { return &workers{r: r, busy: make(chan struct{}, 3)} }

// work waits for a worker, and for its work. w may be nil.
func (w *workers) work() {
	if w == nil {
		return
	}
	w.busy <- struct{}{}
	w.r.pause([]time.Duration{8 * time.Millisecond, 392 * time.Millisecond}[rand.N(2)])
	w.awaitThaw()
	<-w.busy
}

func (w *workers) freeze(d time.Duration) {
	w.frozen.Lock()
	defer w.frozen.Unlock()
	w.r.pause(d)
}

func (w *workers) awaitThaw() {
	w.frozen.RLock()
	defer w.frozen.RUnlock()
}

// limit gives l a listen queue of four, which fills while the backend is frozen. w may be nil.
func (w *workers) limit(l net.Listener) net.Listener {
	if w == nil {
		return l
	}
	socket, err := l.(*net.TCPListener).SyscallConn()
	must(w.r.t, err)
	must(w.r.t, socket.Control(func(fd uintptr) { err = syscall.Listen(int(fd), 4) }))
	must(w.r.t, err)
	return freezingListener{l, w}
}

type freezingListener struct {
	net.Listener
	workers *workers
}

// Accept waits until the backend is not frozen.
func (l freezingListener) Accept() (net.Conn, error) {
	l.workers.awaitThaw()
	return l.Listener.Accept()
}

// frozenPrimaryStory freezes a primary for 6 s, just as a surge of impatient clients arrives. They are TCP clients at a
// proxy, and requests at an http.proxy.
func frozenPrimaryStory(d deployment) story {
	d.upstream = upstream{count: 2, hasStandby: true}
	attempt := func(u *user) { u.askImpatiently(d.socketsVia == httpProxy) }
	return story{
		name: "frozen-primary", deployment: d, crowd: []group{newcomers("steady", 6, attempt)},
		operate: func(r *run) {
			const waves, waveSize = 8, 11
			r.clients.Go(func() { r.backends[0].workers.freeze(6 * time.Second) })
			for i := range waves * waveSize {
				u := r.newUser("surge", i)
				u.note(arrived, "")
				r.clients.Go(func() { attempt(u) })
				if i%waveSize == waveSize-1 {
					r.pause(300 * time.Millisecond)
				}
			}
			r.pause(20 * time.Second)
		},
		goals: []goal{atMostTimes(1, haproxy, failedClients)},
	}
}

// askImpatiently makes up to four attempts of 2.5 s, and has failed only if the last one does.
func (u *user) askImpatiently(overHTTP bool) {
	const attempts, patience = 4, 2500 * time.Millisecond
	defer u.http.CloseIdleConnections()
	u.http.Timeout = patience
	var backend string
	var err error
	for range attempts {
		if overHTTP {
			backend, err = u.get(workPath[1:])
		} else {
			backend, err = u.askWithin(patience)
		}
		if err == nil || !u.r.pause(rand.N(300*time.Millisecond)) {
			break
		}
	}
	u.conclude(backend, err)
}

func (u *user) askWithin(patience time.Duration) (backend string, err error) {
	c, err := u.dial(u.r.ctx, "tcp", hostPort(publicHost, u.r.suite.ports.tcp))
	if err != nil {
		return "", err
	}
	defer func() { _ = c.Close() }()
	_ = c.SetDeadline(time.Now().Add(patience))
	if _, err := io.WriteString(c, "?"); err != nil {
		return "", fmt.Errorf("request: %w", err)
	}
	backend, err = bufio.NewReader(c).ReadString('\n')
	return strings.TrimSpace(backend), err
}

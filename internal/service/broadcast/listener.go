package broadcast

import (
	"cmp"
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/tasks"
	"github.com/kzfast/kzfast/internal/util/udp"
	"github.com/kzfast/kzfast/wsproto"
)

// A listener receives datagrams; each is a message and a burst of its own. When
// the hubs are behind, datagrams that do not fit the socket's buffer are lost.
type listener struct {
	s      *Service
	uri    string
	addrs  func() []netip.AddrPort
	down   *outage.Stats
	cancel context.CancelFunc
	done   sync.WaitGroup
	flow   flow
	free   chan struct{} // the hubs have caught up
	deaf   atomic.Bool   // the interface of its group is gone

	opening sync.Mutex  // guards socket, but before start
	socket  *udp.Socket // nil while there is none
}

func newListener(s *Service, b BackEnd) *listener {
	l := &listener{s: s, uri: b.URI, addrs: b.Addrs, down: s.follow(b).Stats, free: make(chan struct{}, 1)}
	l.flow.wake = func() { l.free <- struct{}{} }
	return l
}

func (l *listener) start() {
	ctx, cancel := context.WithCancel(context.Background())
	l.cancel = cancel
	l.done.Go(func() { l.run(ctx) })
}

func (l *listener) stop() {
	if l.cancel != nil {
		l.cancel()
		l.done.Wait()
	}
	if l.socket != nil { // inherited, and never read
		l.close()
	}
}

// run is the goroutine of the listener.
func (l *listener) run(ctx context.Context) {
	for ctx.Err() == nil {
		if err := l.listen(ctx); err != nil && ctx.Err() == nil {
			l.down.Refused(err)
		}
		tasks.Pause(ctx, l.s.o.ReconnectDelay)
	}
}

func (l *listener) listen(ctx context.Context) error {
	c, err := l.open()
	if err != nil {
		return err
	}
	defer l.close()
	defer l.down.Ended()
	defer context.AfterFunc(ctx, func() { c.SetDeadline(time.Unix(1, 0)) })()
	buf := make([]byte, session.MaxDatagram)
	for {
		if err := c.Receive(buf, l.publish); err != nil {
			return err
		}
		if !l.flow.full() {
			continue
		}
		select {
		case <-l.free:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (l *listener) publish(data []byte, _ udp.Flow) {
	if l.s.heard() {
		p := new(parcel)
		p.Add(wsproto.OpBinary, data)
		l.s.publish(p, &l.flow)
	}
}

// open gives the socket that the old process has left, or opens one.
func (l *listener) open() (*udp.Socket, error) {
	l.opening.Lock()
	defer l.opening.Unlock()
	if l.socket != nil {
		l.down.Opened()
		return l.socket, nil
	}
	addrs := l.addrs()
	if len(addrs) == 0 {
		return nil, outage.ErrUnknownName
	}
	socket, err := udp.Open(addrs[0], l.s.o.Interface)
	if err != nil {
		return nil, err
	}
	l.socket = socket
	l.down.Connected(0)
	return socket, nil
}

func (l *listener) close() {
	l.opening.Lock()
	defer l.opening.Unlock()
	l.socket.Close()
	l.socket = nil
}

// Rejoin renews the memberships of multicast groups that have ended with their interface. Safe for any goroutine.
func (s *Service) Rejoin(host *udp.Host) (err error) {
	for _, l := range s.listeners {
		err = cmp.Or(err, l.rejoin(host))
	}
	return err
}

func (l *listener) rejoin(host *udp.Host) error {
	l.opening.Lock()
	defer l.opening.Unlock()
	addrs := l.addrs()
	if l.socket == nil || len(addrs) == 0 {
		return nil
	}
	err := l.socket.Rejoin(host, addrs[0].Addr(), l.s.o.Interface)
	l.deaf.Store(err != nil)
	return err
}

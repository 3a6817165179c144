//go:build linux

package storm

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

const (
	clientTimeout = time.Minute            // of one attempt
	firstBackoff  = 500 * time.Millisecond // a client returns at a random moment within it; each failure doubles it
	maxBackoff    = 4 * time.Second
	stormTimeout  = 3 * time.Minute
)

// The failures that tell a client to retry.
var (
	errRetryAfter = errors.New("503 with Retry-After")
	errTryAgain   = errors.New("close 1013")
)

// A socket is an open WebSocket.
type socket struct {
	*harness.WSConn
	backend string // IP of the replica that replied first
}

// open makes one attempt, which succeeds with the reply to a message. The backend logs a named client in, and lets
// one without a name in at once.
func (s *site) open(addr string, secure bool, name string) (*socket, error) {
	conn, err := s.dial(addr, secure)
	if err != nil {
		return nil, err
	}
	return logIn(conn, addr, name, clientTimeout)
}

// logIn makes an attempt on conn, and closes conn if it fails. The timeout applies to the handshake.
func logIn(conn net.Conn, addr, name string, timeout time.Duration) (_ *socket, err error) {
	conn.SetDeadline(time.Now().Add(timeout))
	ws := &socket{WSConn: &harness.WSConn{Conn: conn, In: bufio.NewReaderSize(conn, 256)}}
	if err = ws.handshake(addr, name); err == nil {
		conn.SetDeadline(time.Now().Add(clientTimeout))
		ws.backend, err = ws.ask()
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return ws, nil
}

func (ws *socket) handshake(host, name string) error {
	var headers []string
	if name != "" {
		headers = append(headers, "X-Login: "+name)
	}
	if _, err := io.WriteString(ws, harness.UpgradeRequest(host, "/", headers...)); err != nil {
		return err
	}
	switch reply, err := harness.ReadReply(ws.In); {
	case err != nil:
		return err
	case reply.Status == http.StatusServiceUnavailable && reply.Header.Get("Retry-After") != "":
		return errRetryAfter
	case reply.Status != http.StatusSwitchingProtocols:
		return fmt.Errorf("status %d", reply.Status)
	}
	return nil
}

// ask sends a message, and returns the IP of the replica that replies.
func (ws *socket) ask() (string, error) {
	if err := ws.Send(harness.OpText, []byte("who")); err != nil {
		return "", err
	}
	ws.SetReadDeadline(time.Now().Add(clientTimeout))
	defer ws.SetReadDeadline(time.Time{})
	reply, err := ws.Next()
	if closed, ok := errors.AsType[*harness.Closed](err); ok && closed.Code == 1013 {
		err = errTryAgain
	}
	return string(reply), err
}

// closedLoop opens n WebSockets, with depth attempts under way at each address.
func (s *site) closedLoop(n, depth int, addrs []string, secure bool, name string) []*socket {
	s.t.Helper()
	sockets, errs := make([]*socket, n), make([]error, depth*len(addrs))
	s.t.Cleanup(func() { closeAll(sockets) })
	var next atomic.Int64
	var workers sync.WaitGroup
	for w := range errs {
		workers.Go(func() {
			for i := next.Add(1) - 1; i < int64(n) && errs[w] == nil; i = next.Add(1) - 1 {
				sockets[i], errs[w] = s.open(addrs[w%len(addrs)], secure, name)
			}
		})
	}
	workers.Wait()
	for _, err := range errs {
		if err != nil {
			s.t.Fatalf("without a storm: %v", err)
		}
	}
	return sockets
}

func closeAll(sockets []*socket) {
	for _, ws := range sockets {
		if ws != nil {
			ws.Close()
		}
	}
}

// A failure is an attempt that led to no reply.
type failure struct {
	began time.Time
	err   error
}

// cause describes the failure without its addresses.
func (f failure) cause() string {
	err := f.err
	if errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded) {
		return "timeout"
	}
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err.Error()
}

// A crowd is the clients of a storm. Each waits for the end of its connection, and then returns to a survivor.
type crowd struct {
	clients sync.WaitGroup
	back    atomic.Int64 // number of clients that have returned

	mu       sync.Mutex
	sockets  []*socket // of those clients
	last     time.Time // of the latest return
	failures []failure
}

func (s *site) newCrowd(sockets []*socket) *crowd {
	c := new(crowd)
	ctx, cancel := context.WithTimeout(s.t.Context(), stormTimeout)
	s.t.Cleanup(func() {
		cancel()
		closeAll(sockets)
		c.clients.Wait()
		closeAll(c.sockets)
	})
	for i, ws := range sockets {
		c.clients.Go(func() {
			ws.Next()
			ws.Close()
			c.reconnect(ctx, func() (*socket, error) {
				return s.open(s.survivors[i%len(s.survivors)].Addr(), s.clientTLS, clientName(i))
			})
		})
	}
	return c
}

func clientName(i int) string { return "client-" + harness.Itoa(i) }

func (c *crowd) reconnect(ctx context.Context, open func() (*socket, error)) {
	for backoff := firstBackoff; ; backoff = min(2*backoff, maxBackoff) {
		select {
		case <-ctx.Done():
			return
		case <-time.After(rand.N(backoff)):
		}
		began := time.Now()
		ws, err := open()
		c.record(ws, failure{began, err})
		if err == nil {
			return
		}
	}
}

func (c *crowd) record(ws *socket, f failure) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if f.err != nil {
		c.failures = append(c.failures, f)
		return
	}
	c.sockets, c.last = append(c.sockets, ws), time.Now()
	c.back.Add(1)
}

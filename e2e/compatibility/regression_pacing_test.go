//go:build linux

package compatibility

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestReleasesRegressionsInPacing(t *testing.T) {
	t.Parallel()
	checkRegressions(t,
		regression{"uneven-logins-proxy", unevenLogins("proxy", "ws")},
		regression{"uneven-logins-http.proxy", unevenLogins("http.proxy", "http")},
	)
}

// unevenLogins has ten patient clients a second, and two that leave after a second, at a backend that runs any number of
// logins in parallel. Each takes 0.2 to 5 s.
func unevenLogins(serviceType, scheme string) func(*testing.T, string) error {
	return func(t *testing.T, program string) error {
		r := harness.NewRig(t, 1)
		backend := harness.NewServer(t, r.Network+".100", newUnevenBackend())
		r.Members[0].Program = program
		m := r.Run(0, harness.Svc("app", serviceType, scheme, "/", "<connect>"+scheme+"://"+backend.Addr+"/</connect>", ""))

		const clients = 12 * 40
		var all sync.WaitGroup
		failures := make(chan error, clients)
		tick := time.NewTicker(time.Second / 12)
		defer tick.Stop()
		for i := 0; i < clients && len(failures) == 0; i++ {
			<-tick.C
			all.Go(func() {
				dial := harness.From(r.Network, i)
				if i%6 == 0 {
					awaitGreeting(dial, m.Addr(), time.Second)
				} else if err := awaitGreeting(dial, m.Addr(), 10*time.Second); err != nil {
					failures <- fmt.Errorf("patient client %d: %w", i, err)
				}
			})
		}
		all.Wait()
		close(failures)
		return <-failures
	}
}

// newUnevenBackend returns the handler of a backend that greets each client after its login.
func newUnevenBackend() func(net.Conn) {
	var mu sync.Mutex
	random := rand.New(rand.NewPCG(1, 2))
	return func(c net.Conn) {
		defer c.Close()
		req, err := http.ReadRequest(bufio.NewReader(c))
		if err != nil {
			return
		}
		mu.Lock()
		login := time.Duration(200+random.IntN(4800)) * time.Millisecond
		mu.Unlock()
		time.Sleep(login)
		fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n\r\n\x81\x02hi",
			harness.AcceptOf(req.Header.Get("Sec-WebSocket-Key")))
		io.Copy(io.Discard, c)
	}
}

func awaitGreeting(dial harness.Dialer, addr string, timeout time.Duration) error {
	c, err := dial(addr)
	if err != nil {
		return err
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(timeout))
	io.WriteString(c, harness.UpgradeRequest(addr, "/"))
	ws := &harness.WSConn{Conn: c, In: bufio.NewReader(c)}
	reply, err := harness.ReadReply(ws.In)
	if err != nil {
		return err
	}
	if reply.Status != http.StatusSwitchingProtocols {
		return fmt.Errorf("status %d", reply.Status)
	}
	_, err = ws.Next()
	return err
}

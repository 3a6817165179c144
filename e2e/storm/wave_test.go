//go:build linux

package storm

import (
	"context"
	"fmt"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
)

// A clientKind is one of our libraries with its defaults, or a plain client that gives up on a handshake and retries.
type clientKind struct {
	Name    string
	Timeout time.Duration // of a plain client
}

var (
	patient  = clientKind{"patient", clientTimeout}
	jsClient = clientKind{Name: "js"}
	goClient = clientKind{Name: "go"}
)

func waits(d time.Duration) clientKind { return clientKind{"wait=" + d.String(), d} }

// A wave is clients that arrive within firstBackoff, and stay connected. It runs in a process of its own, which is
// node/wave.js for kzfast.js. That prints "started", then "failed CLIENT CAUSE" for each failed attempt or lost
// connection, and "in CLIENT MILLISECONDS" for each reply to the first message of a connection.
type wave struct {
	Kind    clientKind
	Clients int
	Members []string // addresses
	Network string   // of the clients
	Sources int      // number of their IP addresses; kzfast.js has one, because Node would bind a port for each client
}

func (w *wave) run() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*stormTimeout)
	defer cancel()
	began := time.Now()
	fmt.Println("started")
	var clients sync.WaitGroup
	for i := range w.Clients {
		c := waveClient{clientName(i), w.Members[i%len(w.Members)], harness.From(w.Network, i%w.Sources), began}
		if w.Kind == goClient {
			clients.Go(func() { c.runLibrary(ctx) })
		} else {
			clients.Go(func() { c.runPlain(ctx, w.Kind.Timeout) })
		}
	}
	clients.Wait()
}

func withContext(dial harness.Dialer) func(context.Context, string, string) (net.Conn, error) {
	return func(_ context.Context, _, addr string) (net.Conn, error) { return dial(addr) }
}

type waveClient struct {
	name, member string
	dial         harness.Dialer
	began        time.Time // of the wave
}

func (c waveClient) reportIn() { fmt.Println("in", c.name, time.Since(c.began).Milliseconds()) }

func (c waveClient) reportFailure(err error) {
	fmt.Println("failed", c.name, failure{err: err}.cause())
}

func (c waveClient) runPlain(ctx context.Context, timeout time.Duration) {
	var alone crowd
	alone.reconnect(ctx, func() (ws *socket, err error) {
		conn, err := c.dial(c.member)
		if err == nil {
			ws, err = logIn(conn, c.member, c.name, timeout)
		}
		if err != nil {
			c.reportFailure(err)
		}
		return ws, err
	})
	for _, ws := range alone.sockets {
		c.reportIn()
		ws.SetDeadline(time.Time{})
		if _, err := ws.Next(); err != nil {
			c.reportFailure(err)
		}
	}
}

func (c waveClient) runLibrary(ctx context.Context) {
	time.Sleep(rand.N(firstBackoff))
	options := client.Options{Header: http.Header{"X-Login": {c.name}}, DialContext: withContext(c.dial)}
	library, err := client.New("ws://"+c.member+"/", options, client.Handlers{
		State: func(s client.State) {
			if s.Phase == client.Open {
				s.Conn.Write(ctx, client.Message{Data: []byte("who")})
			} else if s.Phase == client.Waiting || s.Final {
				c.reportFailure(s.Err)
			}
		},
		Message: func(client.Message) { c.reportIn() },
	})
	if err != nil {
		log.Fatal(err)
	}
	library.Run(ctx)
}

// startWave starts the cell's clients, which come from that many IP addresses.
func (s *site) startWave(kind clientKind, sources int) *harness.Process {
	s.t.Helper()
	w := &wave{Kind: kind, Clients: s.clients, Network: s.rig.Network, Sources: sources}
	for _, m := range s.survivors {
		w.Members = append(w.Members, m.Addr())
	}
	argv := childCommand(s.t, child{Clients: w})
	if kind == jsClient {
		harness.Need(s.t, harness.NodeModules)
		argv = []string{"node", harness.Absolute(s.t, "node/wave.js"), toJSON(s.t, w)}
	}
	p := harness.Start(s.t, s.rig.Dir, "clients", nil, argv...)
	p.WaitFor("started\n", 0, stormTimeout)
	return p
}

// Source addresses, as harness.From numbers them. The clients have those below clientHosts.
const (
	clientHosts  = 47
	outsiderHost = 48
	visitorHost  = 49
)

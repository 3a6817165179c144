//go:build linux

package proxy

import (
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// An adder is a server of docs/zero-downtime.md: it adds up the numbers that a client sends, and says the total.
type adder func(t *testing.T, host, port string) (harness.Program, error)

var adders = map[string]adder{
	"ws": func(t *testing.T, host, port string) (harness.Program, error) {
		return harness.Program{Argv: []string{"node", backend.AppFile(t, "sum/node_ws.mjs"), host, port}}, harness.AppModules()
	},
	"websockets": func(t *testing.T, host, port string) (harness.Program, error) {
		packages, err := harness.AppPackages()
		return harness.Program{Env: []string{"PYTHONPATH=" + packages}, Argv: []string{"python3", backend.AppFile(t, "sum/python_websockets.py"), host, port}}, err
	},
	"Starlette": func(t *testing.T, host, port string) (harness.Program, error) {
		packages, err := harness.AppPackages()
		return harness.Program{Env: []string{"PYTHONPATH=" + packages},
			Argv: []string{"python3", "-m", "uvicorn", "--host", host, "--port", port, "--app-dir", backend.AppFile(t, "sum"), "starlette_app:app"}}, err
	},
	"gorilla": func(_ *testing.T, host, port string) (harness.Program, error) {
		return harness.Program{Argv: []string{harness.GorillaProgram(), host + ":" + port}}, harness.GorillaAdder()
	},
	"Spring Boot": func(_ *testing.T, host, port string) (harness.Program, error) {
		classpath, err := harness.SpringAdder()
		return harness.Program{Argv: []string{"java", "-XX:TieredStopAtLevel=1", "-cp", classpath, "sum.Sum", "--server.address=" + host, "--server.port=" + port}}, err
	},
	"ASP.NET Core": func(_ *testing.T, host, port string) (harness.Program, error) {
		dir, err := harness.Chat()
		return harness.Program{Env: []string{"LD_LIBRARY_PATH=" + dir + "/lib"}, Argv: []string{dir + "/lib/dotnet/dotnet", dir + "/sum/sum.dll", "--urls", "http://" + host + ":" + port}}, err
	},
}

// TestWithRestartedServers restarts one of two servers after the other while clients send numbers: no client is
// closed, and every number is added once and in order.
//
//ci:must-run // the servers of docs/zero-downtime.md, each in its language
func TestWithRestartedServers(t *testing.T) {
	t.Parallel()
	for name, serve := range adders {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			first, second := backend.NewApp(t), backend.NewApp(t)
			run := func(a *backend.App) {
				t.Helper()
				p, err := serve(t, a.Host, a.Port)
				if err != nil {
					t.Skip(err)
				}
				a.Serve(p.Env, p.Argv...)
			}
			run(first)
			run(second)
			r := harness.NewRig(t, 1)
			m := r.Run(0, harness.Svc("sum", "proxy", "ws", "/", "<connect>ws://"+first.Host+":"+first.Port+"</connect><connect>ws://"+second.Host+":"+second.Port+"</connect>",
				harness.Props("kz:handover", "resume")))

			clients := make([]*adding, 8)
			for i := range clients {
				clients[i] = newAdding(t, m.Addr())
			}
			hear := func() {
				t.Helper()
				for _, c := range clients {
					c.hear()
				}
			}
			leaves := func(a *backend.App) {
				t.Helper()
				a.Signal(syscall.SIGTERM)
				a.Exit(harness.Patience)
				hear()
			}
			hear()
			leaves(first)
			run(first)
			leaves(second)
		})
	}
}

// An adding client sends 1, 2, 3 and so on, and knows which totals the answers have to be.
type adding struct {
	t           *testing.T
	conn        *harness.WSConn
	sent, heard atomic.Int64
	fault       chan error // why it hears nothing more
}

func newAdding(t *testing.T, addr string) *adding {
	t.Helper()
	conn, err := harness.Open(harness.Plain, addr, "ws://"+addr+"/")
	if err != nil {
		t.Fatal(err)
	}
	c := &adding{t: t, conn: conn, fault: make(chan error, 1)}
	var both sync.WaitGroup
	both.Go(c.talk)
	both.Go(func() { c.fault <- c.listen() })
	t.Cleanup(func() {
		conn.Close()
		both.Wait()
	})
	return c
}

func (c *adding) talk() {
	pace := time.NewTicker(5 * time.Millisecond)
	defer pace.Stop()
	for c.conn.Send(harness.OpText, strconv.AppendInt(nil, c.sent.Add(1), 10)) == nil {
		<-pace.C
	}
}

func (c *adding) listen() error {
	for n, total := int64(1), int64(1); ; n, total = n+1, total+n+1 {
		answer, err := c.conn.Next()
		if err != nil {
			return fmt.Errorf("the client has lost its connection after %d numbers: %w", n-1, err)
		}
		if string(answer) != strconv.FormatInt(total, 10) {
			return fmt.Errorf(integrity.Marker+"the answer to number %d is %s, not %d", n, answer, total)
		}
		c.heard.Store(n)
	}
}

// hear waits for the answers to all that was sent so far, and to one number more.
func (c *adding) hear() {
	c.t.Helper()
	sent := c.sent.Load() + 1
	harness.Eventually(c.t, harness.Patience, func() bool { return c.heard.Load() >= sent || len(c.fault) > 0 }, "%d numbers have no answer", sent-c.heard.Load())
	if len(c.fault) > 0 {
		c.t.Fatal(<-c.fault)
	}
}

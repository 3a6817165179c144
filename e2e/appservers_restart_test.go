//go:build linux

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// An adder is a server of docs/zero-downtime.md: it adds up the numbers that a client sends, and says the total.
type adder func(t *testing.T, host, port string) (program, error)

var adders = map[string]adder{
	"ws": func(t *testing.T, host, port string) (program, error) {
		return program{argv: []string{"node", appFile(t, "sum/node_ws.mjs"), host, port}}, appModules()
	},
	"websockets": func(t *testing.T, host, port string) (program, error) {
		packages, err := appPackages()
		return program{[]string{"PYTHONPATH=" + packages}, []string{"python3", appFile(t, "sum/python_websockets.py"), host, port}}, err
	},
	"Starlette": func(t *testing.T, host, port string) (program, error) {
		packages, err := appPackages()
		return program{[]string{"PYTHONPATH=" + packages},
			[]string{"python3", "-m", "uvicorn", "--host", host, "--port", port, "--app-dir", appFile(t, "sum"), "starlette_app:app"}}, err
	},
	"gorilla": func(_ *testing.T, host, port string) (program, error) {
		return program{argv: []string{gorillaProgram(), host + ":" + port}}, gorillaAdder()
	},
	"Spring Boot": func(_ *testing.T, host, port string) (program, error) {
		classpath, err := springAdder()
		return program{argv: []string{"java", "-XX:TieredStopAtLevel=1", "-cp", classpath, "sum.Sum", "--server.address=" + host, "--server.port=" + port}}, err
	},
	"ASP.NET Core": func(_ *testing.T, host, port string) (program, error) {
		dir, err := chat()
		return program{[]string{"LD_LIBRARY_PATH=" + dir + "/lib"}, []string{dir + "/lib/dotnet/dotnet", dir + "/sum/sum.dll", "--urls", "http://" + host + ":" + port}}, err
	},
}

func gorillaProgram() string { return filepath.Join(scratch, "gorilla") }

var (
	gorillaAdder = sync.OnceValue(func() error { return buildGo("apps/sum/gorilla", gorillaProgram()) })
	springAdder  = sync.OnceValues(func() (classpath string, err error) {
		const source = "apps/sum/spring/Sum.java"
		jars, err := fetchJars("apps/sum/spring/pom.xml")
		if err != nil {
			return "", err
		}
		text, err := os.ReadFile(source)
		if err != nil {
			return "", err
		}
		classes, err := cached("spring", append(text, jars...), func(ctx context.Context, dir string) *exec.Cmd {
			return exec.CommandContext(ctx, "javac", "-cp", jars+"/*", "-d", dir, source)
		})
		return classes + ":" + jars + "/*", err
	})
)

// TestWithRestartedServers restarts one of two servers after the other while clients send numbers: no client is
// closed, and every number is added once and in order.
func TestWithRestartedServers(t *testing.T) {
	t.Parallel()
	for name, serve := range adders {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			first, second := newApp(t), newApp(t)
			run := func(a *app) {
				t.Helper()
				p, err := serve(t, a.host, a.port)
				if err != nil {
					t.Skip(err)
				}
				a.serve(p.env, p.argv...)
			}
			run(first)
			run(second)
			r := newRig(t, 1)
			m := r.run(0, svc("sum", "proxy", "ws", "/", "<connect>ws://"+first.host+":"+first.port+"</connect><connect>ws://"+second.host+":"+second.port+"</connect>",
				props("kz:handover", "resume")))

			clients := make([]*adding, 8)
			for i := range clients {
				clients[i] = newAdding(t, m.addr())
			}
			hear := func() {
				t.Helper()
				for _, c := range clients {
					c.hear()
				}
			}
			leaves := func(a *app) {
				t.Helper()
				a.signal(syscall.SIGTERM)
				a.exit(patience)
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
	conn        *wsConn
	sent, heard atomic.Int64
	fault       chan error // why it hears nothing more
}

func newAdding(t *testing.T, addr string) *adding {
	t.Helper()
	conn, err := open(plain, addr, "ws://"+addr+"/")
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
	for c.conn.send(opText, strconv.AppendInt(nil, c.sent.Add(1), 10)) == nil {
		<-pace.C
	}
}

func (c *adding) listen() error {
	for n, total := int64(1), int64(1); ; n, total = n+1, total+n+1 {
		answer, err := c.conn.next()
		if err != nil {
			return fmt.Errorf("the client has lost its connection after %d numbers: %w", n-1, err)
		}
		if string(answer) != strconv.FormatInt(total, 10) {
			return fmt.Errorf("the answer to number %d is %s, not %d", n, answer, total)
		}
		c.heard.Store(n)
	}
}

// hear waits for the answers to all that was sent so far, and to one number more.
func (c *adding) hear() {
	c.t.Helper()
	sent := c.sent.Load() + 1
	eventually(c.t, patience, func() bool { return c.heard.Load() >= sent || len(c.fault) > 0 }, "%d numbers have no answer", sent-c.heard.Load())
	if len(c.fault) > 0 {
		c.t.Fatal(<-c.fault)
	}
}

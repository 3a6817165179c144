//go:build linux

package compatibility

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/wsproto"
)

// closeBound lies between the right results, which take up to 7 s, and the wrong ones, which take 30 s or more.
const closeBound = 18 * time.Second

// longCloseTimeout is for the setups in which nothing may wait for that timeout.
var longCloseTimeout = harness.Elements("kz:gateway", harness.Elements("kz:ws.close.timeout", "60 s"))

// A close or a stop waits only for something that is undelivered.
func TestReleasesRegressionClose(t *testing.T) {
	t.Parallel()
	var list []regression
	for name, run := range map[string]func(*testing.T, string) error{
		"a client closes behind a ticker":        clientClosesBehindTicker,
		"a backend closes before a ticker":       backendClosesBeforeTicker,
		"kzfast client sends to a ticker":        commandSendsToTicker,
		"SIGTERM with a ticker":                  sigtermWithTicker,
		"SIGTERM with a frozen client":           sigtermWithFrozenClient,
		"SIGTERM after many echoes":              sigtermAfterEchoes,
		"a backend drain with resumable clients": backendDrainWithSilentSessions,
		"a ticker outlives its client":           tickerOutlivesClient,
		"kzfast client is answered with 1001":    commandIsAnsweredWith(1001),
		"kzfast client is answered with 4000":    commandIsAnsweredWith(4000),
	} {
		list = append(list, regression{name: name, run: run})
	}
	checkRegressions(t, list...)
}

func newCloseRig(t *testing.T, program string) *harness.Rig {
	r := harness.NewRig(t, 1)
	r.Members[0].Program = program
	return r
}

// startCloseBackend returns the address of a WebSocket server beside the member of r.
func startCloseBackend(r *harness.Rig, serve func(*harness.WSConn)) string {
	return harness.WSBackend(r.T, r.Members[0].IP, func(_ *http.Request, c *harness.WSConn) { serve(c) }).Addr
}

// proxyToCloseBackend starts program as a proxy in front of a server.
func proxyToCloseBackend(t *testing.T, program, settings string, serve func(*harness.WSConn)) *harness.Member {
	r := newCloseRig(t, program)
	return r.Run(0, harness.ProxyTo("/", "ws://"+startCloseBackend(r, serve)+"/")+settings)
}

// writeTicks writes 50 frames a second and reads nothing, until a write fails.
func writeTicks(c *harness.WSConn, frame []byte) {
	for range 50 * int(harness.Patience/time.Second) {
		if _, err := c.Write(frame); err != nil {
			return
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func serveTicks(c *harness.WSConn) {
	writeTicks(c, wsproto.AppendFrame(nil, wsproto.OpText, []byte("tick")))
}

// serveEchoes answers a Close frame with code.
func serveEchoes(c *harness.WSConn, code wsproto.Code) {
	for {
		first, payload, err := c.RawFrame()
		if err != nil || first&0x0f == harness.OpClose {
			c.Write(wsproto.AppendClose(nil, code, nil))
			return
		}
		c.Reply(first, payload)
	}
}

// inCloseBound runs wait, which gives up at its deadline, and logs how long that took.
func inCloseBound(t *testing.T, wait func(deadline time.Time) error) error {
	began := time.Now()
	err := wait(began.Add(closeBound))
	t.Logf("took %v", time.Since(began).Round(100*time.Millisecond))
	return err
}

// awaitNormalClose reads up to the answer to a Close frame with 1000.
func awaitNormalClose(t *testing.T, c *harness.WSConn) error {
	return inCloseBound(t, func(deadline time.Time) error {
		_ = c.SetReadDeadline(deadline)
		for {
			first, payload, err := c.RawFrame()
			switch {
			case err != nil:
				return fmt.Errorf("no answer to the Close frame: %w", err)
			case first&0x0f != harness.OpClose:
			case string(payload) != normalClosePayload:
				return fmt.Errorf("the answer is %q, want 1000", payload)
			default:
				return nil
			}
		}
	})
}

const normalClosePayload = "\x03\xe8"

func stopsInCloseBound(t *testing.T, m *harness.Member) error {
	m.Signal(syscall.SIGTERM)
	return inCloseBound(t, func(deadline time.Time) error {
		if !harness.Holds(time.Until(deadline), m.Ended) {
			return errors.New("the gateway still runs")
		}
		return nil
	})
}

func clientClosesBehindTicker(t *testing.T, program string) error {
	c := proxyToCloseBackend(t, program, longCloseTimeout, serveTicks).Connect(t, "/")
	c.Hears(t, "tick")
	c.Fragment(0x80|harness.OpClose, []byte(normalClosePayload))
	return awaitNormalClose(t, c)
}

func backendClosesBeforeTicker(t *testing.T, program string) error {
	result := make(chan error, 1)
	m := proxyToCloseBackend(t, program, longCloseTimeout, func(c *harness.WSConn) {
		_, _, _ = c.RawFrame() // the first tick; if this read fails, so does the next
		c.Reply(0x80|harness.OpClose, []byte(normalClosePayload))
		result <- awaitNormalClose(t, c)
	})
	go writeTicks(m.Connect(t, "/"), harness.Frame(harness.OpText, []byte("tick")))
	return harness.Await(t, result)
}

// pipeToCommand is echo x | kzfast client. It reports an error if the command does not end, and otherwise its exit status.
func pipeToCommand(t *testing.T, program, uri string) (status int, err error) {
	err = inCloseBound(t, func(deadline time.Time) error {
		ctx, cancel := context.WithDeadline(t.Context(), deadline)
		defer cancel()
		cmd := exec.CommandContext(ctx, program, "client", uri)
		cmd.Stdin = strings.NewReader("x\n")
		if out, _ := cmd.Output(); len(out) == 0 {
			t.Errorf("kzfast client has received nothing: %v", cmd.ProcessState)
		}
		status = cmd.ProcessState.ExitCode()
		return ctx.Err()
	})
	return status, err
}

func commandSendsToTicker(t *testing.T, program string) error {
	_, err := pipeToCommand(t, program, "ws://"+proxyToCloseBackend(t, program, "", serveTicks).Addr()+"/")
	return err
}

func commandIsAnsweredWith(code wsproto.Code) func(*testing.T, string) error {
	return func(t *testing.T, program string) error {
		m := proxyToCloseBackend(t, program, "", func(c *harness.WSConn) { serveEchoes(c, code) })
		status, err := pipeToCommand(t, program, "ws://"+m.Addr()+"/")
		if err == nil && status != 0 {
			return fmt.Errorf("exit status %d", status)
		}
		return err
	}
}

func sigtermWithTicker(t *testing.T, program string) error {
	m := proxyToCloseBackend(t, program, longCloseTimeout, serveTicks)
	c := m.Connect(t, "/")
	c.Hears(t, "tick")
	go func() {
		defer c.Close()
		for {
			if _, err := c.Next(); err != nil { // which answers the Close frame
				return
			}
		}
	}()
	return stopsInCloseBound(t, m)
}

// The client freezes after 300 messages, with a ticker that is faster than a slow client.
func sigtermWithFrozenClient(t *testing.T, program string) error {
	m := proxyToCloseBackend(t, program, "", serveTicks)
	c := m.Connect(t, "/")
	for range 300 {
		c.Hears(t, "tick")
	}
	return stopsInCloseBound(t, m)
}

func sigtermAfterEchoes(t *testing.T, program string) error {
	m := newCloseRig(t, program).Run(0, harness.Svc("echo", "echo", "ws", "/", "", ""))
	for range 3 {
		c := m.Connect(t, "/")
		for range 400 {
			c.Says(t, "x")
		}
		for range 400 {
			c.Hears(t, "x")
		}
	}
	return stopsInCloseBound(t, m)
}

func backendDrainWithSilentSessions(t *testing.T, program string) error {
	r := newCloseRig(t, program)
	backend := "http://" + startCloseBackend(r, func(c *harness.WSConn) {
		c.Reply(0x80|harness.OpText, []byte("welcome"))
		serveEchoes(c, wsproto.CodeNormal)
	}) + "/"
	m := r.Run(0, harness.Svc("site", "http.proxy", "http", "/", harness.Elements("connect", backend), harness.Props("kz:client.grace", "30 s")))
	for range 3 {
		c := m.Connect(t, "/", "Kz-Session: regression0123456789ab")
		if greeting, err := c.Next(); !strings.HasPrefix(string(greeting), "\uf0ffS") {
			t.Fatalf("no resumable session: %q, %v", greeting, err)
		}
		c.Hears(t, "welcome")
	}
	return inCloseBound(t, func(deadline time.Time) error {
		ctx, cancel := context.WithDeadline(t.Context(), deadline)
		defer cancel()
		out, err := exec.CommandContext(ctx, program, "drain", "--backend", backend, "--deadline", "1s", "--wait", "--force",
			"--config", filepath.Join(r.Dir, m.Name+".xml")).CombinedOutput()
		if err != nil && ctx.Err() == nil {
			t.Fatalf("kzfast drain: %v\n%s", err, out)
		}
		return ctx.Err()
	})
}

func tickerOutlivesClient(t *testing.T, program string) error {
	ended := make(chan struct{})
	m := proxyToCloseBackend(t, program, "", func(c *harness.WSConn) {
		serveTicks(c)
		close(ended)
	})
	c := m.Connect(t, "/")
	c.Hears(t, "tick")
	c.Fragment(0x80|harness.OpClose, []byte(normalClosePayload))
	c.Close()
	return inCloseBound(t, func(deadline time.Time) error {
		select {
		case <-ended:
			return nil
		case <-time.After(time.Until(deadline)):
			return errors.New("the backend is still connected")
		}
	})
}

// A backend that replies to each of 300 messages gets them all, although that takes longer than a silent one may, and
// whichever release has written the snapshot of an upgrade in between.
func TestReleasesKeepASlowBackendInItsClose(t *testing.T) {
	t.Parallel()
	const messages, work = 300, 130 * time.Millisecond
	tree := harness.Kzfast(t)
	for name, programs := range map[string][2]string{
		"this tree": {tree, tree},
		"upgrade":   {harness.Latest.Program(t), tree},
		"rollback":  {tree, harness.Latest.Program(t)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := harness.NewRig(t, 1)
			r.Members[0].Install(programs[0])
			upgraded := make(chan struct{})
			backend := startCloseBackend(r, func(c *harness.WSConn) {
				for range messages {
					first, payload, err := c.RawFrame()
					if err != nil {
						return
					}
					c.Reply(first, payload)
					<-upgraded
					time.Sleep(work)
				}
				serveEchoes(c, wsproto.CodeNormal)
			})
			m := r.Run(0, harness.ProxyTo("/", "ws://"+backend+"/"))
			c := m.Connect(t, "/")
			for i := range messages {
				c.Says(t, harness.Itoa(i))
			}
			c.Hears(t, "0")
			m.Upgrade(programs[0], programs[1])
			close(upgraded)
			c.Fragment(0x80|harness.OpClose, []byte(normalClosePayload))
			for i := 1; i < messages; i++ {
				c.Hears(t, harness.Itoa(i))
			}
			if err := awaitNormalClose(t, c); err != nil {
				t.Error(err)
			}
		})
	}
}

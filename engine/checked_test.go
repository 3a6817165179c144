//go:build checked && (darwin || dragonfly || freebsd || linux || openbsd)

package engine

import (
	"crypto/tls"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/checked"
)

// lateEcho has the fault: it sends p in a later turn, without a copy.
func lateEcho(c testTransport, p []byte) { c.Loop().Post(func() { c.Write(p) }) }

func lateEchoOverTLS(config *tls.Config) func(*testing.T, *Engine) {
	return func(t *testing.T, e *Engine) {
		cert, pool := selfSigned(t)
		server, client := config.Clone(), config.Clone()
		server.Certificates, client.RootCAs, client.ServerName = []tls.Certificate{cert}, pool, "localhost"
		ln := listen(t, e, NewHandshaker(server, HandshakeOptions{}).Open(func(c *TLS) Handler {
			return &tlsFuncs{c: c, data: func(c *TLS, p []byte) { lateEcho(c, p) }}
		}))
		_, _ = tls.Client(dial(t, ln.Addr()), client).Write(pattern(100))
	}
}

// lendReleased releases a buffer while the queue of a conn refers to it.
func lendReleased(t *testing.T, e *Engine) {
	b := buffers.Clone(pattern(100))
	k, _ := carry(t, e.Loop(0), 0, func(c *Conn) Handler {
		c.Lend(b.B)
		return new(funcs).on(c)
	})
	onLoop(t, e.Loop(0), func() {
		buffers.Put(b)
		k.room = 100
		k.x.Writable()
	})
}

// It is not parallel, since the process has one handler of faults.
func TestCheckedBuildFindsReleasedMemoryInTheOutput(t *testing.T) {
	late := &funcs{data: func(c *Conn, p []byte) { lateEcho(c, p) }}
	for name, plant := range map[string]func(*testing.T, *Engine){
		"socket": func(t *testing.T, e *Engine) { _, _ = dial(t, listen(t, e, late.on).Addr()).Write(pattern(100)) },
		"carried conn": func(t *testing.T, e *Engine) {
			k, _ := carry(t, e.Loop(0), 0, late.on)
			onLoop(t, e.Loop(0), func() { k.x.Receive(pattern(100)) })
		},
		"our record layer": lateEchoOverTLS(new(tls.Config)),
		"crypto/tls":       lateEchoOverTLS(&tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA}}),
		"lent bytes":       lendReleased,
	} {
		t.Run(name, func(t *testing.T) {
			faults := make(chan string, 16)
			checked.OnFault(func(message string) { faults <- message })
			t.Cleanup(func() { checked.OnFault(nil) })
			plant(t, start(t, Options{Loops: 1}))
			if got := receive(t, "a fault", faults); !strings.Contains(got, "released memory in the output") {
				t.Errorf("got another fault:\n%s", got)
			}
		})
	}
}

//go:build linux

package availability

import (
	"context"
	"encoding/json"
	"net"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// startNode runs the clients of kzfast.js in one process, which reports their events over a connection.
func (p *population) startNode(ctx context.Context) {
	c := p.cluster
	var listener net.Listener
	c.must(c.Enter(outside, func() (err error) {
		listener, err = net.Listen("tcp4", "127.0.0.1:0")
		return err
	}))
	context.AfterFunc(ctx, func() { listener.Close() })
	var ids []int
	for _, u := range p.of(jsSocket) {
		ids = append(ids, u.id)
	}
	options, err := json.Marshal(map[string]any{
		"url": p.socketURL(), "ids": ids, "names": c.public, "roots": c.rootsFile,
		"pace": pace.Milliseconds(), "beat": beat.Milliseconds(), "ramp": rampTime.Milliseconds(), "port": listener.Addr().(*net.TCPAddr).Port,
	})
	c.must(err)
	c.run(outside, "node", "node", harness.Absolute(c.T, "node/numbered.js"), string(options))
	p.running.Go(func() { p.readNodeEvents(listener) })
}

func (p *population) readNodeEvents(listener net.Listener) {
	conn, err := listener.Accept()
	if err != nil {
		return
	}
	defer conn.Close()
	for events := json.NewDecoder(conn); ; {
		var e struct {
			Type, Text       string
			ID, Code, Millis int
			Moved            bool
		}
		if events.Decode(&e) != nil {
			return
		}
		switch u := p.users[e.ID]; e.Type {
		case "open":
			u.opened(time.Duration(e.Millis) * time.Millisecond)
		case "message":
			u.echoed(e.Text)
		case "close":
			u.closed(e.Code, e.Moved, e.Text)
		}
	}
}

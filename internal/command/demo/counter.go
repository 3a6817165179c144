package demo

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"sync"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/internal/util/tasks"
)

// A counter is the demo's backend. It echoes each message, prefixed with the number of messages from that client. The
// count survives a restart, as described in docs/zero-downtime.md. At /feed it streams numbers.
type counter struct {
	began    time.Time
	stopping context.Context
	clients  sync.WaitGroup
	keys     io.Writer // receives the keys that clients press
}

// ServeCounter serves WebSockets at address until ctx ends, then hands its clients over to the next counter. When a
// client presses a demo key by sending "/key b", that line is written to keys.
func ServeCounter(ctx context.Context, address string, keys io.Writer) error {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return err
	}
	c := &counter{began: time.Now(), stopping: ctx, keys: keys}
	server := &http.Server{Handler: c, ReadHeaderTimeout: handoverTimeout}
	context.AfterFunc(ctx, func() { _ = l.Close() }) // ends Serve
	err = server.Serve(l)
	if ctx.Err() == nil {
		return err
	}
	err = server.Shutdown(context.Background())
	c.clients.Wait()
	return err
}

// handoverTimeout bounds the last echo and the closing handshake.
const handoverTimeout = time.Second

var keyPressed = regexp.MustCompile(`^/key ([12rdub])$`)

func (c *counter) ServeHTTP(rw http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Origin") != "" { // the gateway checks origins and forwards none
		http.Error(rw, "Pages connect to the members of the demo.", http.StatusForbidden)
		return
	}
	c.clients.Add(1)
	defer c.clients.Done()
	conn, _, _, err := ws.UpgradeHTTP(r, rw)
	if err != nil {
		return // UpgradeHTTP has responded
	}
	defer conn.Close()
	if r.URL.Path == "/feed" {
		c.feed(conn)
		return
	}

	var mu sync.Mutex
	total, _ := strconv.Atoi(r.Header.Get("Kz-Resume")) // the previous counter's total, or 0
	taken, handedOver := 0, false
	defer context.AfterFunc(c.stopping, func() {
		_ = conn.SetDeadline(time.Now().Add(handoverTimeout))
		mu.Lock() // wait for the echo in progress
		defer mu.Unlock()
		handedOver = true
		reason := fmt.Sprintf("#%d %d", taken, total)
		_, _ = conn.Write(ws.MustCompileFrame(ws.NewCloseFrame(ws.NewCloseFrameBody(1012, reason))))
	})()

	for {
		text, err := wsutil.ReadClientText(conn)
		if err != nil { // including the client's Close frame
			return
		}
		mu.Lock()
		if !handedOver { // otherwise the next counter gets the message
			taken++
			total++
			_, _ = conn.Write(ws.MustCompileFrame(ws.NewTextFrame(fmt.Appendf(nil, "%d %s", total, text))))
			if keyPressed.Match(text) {
				fmt.Fprintf(c.keys, "%s\n", text)
			}
		}
		mu.Unlock()
	}
}

// feed sends a number ten times a second, the same one to every client.
func (c *counter) feed(conn io.Writer) {
	const interval = time.Second / 10
	for n := int64(time.Since(c.began)/interval) + 1; ; n++ {
		if !tasks.Pause(c.stopping, time.Until(c.began.Add(time.Duration(n)*interval))) {
			return
		}
		if wsutil.WriteServerText(conn, strconv.AppendInt(nil, n, 10)) != nil {
			return
		}
	}
}

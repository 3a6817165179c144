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
)

// A counter is the back end of the demo: it says each message again, behind how many it has had from that client. The
// count goes on after a restart, in the way that docs/zero-downtime.md shows. At /feed it says numbers.
type counter struct {
	began   time.Time
	leaving context.Context
	clients sync.WaitGroup
	keys    io.Writer // for those that clients press
}

// ServeCounter answers WebSockets at an address until ctx ends, and leaves its clients to the next counter there. Keys
// of the demo that a client presses, by saying "/key b", are written to keys, one a line.
func ServeCounter(ctx context.Context, address string, keys io.Writer) error {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return err
	}
	c := &counter{began: time.Now(), leaving: ctx, keys: keys}
	server := &http.Server{Handler: c, ReadHeaderTimeout: goodbye}
	context.AfterFunc(ctx, func() { _ = l.Close() }) // ends Serve
	if err = server.Serve(l); ctx.Err() == nil {
		return err
	}
	err = server.Shutdown(context.Background())
	c.clients.Wait()
	return err
}

// goodbye is how long a client may take for its last answer and the Close frame.
const goodbye = time.Second

var keyPressed = regexp.MustCompile(`^/key ([12rdub])$`)

func (c *counter) ServeHTTP(rw http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Origin") != "" { // the gateway lets in no pages of others, and sends none
		http.Error(rw, "Pages connect to the members of the demo.", http.StatusForbidden)
		return
	}
	c.clients.Add(1)
	defer c.clients.Done()
	conn, _, _, err := ws.UpgradeHTTP(r, rw)
	if err != nil {
		return // it has been told
	}
	defer conn.Close()
	if r.URL.Path == "/feed" {
		c.feed(conn)
		return
	}

	var turn sync.Mutex
	total, _ := strconv.Atoi(r.Header.Get("Kz-Resume")) // what the last counter has left, or 0
	taken, left := 0, false
	defer context.AfterFunc(c.leaving, func() {
		_ = conn.SetDeadline(time.Now().Add(goodbye))
		turn.Lock() // the latest message has its answer
		defer turn.Unlock()
		left = true
		reason := fmt.Sprintf("#%d %d", taken, total)
		_, _ = conn.Write(ws.MustCompileFrame(ws.NewCloseFrame(ws.NewCloseFrameBody(1012, reason))))
	})()

	for {
		text, err := wsutil.ReadClientText(conn)
		if err != nil { // also when the client has answered the Close frame
			return
		}
		turn.Lock()
		if !left { // else the next counter gets it
			taken++
			total++
			_, _ = conn.Write(ws.MustCompileFrame(ws.NewTextFrame(fmt.Appendf(nil, "%d %s", total, text))))
			if keyPressed.Match(text) {
				fmt.Fprintf(c.keys, "%s\n", text)
			}
		}
		turn.Unlock()
	}
}

// feed says a number ten times a second, at any moment the same one to everybody.
func (c *counter) feed(conn io.Writer) {
	const pause = time.Second / 10
	for n := int64(time.Since(c.began)/pause) + 1; ; n++ {
		select {
		case <-c.leaving.Done():
			return
		case <-time.After(time.Until(c.began.Add(time.Duration(n) * pause))):
		}
		if wsutil.WriteServerText(conn, strconv.AppendInt(nil, n, 10)) != nil {
			return
		}
	}
}

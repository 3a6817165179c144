//go:build linux

package backend

import (
	"errors"
	"fmt"
	"math"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A Feed is a back end that says numbered lines by the clock, so that each connection hears the same without a word
// between them.
type Feed struct {
	Began time.Time
	Pause time.Duration
}

// due is the number of the latest line at a moment.
func (f *Feed) due(at time.Time) int { return int(at.Sub(f.Began) / f.Pause) }

// Serve says the lines to those that connect to an address, each line late by a time.
func (f *Feed) Serve(t *testing.T, addr string, late time.Duration) {
	t.Helper()
	s := &harness.Server{T: t, Addr: addr, Handle: func(c net.Conn) {
		defer c.Close()
		var out []byte
		for next := f.due(time.Now().Add(-late)) + 1; ; {
			time.Sleep(time.Until(f.Began.Add(time.Duration(next)*f.Pause + late)))
			out = out[:0]
			for last := f.due(time.Now().Add(-late)); next <= last; next++ {
				out = fmt.Appendf(out, "%d\n", next)
			}
			if _, err := c.Write(out); err != nil {
				return
			}
		}
	}}
	s.Start()
	t.Cleanup(s.Stop)
}

// A FeedRig is three members that hear one feed, the last one of them later, and clients at the balancer's address.
type FeedRig struct {
	*harness.Rig
	*Feed
	clients []*FeedClient
	Rest    time.Duration // of a client between two reads: thousands have one machine
}

// NewFeedRig starts the members, the last of which hears everything late.
func NewFeedRig(t *testing.T, pause, late time.Duration) *FeedRig {
	t.Helper()
	r := &FeedRig{Rig: harness.NewRig(t, 3), Feed: &Feed{Began: time.Now(), Pause: pause}}
	port := harness.Itoa(harness.FreePort())
	for i, m := range r.Members {
		r.Serve(t, m.IP+"0:"+port, map[bool]time.Duration{true: late}[i == 2])
	}
	front := harness.Options("ws.bind", r.front(), "http.bind", r.front(), "kz:tcp.reuse.port", "enabled")
	r.RunCluster("<service><name>balancer</name><accept>ws://{balancer}/feed</accept><accept>sse://{balancer}/news</accept><type>balancer</type>" + front + "</service>" +
		harness.Svc("feed", "broadcast", "ws", "/feed", "<accept>sse://{ip}:{port}/news</accept><connect>tcp://{ip}0:"+port+"</connect>"+
			"<balance>ws://{balancer}/feed</balance><balance>sse://{balancer}/news</balance>",
			harness.Props("reconnect.delay", "200", "kz:message.end", `\n`, "kz:resume", "16M")) +
		strings.Replace(r.Pages("balancer.example.com"), harness.Options("http.bind", "{ip}:{port}"), harness.Options("http.bind", r.front(), "kz:tcp.reuse.port", "enabled"), 1))
	for _, m := range r.Members {
		r.knowsPlaces(m)
	}
	return r
}

// front is the address of all balancers.
func (r *FeedRig) front() string { return r.Network + ".100:" + harness.Itoa(r.Port) }

// knowsPlaces waits until a member names the places of the feed.
func (r *FeedRig) knowsPlaces(m *harness.Member) {
	r.T.Helper()
	c := &FeedClient{R: r, Events: true}
	defer c.Leave()
	err := c.Come(m.Addr(), m.Addr())
	for end := harness.Deadline(); err == nil && (c.Place == "" || c.Place == "-"); {
		if err = c.Hear(); time.Now().After(end) {
			err = errors.New("it names no places")
		}
	}
	if err != nil {
		r.T.Fatalf("%s: %v", m.Name, err)
	}
}

// Kills ends a member as kill -9 does, and starts it again at once.
func (r *FeedRig) Kills(m *harness.Member) {
	r.T.Helper()
	m.Kill()
	r.StartsAgain(m)
}

// StartsAgain waits until the member knows the feed as before.
func (r *FeedRig) StartsAgain(m *harness.Member) {
	r.T.Helper()
	r.LaunchAgain(m)
	m.WaitFor(harness.Started, m.Began, harness.Patience)
	r.knowsPlaces(m)
}

// Follow has clients hear the feed while something happens to the members, and adds up what they have counted.
func (r *FeedRig) Follow(clients int, happens func()) (all FeedTally) {
	r.T.Helper()
	var until atomic.Int64
	until.Store(math.MaxInt64)
	ended := make(chan error, clients)
	for i := range clients {
		c := &FeedClient{R: r, Number: i, Events: i%2 == 0}
		r.clients = append(r.clients, c)
		go func() { ended <- c.follow(&until) }()
	}
	r.AllHear()
	happens()
	until.Store(int64(r.due(time.Now())))
	for range clients {
		if err := <-ended; err != nil {
			r.T.Errorf("a client does not come back: %v", err)
		}
	}
	for _, c := range r.clients {
		all.add(c.Tally)
	}
	return all
}

// AllHear waits until each client has heard a line that is new now.
func (r *FeedRig) AllHear() {
	r.T.Helper()
	now := r.due(time.Now())
	for _, c := range r.clients {
		harness.Eventually(r.T, harness.Patience, func() bool { return c.Latest.Load() >= int64(now) }, "client %d hears nothing new", c.Number)
	}
}

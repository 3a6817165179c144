//go:build linux

package timers

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/wsproto"
)

const (
	pairURI     = "ws://app.test/ws"
	clientGrace = "<kz:client.grace>30</kz:client.grace>"
)

// A plainPair is two members without a balancer. The first one is to be drained.
type plainPair struct {
	*rig
	leaver, other *member
	release       chan struct{} // ends the responses of the site
}

func (r *rig) startPlainPair(mode string) *plainPair {
	p := &plainPair{rig: r, release: make(chan struct{})}
	r.serve("chat", echoMessages)
	r.serve("site", func(w http.ResponseWriter, req *http.Request) {
		io.WriteString(w, "site")
		http.NewResponseController(w).Flush()
		select {
		case <-p.release:
			io.WriteString(w, " ends")
		case <-req.Context().Done():
		}
	})
	r.SetName("app.test", r.Host(memberHost(0)))
	bind := elements("tcp.bind", "{ip}:80")
	members := r.startCluster(2, settings("kz:drain.mode", mode)+
		service("site", "http://app.test/", "http.proxy", "connect", "http://site.test/", "accept-options", bind)+
		service("ws", pairURI, "proxy", "connect", "ws://chat.test/", "properties", clientGrace, "accept-options", bind))
	p.leaver, p.other = members[0], members[1]
	return p
}

func (p *plainPair) isListening() bool {
	c, err := net.Dial("tcp", p.leaver.ip+":80")
	if err == nil {
		c.Close()
	}
	return err == nil
}

func (p *plainPair) openStream() io.Reader {
	res, err := (&http.Client{Transport: new(http.Transport)}).Get("http://app.test/slow")
	p.must(err)
	return res.Body
}

func TestDrainLetsCallsFinish(t *testing.T) {
	simulate(t, func(r *rig) {
		const deadline = 30 * time.Second
		p := r.startPlainPair("finish")
		early, call := p.openStream(), r.connect(pairURI, false)
		stateless, resumable := r.startMover(pairURI, false, inTurn(p.leaver.ip, p.other.ip)), r.startMover(pairURI, true, inTurn(p.leaver.ip, p.other.ip))
		end := time.Now().Add(deadline)
		p.leaver.mustRun("drain --force --deadline " + deadline.String()) // which leaves the ports open for a late request
		time.Sleep(2 * time.Second)
		r.must(p.leaver.Reload(strings.Replace(p.leaver.config, "finish", "gradual", 1))) // which is for the next drain

		r.eventually("a client without a session moves", func() bool { return stateless.moves == 1 })
		late := p.openStream()
		r.eventually("the resumable session moves", func() bool { return resumable.moves == 1 })
		if left := time.Until(end); left > deadline/2 {
			r.errorf("the resumable session has ended %v before the deadline", left)
		}
		var closed *client.CloseError
		if _, err := call.Read(context.Background()); !errors.As(err, &closed) || closed.Code != wsproto.CodeGoingAway || time.Until(end) > time.Second/2 {
			r.errorf("an endless WebSocket got %v, %v before the deadline", err, time.Until(end))
		}
		if _, err := io.ReadAll(early); err == nil || time.Now().Before(end) {
			r.errorf("an endless stream ended with %v, %v before the deadline", err, time.Until(end))
		}
		close(p.release)
		if got, err := io.ReadAll(late); string(got) != "site ends" || err != nil {
			r.errorf("a request that came during the drain got %q, %v", got, err)
		}
		if n := stateless.losses + resumable.losses; n > 0 {
			r.errorf("clients that can move were disconnected %d times", n)
		}
	})
}

// The gateway closes one WebSocket in each interval here, and listens until the last has gone.
func TestGradualShutdownListensAsLongAsItAlwaysHas(t *testing.T) {
	simulate(t, func(r *rig) {
		p := r.startPlainPair("gradual")
		// The default linger would be most of the time that the test asks for.
		r.must(p.leaver.Reload(strings.Replace(p.leaver.config, "<kz:gateway>", "<kz:gateway>"+elements("kz:drain.linger", "1ms"), 1)))
		firstThatListens := func() string {
			if p.isListening() {
				return p.leaver.ip + ":80"
			}
			return p.other.ip + ":80"
		}
		clients := make([]*mover, 15)
		for i := range clients {
			clients[i] = r.startMover(pairURI, false, firstThatListens)
		}
		began := time.Now()
		go p.leaver.Terminate()
		for p.isListening() {
			time.Sleep(5 * time.Millisecond)
		}
		if took, want := time.Since(began), time.Duration(len(clients))*members.DrainInterval; took < want || took > patience/2 {
			r.errorf("the port closed after %v, want at least %v", took, want)
		}
		for _, c := range clients {
			r.eventually("a client moves", func() bool { return c.moves == 1 })
		}
	})
}

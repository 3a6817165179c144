package client

import (
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/wsproto"
)

// A feed is what several members say in the same words. The place behind message n has the name n.
type feed struct {
	*world
	mu     sync.Mutex
	said   []Message
	open   map[*peer]*follower
	states []string // what clients have said of their places
	oldest int      // message that is kept
}

// A follower is a client of a feed. What it is told waits until it reads.
type follower struct {
	word string
	told chan Message
}

func (c *follower) mark(kind, text string) { c.told <- Text("\uf0ff" + kind + c.word + text) }

func newFeed(t *testing.T, members ...string) *feed {
	f := &feed{world: newWorld(t), open: map[*peer]*follower{}}
	for _, name := range members {
		f.host(name, f.serve)
	}
	return f
}

// serve plays a member.
func (f *feed) serve(p *peer) {
	p.accept()
	f.talk(p)
}

func (f *feed) talk(p *peer) {
	f.enter(p)
	p.echo()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.leave(p)
}

func (f *feed) leave(p *peer) {
	if c := f.open[p]; c != nil {
		close(c.told)
		delete(f.open, p)
	}
}

func (f *feed) enter(p *peer) {
	f.mu.Lock()
	defer f.mu.Unlock()
	state, asks := p.req.Header("Kz-Position")
	if !asks {
		f.t.Error("the client does not ask for its place")
	}
	f.states = append(f.states, string(state))
	c := &follower{word: fmt.Sprintf("%016d", len(f.states)), told: make(chan Message, 4000)}
	f.open[p] = c
	f.wg.Go(func() {
		for m := range c.told {
			p.message(m)
		}
	})
	at, ok := f.find(string(state))
	if !ok {
		c.mark("P", "-")
		c.mark("G", "1500")
		at = len(f.said)
	}
	c.mark("P", strconv.Itoa(at))
	for ; at < len(f.said); at++ {
		c.told <- f.said[at]
		c.mark("P", strconv.Itoa(at+1))
	}
}

// find is the number of messages that a client has had.
func (f *feed) find(state string) (n int, ok bool) {
	if state == "" {
		return len(f.said), true
	}
	part := strings.Split(state, ".")
	n, err := strconv.Atoi(part[0])
	if err != nil || n < f.oldest {
		return 0, false
	}
	if len(part) == 1 {
		return n, true
	}
	count, _ := strconv.Atoi(part[1])
	h := fnv.New32a()
	for _, m := range f.said[n : n+count] {
		fmt.Fprintf(h, "\x00\x00\x00%c%s", len(m.Data), m.Data)
	}
	return n + count, part[2] == fmt.Sprintf("%08x", h.Sum32())
}

// say says something to all, with a mark behind it or not.
func (f *feed) say(m Message, mark bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.said = append(f.said, m)
	for _, c := range f.open {
		c.told <- m
		if mark {
			c.mark("P", strconv.Itoa(len(f.said)))
		}
	}
}

// kill ends all connections.
func (f *feed) kill() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for p := range f.open {
		p.Close()
		f.leave(p)
	}
}

// ask has all clients move.
func (f *feed) ask() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for p, c := range f.open {
		word, _ := p.req.Header("Kz-Move")
		c.told <- Text("\uf0ffM" + string(word))
	}
}

func (p *peer) message(m Message) {
	op := wsproto.OpBinary
	if m.Text {
		op = wsproto.OpText
	}
	p.frame(op, string(m.Data))
}

// heard are the messages in a record, and its gaps.
func (r *run) heard() (got []string) {
	for _, s := range r.states {
		if m, ok := strings.CutPrefix(s.Member, "message "); ok {
			got = append(got, m)
		} else if s.Gap != 0 {
			got = append(got, "gap "+s.Gap.String())
		}
	}
	return got
}

// A member of a release that names no places takes a client from one that does. Both are heard for a moment, as those of
// any service, and the application sees no mark.
func TestMoveToAMemberWithoutPlaces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFeed(t, "one")
		to := "http://one/"
		f.host("b", func(p *peer) { found(302, to)(p) })
		f.host("two", func(p *peer) {
			p.accept()
			p.frame(wsproto.OpText, "new")
			p.echo()
		})
		r := launch(t, f.world, f.options(), "ws://b/", nil)
		synctest.Wait()
		f.say(Text("old"), true)
		to = "http://two/"
		f.ask()
		f.say(Text("also old"), true)
		time.Sleep(500 * time.Millisecond)
		f.say(Text("late"), true)
		time.Sleep(5 * time.Second)
		synctest.Wait()
		// The second and the third arrive at the same moment on different connections.
		if got := r.heard(); !slices.Equal(got, []string{"old", "also old", "new", "late"}) && !slices.Equal(got, []string{"old", "new", "also old", "late"}) {
			t.Errorf("got %q", got)
		}
		r.end()
	})
}

func (r *run) end() {
	r.Close(wsproto.CodeNormal, "")
	<-r.err
}

// A client whose member is killed gets what was said meanwhile, and nothing twice, whether the last mark came before the
// end or not.
func TestClientReturnsToItsPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFeed(t, "b")
		f.say(Text("before"), true)
		r := launch(t, f.world, f.options(), "ws://b/", nil)
		synctest.Wait()
		for _, mark := range []bool{true, false} {
			f.say(Text("one"), true)
			f.say(Text("zwölf €"), mark)
			f.say(Message{Data: []byte{0, 255}}, mark)
			synctest.Wait()
			f.kill()
			f.say(Text("missed"), true)
			time.Sleep(time.Second)
			synctest.Wait()
		}
		once := []string{"one", "zwölf €", "\x00\xff", "missed"}
		if got := r.heard(); !slices.Equal(got, append(once, once...)) {
			t.Errorf("got %q", got)
		}
		if len(f.states) != 3 || f.states[0] != "" || f.states[1] != "4" || !strings.HasPrefix(f.states[2], "6.2.") {
			t.Errorf("the client has said the places %q", f.states)
		}
		r.end()
	})
}

func TestClientIsToldOfAGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFeed(t, "b")
		r := launch(t, f.world, f.options(), "ws://b/", nil)
		synctest.Wait()
		f.say(Text("one"), true)
		synctest.Wait()
		f.oldest = 2
		f.kill()
		f.say(Text("lost"), true)
		time.Sleep(time.Second)
		f.say(Text("two"), true)
		synctest.Wait()
		f.mu.Lock()
		for _, c := range f.open {
			c.mark("G", "0")
		}
		f.mu.Unlock()
		synctest.Wait()
		if got := r.heard(); !slices.Equal(got, []string{"one", "gap 1.5s", "two", "gap -1ns"}) {
			t.Errorf("got %q", got)
		}
		for _, s := range r.states {
			if s.Gap != 0 && (s.Phase != Open || s.Conn == nil || s.Member != "ws://b/") {
				t.Errorf("the gap is told by %+v", s)
			}
		}
		r.end()
	})
}

// What looks like a mark is the application's, unless the first message of the connection was one.
func TestServiceWithoutPlacesSaysWhatItLikes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		like := "\uf0ffP0123456789abcdefname"
		w.host("b", func(p *peer) {
			p.accept()
			p.frame(wsproto.OpBinary, like)
			p.frame(wsproto.OpText, like)
			p.frame(wsproto.OpText, "\uf0ffG0123456789abcdef10")
			p.echo()
		})
		r := launch(t, w, w.options(), "ws://b/", nil)
		synctest.Wait()
		if got := r.heard(); !slices.Equal(got, []string{like, like, "\uf0ffG0123456789abcdef10"}) {
			t.Errorf("got %q", got)
		}
		r.end()
	})
}

// The feed goes on while a client moves. It gets all of it once and in order, however long the next member takes, and also
// when that one does not take the client or falls silent.
func TestMoveInAFeed(t *testing.T) {
	for name, next := range map[string]func(*feed, *peer){
		"at once":            (*feed).serve,
		"slow answer":        func(f *feed, p *peer) { time.Sleep(300 * time.Millisecond); f.serve(p) },
		"slow first message": func(f *feed, p *peer) { p.accept(); time.Sleep(2 * time.Second); f.talk(p) },
		"no room": func(f *feed, p *peer) {
			time.Sleep(100 * time.Millisecond)
			p.status("503 Service Unavailable")
			f.host("two", f.serve)
		},
		"lost at once": func(_ *feed, p *peer) { p.accept() },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFeed(t, "one")
				to := "http://one/"
				f.host("b", func(p *peer) { found(302, to)(p) })
				f.host("two", func(p *peer) { next(f, p) })
				r := launch(t, f.world, f.options(), "ws://b/", nil)
				synctest.Wait()
				var want []string
				for i := range 600 {
					if i == 100 {
						to = "http://two/"
						f.ask()
					}
					want = append(want, strconv.Itoa(i))
					f.say(Text(want[i]), i%3 == 0)
					time.Sleep(10 * time.Millisecond)
				}
				synctest.Wait()
				if got := r.heard(); !slices.Equal(got, want) {
					t.Errorf(integrity.Marker+"got %d messages of %d: %q", len(got), len(want), got)
				}
				if moved := strings.Contains(r.story(), "closed 1012, open ws://two/"); moved != (name != "lost at once") {
					t.Errorf("moved: %v, after the places %q", moved, f.states)
				}
				if n := len(f.open); n != 1 {
					t.Errorf("%d connections are open", n)
				}
				r.end()
			})
		})
	}
}

package client

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/wsproto"
)

// ask sends the message that asks the client of p to move.
func (p *peer) ask() {
	word, _ := p.req.Header("Kz-Move")
	p.frame(wsproto.OpText, "\uf0ffM"+string(word))
}

// A pair is two members behind the balancer b, which leads to the second once the first has
// asked its client to move.
type pair struct {
	*world
	asked bool
	ends  []string
	ended atomic.Int32 // len(ends), while the members run on
}

// newPair has serve play the first member; the second is an echo server.
func newPair(t *testing.T, serve func(*pair, *peer)) *pair {
	w := &pair{world: newWorld(t)}
	w.host("b", func(p *peer) {
		to := "http://one/"
		if w.asked {
			to = "http://two/"
		}
		found(302, to)(p)
	})
	w.host("one", func(p *peer) {
		p.accept()
		serve(w, p)
		for {
			op, payload, ok := p.next()
			if !ok {
				return
			}
			if op == wsproto.OpClose {
				code, reason, _ := wsproto.ParseClose(payload)
				w.ends = append(w.ends, fmt.Sprintf("%d %s", code, reason))
				w.ended.Add(1)
				p.close(code, "")
				return
			}
		}
	})
	w.host("two", echoServer)
	return w
}

func (w *pair) move(p *peer) { w.asked = true; p.ask() }

// What was asked before the move is answered after it, once, and the old connection ends then.
func TestMoveLosesNoAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newPair(t, func(w *pair, p *peer) {
			_, payload, _ := p.next()
			w.move(p)
			time.Sleep(3 * time.Second)
			p.frame(wsproto.OpText, string(payload))
		})
		o := w.options()
		o.Ping = -1
		r := launch(t, w.world, o, "ws://b/", func(r *run, s State) {
			switch {
			case s.Phase == Open && !s.Moved:
				_ = r.Send(t.Context(), Text("slow"))
			case s.Phase == Closed && s.Moved: // there is a connection already
				if err := r.Send(t.Context(), Text("quick")); err != nil {
					t.Error(err)
				}
			}
		})
		time.Sleep(11 * time.Second)
		synctest.Wait()
		want := "connecting, open ws://one/, closed 1012, open ws://two/, message quick, message slow"
		if got := r.story(); got != want {
			t.Errorf(integrity.Marker+"got  %s\nwant %s", got, want)
		}
		if !slices.Equal(w.ends, []string{"1000 moved"}) {
			t.Errorf("the first member was told %q", w.ends)
		}
		if got := w.visited(); got != "b/ one/ b/ two/" {
			t.Errorf("visited %s", got)
		}
		r.Close(wsproto.CodeNormal, "")
		<-r.err
	})
}

// A client that gets in nowhere else stays where it is.
func TestMoveWaitsForTheNextConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newPair(t, func(w *pair, p *peer) { w.move(p); p.echo() })
		refusals := 4
		w.host("b2", func(p *peer) {
			if w.asked && refusals > 0 {
				refusals--
				p.status("503 Service Unavailable")
				return
			}
			w.hosts["10.0.0.1:80"](p)
		})
		r := launch(t, w.world, w.options(), "ws://b2/", nil)
		var errs []error
		for range 200 {
			time.Sleep(50 * time.Millisecond)
			if err := r.Send(t.Context(), Text("x")); err != nil {
				errs = append(errs, err)
			}
		}
		synctest.Wait()
		story := r.story()
		if len(errs) > 0 || strings.Count(story, "message x") != 200 || refusals > 0 {
			t.Errorf("%s%v, %d refusals are left: %s", integrity.MarkIf(strings.Count(story, "message x") != 200), errors.Join(errs...), refusals, story)
		}
		if opened := strings.Count(story, "open"); opened != 2 || strings.Contains(story, "waiting") {
			t.Errorf("%d connections in %s", opened, story)
		}
		r.Close(wsproto.CodeNormal, "")
		<-r.err
	})
}

// The end of the old connection is no loss when the next one stands, and an ordinary one
// when it does not.
func TestMemberEndsDuringMove(t *testing.T) {
	for name, c := range map[string]struct {
		after time.Duration
		want  string
	}{
		"next stands":   {500 * time.Millisecond, "connecting, open ws://one/, closed 1012, open ws://two/"},
		"next does not": {0, "connecting, open ws://one/, closed 1006, waiting 500ms after 1006, connecting, open ws://two/"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newPair(t, func(w *pair, p *peer) {
					p.next()
					w.move(p)
					time.Sleep(c.after)
					p.Close()
				})
				slow := w.hosts["10.0.0.1:80"]
				w.hosts["10.0.0.1:80"] = func(p *peer) {
					time.Sleep(100 * time.Millisecond)
					slow(p)
				}
				r := launch(t, w.world, w.options(), "ws://b/", func(r *run, s State) {
					if s.Phase == Open && s.Member == "ws://one/" {
						_ = r.Send(t.Context(), Text("never answered"))
					}
				})
				time.Sleep(3 * time.Second)
				synctest.Wait()
				if got := r.story(); got != c.want {
					t.Errorf("got  %s\nwant %s", got, c.want)
				}
				r.Close(wsproto.CodeNormal, "")
				<-r.err
			})
		})
	}
}

// A member may ask for the next move at once, as one that drains too does. No connection stays.
func TestMovesFollowEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		var came, open atomic.Int32
		w.host("b", func(p *peer) {
			p.accept()
			open.Add(1)
			defer open.Add(-1)
			if came.Add(1) < 4 {
				p.ask()
			}
			p.echo()
		})
		r := launch(t, w, w.options(), "ws://b/", nil)
		time.Sleep(3 * time.Second)
		synctest.Wait()
		if came.Load() != 4 || open.Load() != 1 {
			t.Errorf("%d connections were made, and %d are open", came.Load(), open.Load())
		}
		r.Close(wsproto.CodeNormal, "")
		<-r.err
	})
}

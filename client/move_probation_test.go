package client

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// closeWith plays a backend that accepts a client and then closes it.
func (p *peer) closeWith(code wsproto.Code) {
	p.close(code, "")
	p.next()
}

// storyAfter returns what a client of the host b has seen after d, and closes it.
func storyAfter(t *testing.T, w *world, d time.Duration) string {
	t.Helper()
	o := w.options()
	o.Ping = -1
	r := launch(t, w, o, "ws://b/", nil)
	time.Sleep(d)
	synctest.Wait()
	story := r.story()
	_ = r.Close(wsproto.CodeNormal, "")
	<-r.err
	return story
}

func TestClientStaysUntilTheNewConnectionLasts(t *testing.T) {
	const stays, moves = "connecting, open ws://b/", "connecting, open ws://b/, closed 1012, open ws://b/"
	for name, c := range map[string]struct {
		fail        func(*peer)
		failures    int32
		connections int32 // in a minute
		want        string
	}{
		"at once":       {func(p *peer) { p.closeWith(wsproto.CodeInternalError) }, 3, 5, moves},
		"after a while": {func(p *peer) { time.Sleep(probation - moveCheck); p.closeWith(wsproto.CodeTryAgainLater) }, 3, 5, moves},
		"with a message": {func(p *peer) {
			p.frame(wsproto.OpText, "no database")
			time.Sleep(moveCheck)
			p.closeWith(wsproto.CodeInternalError)
		}, 3, 5, moves},
		"without a close frame": {func(*peer) {}, 3, 5, moves},
		"always, with backoff":  {func(p *peer) { p.closeWith(wsproto.CodeInternalError) }, 1000, 10, stays},
		"for good":              {func(p *peer) { p.closeWith(4409) }, 3, 2, stays},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				var came atomic.Int32
				w.host("b", func(p *peer) {
					p.accept()
					switch n := came.Add(1); {
					case n == 1:
						p.ask()
					case n <= 1+c.failures:
						c.fail(p)
						return
					}
					p.echo()
				})
				if got := storyAfter(t, w, time.Minute); got != c.want || came.Load() != c.connections {
					t.Errorf("%d connections, want %d\ngot  %s\nwant %s", came.Load(), c.connections, got, c.want)
				}
			})
		})
	}
}

func TestMessageShortensProbation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newPair(t, func(w *pair, p *peer) { w.move(p) })
		w.hosts["10.0.0.3:80"] = func(p *peer) {
			p.accept()
			p.frame(wsproto.OpText, "news")
			p.echo()
		}
		if got := storyAfter(t, w.world, briefProbation+moveCheck); !strings.HasSuffix(got, "open ws://two/, message news") {
			t.Errorf("got %s", got)
		}
	})
}

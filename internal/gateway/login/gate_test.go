package login

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// An unevenServer runs any number of logins in parallel, each for 0.2 to 4.8 s.
type unevenServer struct {
	mu     sync.Mutex
	random *rand.Rand
}

func (s *unevenServer) Login(context.Context, *auth.Credentials) ([]string, error) {
	s.mu.Lock()
	login := time.Duration(200+s.random.IntN(4600)) * time.Millisecond
	s.mu.Unlock()
	time.Sleep(login)
	return []string{"user"}, nil
}

// More clients arrive than 64 logins at a time can serve, so logins time out in the queue although the server is healthy.
func TestUnevenLoginsKeepAllTheirPlaces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &realm{
			loginCounts: new(loginCounts), ctx: t.Context(),
			Realm: auth.Realm{Modules: []auth.Module{{Login: &unevenServer{random: rand.New(rand.NewPCG(1, 2))}}}},
			queue: make(chan struct{}, maxLogins), asking: newLoginLimiter(maxAsking), down: outage.New(slog.New(slog.DiscardHandler), "server"),
		}
		defer r.end()
		var clients sync.WaitGroup
		defer clients.Wait()
		for range 3000 {
			clients.Go(func() { r.check(auth.Client{}, []byte("Basic am9lOng="), nil) })
			time.Sleep(25 * time.Millisecond)
			if r.asking.unanswered.MayThrottle() {
				t.Fatal("the adaptive limit has begun")
			}
		}
	})
}

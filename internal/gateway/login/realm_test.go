package login

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

type deadServer struct{}

func (deadServer) Login(context.Context, *auth.Credentials) ([]string, error) {
	return nil, errors.New("no answer")
}

// Credentials that no server is asked about say nothing of the server.
func TestBadCredentialsDoNotEndAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		r := &realm{
			loginCounts: new(loginCounts),
			Realm:       auth.Realm{Modules: []auth.Module{{Login: deadServer{}}}}, ctx: t.Context(),
			queue: make(chan struct{}, 1), asking: newLoginLimiter(1), down: outage.New(slog.New(slog.NewTextHandler(&log, nil)), "dead"),
		}
		defer r.end()
		r.check(auth.Client{}, []byte("Basic am9lOng="), nil)
		time.Sleep(2 * time.Second)
		r.check(auth.Client{}, []byte("Basic ?"), nil)
		synctest.Wait()
		if got := log.String(); !strings.Contains(got, "back end failed") || strings.Contains(got, "works again") {
			t.Errorf("logged %q", got)
		}
	})
}

// Nor does a user whom another module knows.
func TestUserOfFileSaysNothingOfServer(t *testing.T) {
	r := &realm{
		loginCounts: new(loginCounts),
		Realm: auth.Realm{Modules: []auth.Module{
			{Success: auth.Sufficient, Login: auth.NewUsers([]auth.User{{Name: "joe", Password: "secret"}})}, {Login: deadServer{}},
		}},
		ctx: t.Context(), atOnce: auth.AtOnce(t.Context()),
		queue: make(chan struct{}, 1), asking: newLoginLimiter(1), down: outage.New(slog.New(slog.DiscardHandler), "dead"),
	}
	defer r.end()
	stranger := r.check(auth.Client{}, []byte("Basic "+base64.StdEncoding.EncodeToString([]byte("stranger:secret"))), nil)
	joe, _ := r.checkAtOnce(auth.Client{}, []byte("Basic "+base64.StdEncoding.EncodeToString([]byte("joe:secret"))), nil)
	if worked, failed, _ := r.down.OutcomeCounts(); stranger.Status != auth.Unavailable || joe.Status != auth.OK || worked != 0 || failed != 1 {
		t.Errorf("stranger %v, joe %v; the server is said to have worked %d times, and failed %d times", stranger.Status, joe.Status, worked, failed)
	}
}

type slowServer struct{}

func (slowServer) Login(context.Context, *auth.Credentials) ([]string, error) {
	time.Sleep(20 * time.Millisecond)
	return []string{"user"}, nil
}

type gauges map[string]float64

func (g gauges) Value(m *metrics.Metric, v float64, _ ...string)       { g[m.Name] = v }
func (gauges) Histogram(*metrics.Metric, []uint64, float64, ...string) {}

func TestMetricsShowLoginsThatWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &realm{
			loginCounts: new(loginCounts),
			Realm:       auth.Realm{Modules: []auth.Module{{Login: slowServer{}}}}, ctx: t.Context(),
			queue: make(chan struct{}, maxLogins), asking: newLoginLimiter(1), down: outage.New(slog.New(slog.DiscardHandler), "slow"),
		}
		defer r.end()
		for i := range 3 {
			r.logins.Go(func() {
				r.check(auth.Client{}, []byte("Basic "+base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "user%d:secret", i))), nil)
			})
		}
		time.Sleep(10 * time.Millisecond)
		got := gauges{}
		(&Logins{realms: map[*conf.Realm]*realm{{Name: "staff"}: r}}).Measure(got)
		if n, delay := got[metrics.AuthQueueLength.Name], got[metrics.AuthQueueDelay.Name]; n != 2 || delay != 0.01 {
			t.Errorf("%v logins have waited for %v s, want 2 and 0.01", n, delay)
		}
		r.logins.Wait()
	})
}

// A server for 50 logins a second gets 125 a second, from clients that give up after 1 s.
func TestLoginsKeepGoodputUnderOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &realm{
			loginCounts: new(loginCounts),
			Realm:       auth.Realm{Modules: []auth.Module{{Login: slowServer{}}}}, ctx: t.Context(),
			queue: make(chan struct{}, maxLogins), asking: newLoginLimiter(1), down: outage.New(slog.New(slog.DiscardHandler), "slow"),
		}
		defer r.end()
		const seconds = 8
		var inTime atomic.Int64
		for i := range seconds * 125 {
			r.logins.Go(func() {
				began := time.Now()
				res := r.check(auth.Client{}, []byte("Basic "+base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "user%d:secret", i))), nil)
				if res.Status == auth.OK && time.Since(began) < time.Second {
					inTime.Add(1)
				}
			})
			time.Sleep(time.Second / 125)
		}
		r.logins.Wait()
		if inTime.Load() < seconds*50*8/10 {
			t.Errorf("%d of %d possible logins succeeded in time", inTime.Load(), seconds*50)
		}
	})
}

// A steadyServer takes three seconds for each login.
type steadyServer struct{}

func (steadyServer) Login(ctx context.Context, _ *auth.Credentials) ([]string, error) {
	select {
	case <-time.After(3 * time.Second):
		return []string{"user"}, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func TestServerIsNotBlamedForTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &realm{
			loginCounts: new(loginCounts),
			Realm:       auth.Realm{Modules: []auth.Module{{Login: steadyServer{}}}}, ctx: t.Context(),
			queue: make(chan struct{}, 6), asking: newLoginLimiter(1), down: outage.New(slog.New(slog.DiscardHandler), "steady"),
		}
		var refused atomic.Int32
		for range 8 {
			r.logins.Go(func() {
				if r.check(auth.Client{}, []byte("Basic am9lOng="), nil).Status == auth.Unavailable {
					refused.Add(1)
				}
			})
		}
		r.end()
		if _, failed, _ := r.down.OutcomeCounts(); failed != 0 || refused.Load() != 4 {
			t.Errorf("%d of 8 logins are refused, want 4; the server is said to have failed %d times", refused.Load(), failed)
		}
	})
}

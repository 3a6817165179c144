package drain

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/session"
)

func TestDescribeGroups(t *testing.T) {
	many := make(map[session.Group]int)
	for _, service := range strings.Split("abcdefghij", "") {
		many[session.Group{Service: service, Kind: "WebSocket"}] = 2
	}
	for wantSuffix, counts := range map[string]map[session.Group]int{
		"connections that are closing": nil,
		"2 TCP transfers (mqtt), 1 HTTP request (api)": {
			{Service: "api", Kind: "HTTP request"}: 1, {Service: "mqtt", Kind: "TCP transfer"}: 2,
		},
		"2 WebSockets (h), 4 other sessions": many,
	} {
		if got := describeGroups(counts); !strings.HasSuffix(got, wantSuffix) {
			t.Errorf("got %q, want the suffix %q", got, wantSuffix)
		}
	}
}

// An emptyTarget has no workers, and so no sessions.
type emptyTarget struct{ Target }

func (emptyTarget) Workers() []*session.Worker { return nil }
func (emptyTarget) Running() Generation        { return Generation{Config: new(conf.Config)} }

func TestWaitingIsLoggedSparingly(t *testing.T) {
	for wait, want := range map[time.Duration]int{500 * time.Millisecond: 0, 2 * time.Second: 1, 30 * time.Second: 3} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			d := New(emptyTarget{}, Options{Log: slog.New(slog.NewTextHandler(&log, nil))})
			ctx, cancel := context.WithTimeout(t.Context(), wait)
			defer cancel()
			d.reportWaiting(ctx, time.Now().Add(30*time.Second))
			if got := strings.Count(log.String(), "shutdown waiting"); got != want {
				t.Errorf("a wait of %v is logged %d times, want %d", wait, got, want)
			}
		})
	}
}

//go:build linux

package congestion

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"
)

const (
	// maxStall is the delay of the scheduler beyond which the gateway's scaled timeouts may expire with good reason.
	maxStall    = 300 * time.Millisecond
	maxAttempts = 3
)

// A runner plays scripts.
type runner struct {
	width int // batches that run side by side
	// report gets each ledger, with the test of its batch and its findings. Calls do not overlap.
	report func(*testing.T, *ledger, []finding)

	mu sync.Mutex
}

// run plays the scripts, which are sorted by number, with a subtest for each batch.
func (r *runner) run(t *testing.T, scripts []*script) {
	var running sync.WaitGroup
	slots := make(chan struct{}, r.width)
	for len(scripts) > 0 {
		n := slices.IndexFunc(scripts, func(s *script) bool { return s.number/batchSize != scripts[0].number/batchSize })
		if n < 0 {
			n = len(scripts)
		}
		batch := scripts[:n]
		scripts = scripts[n:]
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			for attempt := 1; attempt <= maxAttempts && len(batch) > 0; attempt++ {
				batch = r.attempt(t, batch, attempt == maxAttempts)
			}
		})
		time.Sleep(100 * time.Millisecond) // spreads the starts of gateways and the TLS handshakes
	}
	running.Wait()
}

// attempt plays a batch, and returns the scripts to repeat because a stall of the machine may explain their findings.
func (r *runner) attempt(t *testing.T, batch []*script, isLast bool) (repeat []*script) {
	t.Run(fmt.Sprintf("from-%d", batch[0].number), func(t *testing.T) {
		ledgers, stall := playBatch(t, batch)
		mayRepeat := stall > maxStall && !isLast
		r.mu.Lock()
		defer r.mu.Unlock()
		for _, l := range ledgers {
			if l.openErr != nil {
				if mayRepeat {
					repeat = append(repeat, l.script)
				} else {
					t.Errorf("%v: %v", l.script, l.openErr)
				}
				continue
			}
			findings := l.findings()
			if len(findings) > 0 && mayRepeat && !slices.ContainsFunc(findings, isTimeless) {
				t.Logf("script %d is repeated: %s, but the machine stalled for %v", l.number, findings[0].rule, stall)
				repeat = append(repeat, l.script)
			} else {
				r.report(t, l, findings)
			}
		}
	})
	return repeat
}

// isTimeless reports whether no expired timeout can explain f. An end that has sent nothing gets its own code after one too.
// A stall can also make a backlog spend longer than [ledger.transitTime] at a second gateway.
func isTimeless(f finding) bool {
	mayHaveTimedOut := func(a account) bool { return isAbnormal(a.told) || a.closedFirst && len(a.sent) == 0 }
	mayBeInTransit := f.rule == backlog && f.topology != oneGateway
	return f.rule == corrupt || f.isDataLoss() && !mayBeInTransit && !mayHaveTimedOut(f.clientSaw) && !mayHaveTimedOut(f.backendSaw)
}

// playBatch plays scripts that share a deployment. It also returns the longest stall of the machine meanwhile.
func playBatch(t *testing.T, batch []*script) ([]*ledger, time.Duration) {
	var players, opened sync.WaitGroup
	defer players.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	at := newSite(t, batch[0].deployment)
	var connections []*connection
	for _, s := range batch {
		c, err := listen(ctx, s, at)
		if err != nil {
			t.Fatal(err)
		}
		connections = append(connections, c)
	}
	at.start(connections)
	stall := make(chan time.Duration, 1)
	go measureStall(ctx, stall)

	ledgers, starts := make([]*ledger, len(batch)), make([]chan struct{}, len(batch))
	opened.Add(len(batch))
	for i, c := range connections {
		starts[i] = make(chan struct{})
		players.Go(func() {
			err := c.open(ctx)
			if opened.Done(); err != nil {
				ledgers[i] = &ledger{script: c.script, openErr: err}
				return
			}
			ledgers[i] = c.play(starts[i])
		})
	}
	opened.Wait()

	lead := slices.MaxFunc(batch, func(a, b *script) int { return int(a.lead - b.lead) }).lead
	for i, s := range batch {
		time.AfterFunc(lead-s.lead, func() { close(starts[i]) })
	}
	time.Sleep(lead)
	actedAt := time.Now()
	at.act()
	players.Wait()
	cancel()

	for _, l := range ledgers {
		l.actedAt = actedAt
	}
	return ledgers, <-stall
}

// measureStall sends the longest time by which a short sleep overran, once ctx has ended.
func measureStall(ctx context.Context, result chan<- time.Duration) {
	var longest time.Duration
	for ctx.Err() == nil {
		began := time.Now()
		time.Sleep(pollInterval)
		longest = max(longest, time.Since(began)-pollInterval)
	}
	result <- longest
}

package testkit

import (
	"testing"
	"time"
)

const (
	// setupTimeout is the time that a gateway gives a client for its TLS handshake, HTTP/2 preface or request head,
	// less a tick of its timers. No option changes the first two.
	setupTimeout = 4900 * time.Millisecond

	heartbeat       = 50 * time.Millisecond
	maxStallRetries = 5
)

// RetryIfStalled returns the result of connect, which opens a connection to a gateway. It calls connect again only if
// that failed after the gateway's timeout for slow clients, and this process was not scheduled for most of that time.
// A gateway that refuses a client, or hangs while the process runs, gets no second attempt.
func RetryIfStalled[T any](t testing.TB, connect func() (T, error)) (result T, err error) {
	t.Helper()
	for retries := 0; ; retries++ {
		began := time.Now()
		scheduled := scheduledDuring(func() { result, err = connect() })
		took := time.Since(began)
		if err == nil || took < setupTimeout || scheduled > took/2 || retries == maxStallRetries {
			return result, err
		}
		t.Logf("connecting again after a stall of %v: %v", took-scheduled, err)
	}
}

// scheduledDuring calls f, and estimates for how much of that time goroutines could run.
func scheduledDuring(f func()) (scheduled time.Duration) {
	ticker := time.NewTicker(heartbeat) // drops the ticks that nobody receives
	defer ticker.Stop()
	total := make(chan time.Duration)
	go countHeartbeats(ticker.C, total)
	defer func() { scheduled = <-total }()
	f()
	return
}

func countHeartbeats(ticks <-chan time.Time, total chan<- time.Duration) {
	for sum := time.Duration(0); ; sum += heartbeat {
		select {
		case <-ticks:
		case total <- sum:
			return
		}
	}
}

package load

import "time"

// Storms are rounds of failover storms on a slow backend. Package e2e/storm measures them, and package run publishes them.
type Storms struct {
	Clients int
	Login   time.Duration // for which each client blocks the backend
	Limit   time.Duration // that the backend needs for all logins without a proxy
	Rates   []int         // in each round, the new clients a second that the tuned peers admit
	Cutoff  time.Duration // at which a storm is stopped
	Proxies []StormProxy  // kzfast comes first
}

// A StormProxy is one proxy's part in [Storms].
type StormProxy struct {
	Name    string
	Setting string    // tuned for the backend, with RATE for the rate; empty as installed
	Seconds []float64 // in each round, until the last client was back or until the cutoff
	Failed  int       // attempts, in all rounds
}

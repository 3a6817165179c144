package load

import (
	"time"

	"github.com/kzfast/kzfast/bench/proc"
)

// A Result is what one run found. Times without a unit in their type are in
// the unit their name says.
type Result struct {
	Options Options `json:"options"`

	Messages int64         `json:"messages"` // verified in the measured interval: round trips, deliveries or handshakes
	Elapsed  time.Duration `json:"elapsed"`  // length of the interval
	From     time.Time     `json:"from"`
	To       time.Time     `json:"to"`

	ServerCPU time.Duration `json:"serverCPU"` // in the interval; 0 when not measured
	LoadCPU   time.Duration `json:"loadCPU"`   // the generator's own

	Arrived     int64  `json:"arrived,omitempty"`     // overload: clients that came in the interval
	Wakeups     int64  `json:"wakeups,omitempty"`     // hold, in rounds: how often a thread of the server woke in the interval
	Handshakes  int64  `json:"handshakes,omitempty"`  // flood, in rounds: strangers that got a ServerHello
	KeyExchange string `json:"keyExchange,omitempty"` // of the last TLS handshake

	Latency *Latency `json:"latency,omitempty"` // open loop, and broadcast in rounds
	Calm    *Latency `json:"calm,omitempty"`    // the same before the flood
	Pooled  *Latency `json:"pooled,omitempty"`  // in rounds: of all since the warm-up
	Memory  *Memory  `json:"memory,omitempty"`  // idle only
	Stay    *Stay    `json:"stay,omitempty"`    // stay only
	Startup *Startup `json:"startup,omitempty"` // measured by whoever starts the server
	Failed  int64    `json:"failed"`            // connections that broke in redirect and handshake mode
	Error   string   `json:"error,omitempty"`   // why the run ended early
}

// Extend makes r, the result of a round, that of the rounds before it too.
func (r *Result) Extend(earlier *Result) {
	r.From = earlier.From
	r.Messages += earlier.Messages
	r.Elapsed += earlier.Elapsed
	r.ServerCPU += earlier.ServerCPU
	r.LoadCPU += earlier.LoadCPU
	r.Wakeups += earlier.Wakeups
	r.Handshakes += earlier.Handshakes
	r.Latency = r.Pooled
}

// A Startup is what a configuration costs a server without load.
type Startup struct {
	Start, Reload time.Duration // until the first response; 0 when not measured
	Memory        int64         // resident bytes after the start
}

// A Stay is what became of connections that were there to stay.
type Stay struct {
	Lost        int       `json:"lost"` // connections that ended
	First, Last time.Time // when the first and the last of them did
	Missing     int       `json:"missing"` // connections of which a message has not come back
	Waits       []float64 `json:"waits"`   // for each second, the longest that a message due in it took, in milliseconds
}

// PerMillion is the server's CPU time in seconds for a million messages.
func (r *Result) PerMillion() float64 {
	if r.Messages == 0 {
		return 0
	}
	return r.ServerCPU.Seconds() / float64(r.Messages) * 1e6
}

// Slowdown is the 99th percentile of the latency in a flood over that before it.
func (r *Result) Slowdown() float64 {
	if r.Calm == nil || r.Latency == nil || r.Calm.P99 == 0 {
		return 0
	}
	return r.Latency.P99 / r.Calm.P99
}

// PerSecond is the rate of messages in the interval.
func (r *Result) PerSecond() float64 {
	if r.Elapsed == 0 {
		return 0
	}
	return float64(r.Messages) / r.Elapsed.Seconds()
}

// A Latency holds quantiles in microseconds, from the moment a message was due
// to the moment its last byte was back.
type Latency struct {
	P50, P90, P99, P999, Max float64
}

// A Memory holds the server's memory in several states, after the settling
// time. The first half of the churn fills what a server keeps for reuse, up to
// its collector's goal; a leak is what the second half still adds.
type Memory struct {
	Before proc.Memory `json:"before"` // warmed up, nothing open
	Held   proc.Memory `json:"held"`   // all connections open
	Half   proc.Memory `json:"half"`   // the same after half of the churn; zero without churn
	Churn  proc.Memory `json:"churn"`  // and after all of it
	After  proc.Memory `json:"after"`  // all closed

	IdleCPU time.Duration `json:"idleCPU"` // server CPU while held, for Settle
}

// PerConn is the resident memory each held connection costs, in bytes. Pages of the program
// that the kernel evicts meanwhile do not offset it.
func (r *Result) PerConn() float64 {
	if r.Memory == nil || r.Options.Conns == 0 {
		return 0
	}
	held, before := r.Memory.Held, r.Memory.Before
	return float64(max(held.RSS-before.RSS, held.Anonymous-before.Anonymous)) / float64(r.Options.Conns)
}

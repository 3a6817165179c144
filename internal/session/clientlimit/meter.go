package clientlimit

import (
	"math"
	"time"
)

// Traffic holds the rate limits for what one connection sends.
type Traffic struct{ Messages, Bytes Rate }

// IsSet reports whether t limits anything.
func (t *Traffic) IsSet() bool { return t.Messages.IsSet() || t.Bytes.IsSet() }

// Stricter returns the lower message rate and the lower byte rate of t and other.
func (t *Traffic) Stricter(other *Traffic) *Traffic {
	lower := func(a, b Rate) Rate {
		if !a.IsSet() || b.IsSet() && b.PerSecond < a.PerSecond {
			return b
		}
		return a
	}
	return &Traffic{lower(t.Messages, other.Messages), lower(t.Bytes, other.Bytes)}
}

// A Meter holds the token buckets of one connection. The zero value limits nothing. It belongs to one goroutine. All
// times passed to it must come from the same monotonic clock.
type Meter struct {
	limits          Traffic
	messages, bytes float64 // available tokens; negative after a message that could not be split
	at              time.Duration
	waiting         bool
}

// lateness is how late a timer may fire. A throttled connection may accumulate this much time's worth of tokens beyond
// its burst, so that late timers do not lower its rate even if the burst is a single message.
const lateness = 300 * time.Millisecond

// SetLimits sets the limits of m and fills its buckets, unless m already has these limits.
func (m *Meter) SetLimits(t *Traffic, now time.Duration) {
	if m.limits != *t {
		*m = Meter{limits: *t, messages: t.Messages.Burst, bytes: t.Bytes.Burst, at: now}
	}
}

// Empty removes all tokens from the buckets.
func (m *Meter) Empty() { m.messages, m.bytes = 0, 0 }

// Allowance returns how many messages may begin now, and how many bytes may pass.
func (m *Meter) Allowance(now time.Duration) (messages, bytes int) {
	if now > m.at {
		m.refill(now)
	}
	return whole(m.messages, m.limits.Messages), whole(m.bytes, m.limits.Bytes)
}

func (m *Meter) refill(now time.Duration) {
	elapsed, extra := (now - m.at).Seconds(), 0.0
	if m.waiting {
		extra = lateness.Seconds()
	}
	add := func(tokens float64, r Rate) float64 {
		return min(tokens+elapsed*r.PerSecond, r.Burst+extra*r.PerSecond)
	}
	m.messages, m.bytes = add(m.messages, m.limits.Messages), add(m.bytes, m.limits.Bytes)
	m.at, m.waiting = now, false
}

func whole(tokens float64, r Rate) int {
	if !r.IsSet() {
		return math.MaxInt32
	}
	return max(int(tokens+1e-6), 0) // the epsilon makes up for rounding errors
}

// Charge takes the tokens for the messages and bytes that have been received.
func (m *Meter) Charge(messages, bytes int) {
	m.messages -= float64(messages)
	m.bytes -= float64(bytes)
}

// Wait returns how long the connection has to wait for its next token, and the option whose limit causes the wait. It
// returns 0 and None if both the byte and the message bucket have a token.
func (m *Meter) Wait() (time.Duration, Option) {
	tokens, rate, option := m.bytes, m.limits.Bytes, ByteRate
	if whole(tokens, rate) > 0 {
		tokens, rate, option = m.messages, m.limits.Messages, MessageRate
	}
	if whole(tokens, rate) > 0 {
		return 0, None
	}
	m.waiting = true
	return time.Duration((1 - tokens) / rate.PerSecond * float64(time.Second)), option
}

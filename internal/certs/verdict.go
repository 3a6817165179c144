package certs

import (
	"crypto/x509"
	"fmt"
	"time"
)

// A State is a certificate's validity at one moment.
type State int

// The validity states of a certificate, from best to worst. Clients reject Early and Expired.
const (
	Good    State = iota
	Month         // expires within 30 days and is in the last quarter of its lifetime, so ACME renewal is overdue
	Week          // expires within 7 days and is in the last twelfth of its lifetime
	Early         // not valid yet
	Expired       // past its NotAfter
)

// A Verdict is the state of a chain: the worst state among the leaf and its intermediates.
type Verdict struct {
	State State
	Of    *x509.Certificate // the certificate in that state
	Until time.Time         // the earliest expiry in the chain
	From  time.Time         // when the certificate with that expiry became valid
	leaf  *x509.Certificate
}

// Evaluate returns the verdict on a chain, which must not be empty. All validity checks go through it.
func Evaluate(chain []*x509.Certificate, now time.Time) Verdict {
	v := Verdict{Of: chain[0], Until: chain[0].NotAfter, From: chain[0].NotBefore, leaf: chain[0]}
	for _, c := range chain {
		if c.NotAfter.Before(v.Until) {
			v.From, v.Until = c.NotBefore, c.NotAfter
		}
		if st := stateOf(c, now); st > v.State {
			v.State, v.Of = st, c
		}
	}
	return v
}

func stateOf(c *x509.Certificate, now time.Time) State {
	const day = 24 * time.Hour
	life := c.NotAfter.Sub(c.NotBefore)
	switch left := c.NotAfter.Sub(now); {
	case left < 0:
		return Expired
	case now.Before(c.NotBefore):
		return Early
	case left <= min(7*day, life/12):
		return Week
	case left <= min(30*day, life/4):
		return Month
	}
	return Good
}

// Usable reports whether clients accept the certificate now.
func (v Verdict) Usable() bool { return v.State < Early }

// Authority returns the name of the intermediate that is in a worse state than the leaf, or "" if there is none.
func (v Verdict) Authority() string {
	if v.Of == v.leaf {
		return ""
	}
	return name(v.Of)
}

// For describes the problem for clients of host, if any: "the certificate for gw.example.com expired on 2026-12-24".
func (v Verdict) For(host string) string {
	what := "the certificate for " + host
	if by := v.Authority(); by != "" {
		what = fmt.Sprintf("%s chains to the certificate of its authority %q, which", what, by)
	}
	switch v.State {
	case Expired:
		return what + " expired on " + v.Of.NotAfter.Format(time.DateOnly)
	case Early:
		return what + " is not valid before " + v.Of.NotBefore.Format("2006-01-02 15:04 MST")
	case Month, Week:
		return what + " expires on " + v.Of.NotAfter.Format(time.DateOnly)
	}
	return ""
}

package api

import (
	"strings"
	"time"
)

// An Event is something that happened to a member or was done by an operator.
type Event struct {
	Seq      uint64    `json:"seq"` // of the member that tells it
	At       time.Time `json:"at"`
	Member   string    `json:"member"` // that tells it
	Kind     string    `json:"kind"`   // cluster.member_down, config.rejected, mgmt.action, ...
	Severity Severity  `json:"severity"`
	Text     string    `json:"text"`
	Remedy   string    `json:"remedy,omitempty"`
	Count    int       `json:"count,omitempty"` // that this one stands for, when more than one
	Alarm    string    `json:"alarm,omitempty"` // that was raised or cleared
}

// Repeats tells that two members have told of the same change in the cluster, or raised the
// same alarm about it.
func (e *Event) Repeats(o *Event) bool {
	shared := strings.HasPrefix(e.Kind, "cluster.") || e.Alarm != "" && !ownAlarms[e.Alarm]
	return shared && e.Kind == o.Kind && e.Text == o.Text && e.At.Sub(o.At).Abs() < time.Minute && e.Member != o.Member
}

// A Refusal is a client that was turned away, or several with one reason in one second.
type Refusal struct {
	Seq     uint64    `json:"seq"` // of the member that tells it
	At      time.Time `json:"at"`
	Member  string    `json:"member"`
	Reason  string    `json:"reason"`
	Status  int       `json:"status,omitempty"`
	Service string    `json:"service,omitempty"`
	Client  string    `json:"client"`
	URI     string    `json:"uri,omitempty"`
	Origin  string    `json:"origin,omitempty"`
	Config  string    `json:"config,omitempty"` // file:line that decided it
	Remedy  string    `json:"remedy,omitempty"`
	Count   int       `json:"count"`
	User    string    `json:"user,omitempty"` // who has logged in, or after too many failed logins the name that was tried
}

// Host is the Host header that the client sent, or "".
func (r *Refusal) Host() string {
	host, _, _ := strings.Cut(r.URI, "/")
	return host
}

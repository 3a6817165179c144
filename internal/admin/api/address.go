package api

import (
	"strings"
	"time"
)

// An Address is one address that the name of a backend resolves to.
type Address struct {
	URI string `json:"uri"` // the backend's URI, with the address in place of the host name
	// State takes the same values as a backend's state, and two more: "unused" if the backend is reachable only over
	// the other IP version, and "retired" if the address is no longer in DNS but still has clients.
	State    string `json:"state"`
	Reason   string `json:"reason,omitempty"`
	Sessions int    `json:"sessions"` // open connections
	Sent     uint64 `json:"sent"`     // connections made

	Unchecked  bool            `json:"unchecked,omitempty"` // see [Target]
	LastMinute BackEndTraffic  `json:"lastMinute,omitzero"`
	Pinned     *PinnedSessions `json:"pinned,omitempty"`
}

// BackEndTraffic holds the recent traffic statistics of a backend or of one of its addresses.
type BackEndTraffic struct {
	Served  uint64  `json:"served"`  // responses or, without HTTP, connections
	Latency float64 `json:"latency"` // mean wait in seconds, including that of clients that gave up
	Errors  uint64  `json:"errors"`  // failed connection attempts, lost connections and 5xx responses
}

// PinnedSessions describes the sticky sessions that are still routed to a backend while it is drained.
type PinnedSessions struct {
	Until    time.Time `json:"until,omitzero"` // absent without a deadline
	Requests uint64    `json:"requests"`       // requests that these sessions have sent during drains
	// Users estimates how many sticky users have sent the member a request in the last 10 minutes.
	Users int `json:"users,omitempty"`
}

// NamesAddress reports whether typed, an operator's input, refers to the [Address] with the given uri. The operator may
// leave out the path, or the scheme and the path.
func NamesAddress(typed, uri string) bool {
	isRoot := strings.HasSuffix(typed, "/") && strings.Count(typed, "/") == 3
	return typed == uri || isRoot && strings.HasPrefix(uri, typed) || IsAddress(typed) && typed == AddressOf(uri)
}

// Rows returns the table rows for a backend: one for the backend as a whole, then one for each of its addresses.
func (t *Target) Rows() []Address { return append([]Address{t.whole()}, t.Addresses...) }

func (t *Target) whole() Address {
	return Address{URI: t.URI, State: t.State, Reason: t.Reason, Unchecked: t.Unchecked, Sessions: t.Sessions, Sent: t.Sent, LastMinute: t.LastMinute, Pinned: t.Pinned}
}

// hasAddress reports whether address is in the URI of the backend, or is that of its transport.
func (t *Target) hasAddress(address string) bool {
	return IsAddress(address) && (address == AddressOf(t.URI) || address == t.Transport)
}

// Find returns the entry of [Target.Rows] that the target of a drain refers to: the backend itself, or one of its
// addresses.
func (t *Target) Find(target string) (row Address, ok bool) {
	if target == t.URI || t.hasAddress(target) {
		return t.whole(), true
	}
	for _, a := range t.Addresses {
		if NamesAddress(target, a.URI) {
			return a, true
		}
	}
	return Address{}, false
}

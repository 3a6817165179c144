package api

import (
	"strings"
	"time"
)

// An Address is one address that the name of a backend resolves to.
type Address struct {
	URI string `json:"uri"` // of the backend, with the address in place of the name
	// State is that of a backend, or unused (the name works only in its other address family), or retired (it has left
	// the DNS, but still has clients).
	State    string `json:"state"`
	Reason   string `json:"reason,omitempty"`
	Sessions int    `json:"sessions"` // open connections
	Sent     uint64 `json:"sent"`     // connections made

	LastMinute BackEndTraffic  `json:"lastMinute,omitzero"`
	Pinned     *PinnedSessions `json:"pinned,omitempty"`
}

// BackEndTraffic is what a backend or one of its addresses has done lately.
type BackEndTraffic struct {
	Served  uint64  `json:"served"`  // responses or, without HTTP, connections
	Latency float64 `json:"latency"` // the mean wait for those and of clients that gave up, in seconds
	Errors  uint64  `json:"errors"`  // failed connection attempts, lost connections and 5xx responses
}

// PinnedSessions says that a drained backend still gets the sticky sessions that it has issued.
type PinnedSessions struct {
	Until    time.Time `json:"until,omitzero"` // absent without a deadline
	Requests uint64    `json:"requests"`       // that they have sent during drains
}

// NamesAddress reports whether typed is the URI of an [Address], with or without its path.
func NamesAddress(typed, uri string) bool {
	isRoot := strings.HasSuffix(typed, "/") && strings.Count(typed, "/") == 3
	return typed == uri || isRoot && strings.HasPrefix(uri, typed)
}

// Rows returns the backend as a whole, followed by its addresses.
func (t *Target) Rows() []Address {
	whole := Address{URI: t.URI, State: t.State, Reason: t.Reason, Sessions: t.Sessions, Sent: t.Sent, LastMinute: t.LastMinute, Pinned: t.Pinned}
	return append([]Address{whole}, t.Addresses...)
}

// Find returns the row that uri names.
func (t *Target) Find(uri string) (row Address, ok bool) {
	for i, a := range t.Rows() {
		if a.URI == uri || i > 0 && NamesAddress(uri, a.URI) {
			return a, true
		}
	}
	return Address{}, false
}

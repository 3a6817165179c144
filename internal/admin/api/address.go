package api

import (
	"strings"
	"time"
)

// An Address is one address that the name of a backend resolves to.
type Address struct {
	URI string `json:"uri"` // the backend's URI, with the address in place of the host name
	// State is one of a backend's states, or "unused" if the name works only in its other address family, or "retired"
	// if the address is no longer in DNS but still has clients.
	State    string `json:"state"`
	Reason   string `json:"reason,omitempty"`
	Sessions int    `json:"sessions"` // open connections
	Sent     uint64 `json:"sent"`     // connections made

	LastMinute BackEndTraffic  `json:"lastMinute,omitzero"`
	Pinned     *PinnedSessions `json:"pinned,omitempty"`
}

// BackEndTraffic holds the recent traffic statistics of a backend or of one of its addresses.
type BackEndTraffic struct {
	Served  uint64  `json:"served"`  // responses or, without HTTP, connections
	Latency float64 `json:"latency"` // mean wait in seconds, including that of clients that gave up
	Errors  uint64  `json:"errors"`  // failed connection attempts, lost connections and 5xx responses
}

// PinnedSessions says that a drained backend still gets the sticky sessions that it has issued.
type PinnedSessions struct {
	Until    time.Time `json:"until,omitzero"` // absent without a deadline
	Requests uint64    `json:"requests"`       // requests that these sessions have sent during drains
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

package api

import "time"

// A Tunnel is the status of the reverse tunnels for one name at one tunnel endpoint, as one cluster member sees it.
type Tunnel struct {
	Member   string      `json:"member"`
	End      End         `json:"end"` // which end of the tunnel the member is
	Place    string      `json:"place"`
	Name     string      `json:"name"`
	Services []string    `json:"services,omitempty"` // empty if an inner gateway offers a name that no service connects to
	Config   string      `json:"config,omitempty"`   // file and line
	State    TunnelState `json:"state"`
	Reason   string      `json:"reason,omitempty"` // set for any state but up
	Remedy   string      `json:"remedy,omitempty"`

	Clients    int     `json:"clients"`
	Waiting    int     `json:"waiting"`     // clients queued at the outer gateway
	Longest    float64 `json:"longestWait"` // longest wait of a queued client, in seconds
	Served     uint64  `json:"served"`      // Served, TimedOut and TurnedAway count since the last start or reload
	TimedOut   uint64  `json:"timedOut"`
	TurnedAway uint64  `json:"turnedAway"` // rejected because the queue was full

	Peers []TunnelPeer `json:"peers,omitempty"`
}

// An End is a side of a tunnel.
type End string

// The two ends of a reverse tunnel.
const (
	Outer End = "outer" // listens at the endpoint
	Inner End = "inner" // dials the endpoint
)

// A TunnelState tells whether clients get through, for a name or for one of its peers.
type TunnelState string

// The states of a reverse tunnel or of a tunnel peer.
const (
	TunnelUp       TunnelState = "up"
	TunnelDraining TunnelState = "draining" // the inner gateway accepts no new clients
	TunnelSilent   TunnelState = "silent"   // peers only: heartbeats are missing
	TunnelRefused  TunnelState = "refused"  // the name is not bound
	TunnelMissing  TunnelState = "missing"  // there is no tunnel
)

// Lacks reports whether a configured name has no tunnel.
func (t *Tunnel) Lacks() bool {
	return len(t.Services) > 0 && (t.State == TunnelMissing || t.State == TunnelRefused)
}

// A TunnelPeer is a gateway at the other end. Member, Release and Reason are reported by that gateway.
type TunnelPeer struct {
	Member      string      `json:"member,omitempty"` // "" if only its address is known
	Address     string      `json:"address,omitempty"`
	Certificate string      `json:"certificate,omitempty"` // the first name in an inner gateway's certificate
	Release     string      `json:"release,omitempty"`
	Kind        string      `json:"kind,omitempty"` // "shared" (many clients per tunnel) or "single" (one client each)
	State       TunnelState `json:"state"`
	Reason      string      `json:"reason,omitempty"` // for the states refused and missing
	Tunnels     int         `json:"tunnels"`
	Clients     int         `json:"clients"`        // an inner gateway reports 0 if Kind is "single"
	Since       time.Time   `json:"since,omitzero"` // when it connected, or was last refused
}

package api

import (
	"net/netip"
	"slices"
	"time"
)

// A Session describes one open client session.
type Session struct {
	Member      string         `json:"member"`
	ID          uint32         `json:"id"` // unique per member; below 1<<31
	Service     string         `json:"service"`
	Type        string         `json:"type"`      // the service's type
	Transport   string         `json:"transport"` // ws, wse, sse, http, tcp, udp, relay
	Client      netip.AddrPort `json:"client"`
	User        string         `json:"user,omitempty"`
	Opened      time.Time      `json:"opened"`
	Active      time.Time      `json:"active,omitzero"` // the client's last activity; zero if unknown
	BytesIn     uint64         `json:"bytesIn"`         // payload bytes from the client
	BytesOut    uint64         `json:"bytesOut"`
	MessagesIn  uint64         `json:"messagesIn"`
	MessagesOut uint64         `json:"messagesOut"`
	Balanced    bool           `json:"balanced"` // a balancer sent the client here
	Closing     bool           `json:"closing,omitempty"`
	Fenced      bool           `json:"-"`                    // no input from the client reaches the service any more
	AbsentSince time.Time      `json:"absentSince,omitzero"` // when a resumable session lost its client; zero while it has one
	Ended       *ClosedSession `json:"-"`                    // set only by [ClosedSession.Session], for filters
}

// From returns the client's address for display. If the client is another service of the same gateway, it returns the
// pipe between them, whose name Client holds as the zone of an unspecified address.
func (s *Session) From() string {
	if a := s.Client.Addr(); a.Zone() != "" && a.WithZone("").IsUnspecified() {
		return "pipe://" + a.Zone()
	}
	return s.Client.String()
}

// A SessionPage is one page of all sessions that a filter matches.
type SessionPage struct {
	List[Session]
	Total   int    `json:"total"`          // all open sessions
	Matched int    `json:"matched"`        // sessions that match the filter
	Next    string `json:"next,omitempty"` // cursor of the next page
}

// A ClosedSession describes a session that has ended. It repeats the fields of [Session], because CSV has no nesting.
type ClosedSession struct {
	Member      string         `json:"member"`
	ID          uint32         `json:"id"`
	Service     string         `json:"service"`
	Type        string         `json:"type"` // "" if a reload has removed the service
	Transport   string         `json:"transport"`
	Client      netip.AddrPort `json:"client"`
	User        string         `json:"user,omitempty"`
	Opened      time.Time      `json:"opened"`
	Closed      time.Time      `json:"closed"`
	BytesIn     uint64         `json:"bytesIn"`
	BytesOut    uint64         `json:"bytesOut"`
	MessagesIn  uint64         `json:"messagesIn"`
	MessagesOut uint64         `json:"messagesOut"`
	Balanced    bool           `json:"balanced"`
	ClosedBy    string         `json:"closedBy"`              // client, backend, gateway, member, unknown
	Cause       string         `json:"cause"`                 // closed, lost, protocol, unreachable, idle, drain, kicked, limit, slow, auth, error
	Code        int            `json:"code,omitempty"`        // the code of a WebSocket's first Close frame; 1006 if it had none
	Detail      string         `json:"detail,omitempty"`      // an error, or the reason in a Close frame
	Reason      string         `json:"reason,omitempty"`      // the reason in the first Close frame, which is a peer's text
	Backend     string         `json:"backend,omitempty"`     // the last backend that was chosen: IP:port, or unix:PATH
	CodeUnknown bool           `json:"codeUnknown,omitempty"` // the member could not read the first Close frame
}

// Session converts c to a [Session], so that filters can match it.
func (c *ClosedSession) Session() Session {
	return Session{
		Member: c.Member, ID: c.ID, Service: c.Service, Type: c.Type, Transport: c.Transport, Client: c.Client, User: c.User, Opened: c.Opened,
		BytesIn: c.BytesIn, BytesOut: c.BytesOut, MessagesIn: c.MessagesIn, MessagesOut: c.MessagesOut, Balanced: c.Balanced, Ended: c,
	}
}

// SortClosed sorts list by closing time, newest first.
func SortClosed(list []ClosedSession) {
	slices.SortStableFunc(list, func(a, b ClosedSession) int { return b.Closed.Compare(a.Closed) })
}

// Closers and Causes list the values of the fields ClosedBy and Cause of a [ClosedSession].
var (
	Closers = []string{"client", "backend", "gateway", "member", "unknown"}
	Causes  = []string{"closed", "lost", "protocol", "unreachable", "idle", "error", "drain", "kicked", "limit", "slow", "auth"}
)

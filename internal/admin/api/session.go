package api

import (
	"net/netip"
	"slices"
	"time"
)

// A Session is one open conversation.
type Session struct {
	Member      string         `json:"member"`
	ID          uint32         `json:"id"` // of this member; below 1<<31
	Service     string         `json:"service"`
	Type        string         `json:"type"`      // of the service
	Transport   string         `json:"transport"` // ws, wse, sse, http, tcp, udp, relay
	Client      netip.AddrPort `json:"client"`
	User        string         `json:"user,omitempty"`
	Opened      time.Time      `json:"opened"`
	Active      time.Time      `json:"active,omitzero"` // when the client last gave a sign of life; zero: not known
	BytesIn     uint64         `json:"bytesIn"`         // payload
	BytesOut    uint64         `json:"bytesOut"`
	MessagesIn  uint64         `json:"messagesIn"`
	MessagesOut uint64         `json:"messagesOut"`
	Balanced    bool           `json:"balanced"` // a balancer sent the client here
	Closing     bool           `json:"closing,omitempty"`
	Fenced      bool           `json:"-"`                    // nothing of the client reaches its service any more
	AbsentSince time.Time      `json:"absentSince,omitzero"` // when a resumable session lost its client; zero while it has one
}

// From is where the client came from, for people: an address, or for another service of the same
// gateway the pipe between them, whose name is in Client the zone of no address.
func (s *Session) From() string {
	if a := s.Client.Addr(); a.Zone() != "" && a.WithZone("").IsUnspecified() {
		return "pipe://" + a.Zone()
	}
	return s.Client.String()
}

// A SessionPage is one page of all sessions that a filter matches.
type SessionPage struct {
	List[Session]
	Total   int    `json:"total"`          // open
	Matched int    `json:"matched"`        // by the filter
	Next    string `json:"next,omitempty"` // cursor of the next page
}

// A ClosedSession is a conversation that has ended. It repeats the fields of [Session], because CSV has no nesting.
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
	ClosedBy    string         `json:"closedBy"`         // client, backend, gateway, member
	Cause       string         `json:"cause"`            // closed, lost, protocol, unreachable, idle, drain, kicked, limit, slow, auth, error
	Code        int            `json:"code,omitempty"`   // of a WebSocket that this member has decoded
	Detail      string         `json:"detail,omitempty"` // an error, or the reason in a Close frame
}

// Session is c as filters see it.
func (c *ClosedSession) Session() Session {
	return Session{
		Member: c.Member, ID: c.ID, Service: c.Service, Type: c.Type, Transport: c.Transport, Client: c.Client, User: c.User, Opened: c.Opened,
		BytesIn: c.BytesIn, BytesOut: c.BytesOut, MessagesIn: c.MessagesIn, MessagesOut: c.MessagesOut, Balanced: c.Balanced,
	}
}

// SortClosed puts the latest ends first.
func SortClosed(list []ClosedSession) {
	slices.SortStableFunc(list, func(a, b ClosedSession) int { return b.Closed.Compare(a.Closed) })
}

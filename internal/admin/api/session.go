package api

import (
	"net/netip"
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

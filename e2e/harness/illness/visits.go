//go:build linux

package illness

import (
	"cmp"
	"errors"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A Kind is how a plain client treats redirects.
type Kind string

// The kinds of plain clients.
const (
	Ordinary Kind = "ordinary" // follows no redirect
	Follower Kind = "follower" // asks for a redirect
)

// sessionTime is how long a plain client stays after its reply.
const sessionTime = 10 * time.Second

// A Visit is the outcome of one attempt of a plain client.
type Visit struct {
	Kind     Kind
	Began    time.Time
	Entrance int   // the member at which it has arrived
	ServedBy int   // the member whose backend has replied, unless Err is set
	Err      error // why it has got no reply
}

// HasMetIllness reports whether the client has failed at the ill member, and not for another reason.
func (v Visit) HasMetIllness() bool {
	if closed, ok := errors.AsType[*harness.Closed](v.Err); ok {
		return closed.Code == codeFailure || closed.Code == codeNormal
	}
	return errors.Is(v.Err, errFirewall)
}

// IsServedByIllMember reports whether the backend of the member [Ill] has replied.
func (v Visit) IsServedByIllMember() bool { return v.Err == nil && v.ServedBy == Ill }

// A Client is a plain client. Like a browser, it keeps its affinity cookie whatever happens.
type Client struct {
	Kind   Kind
	Cookie string // name=value; empty before its first visit

	site *Site
	dial harness.Dialer
}

// NewClient returns a client with the next source address.
func (s *Site) NewClient(kind Kind) *Client {
	d := net.Dialer{Timeout: harness.DialTime, LocalAddr: &net.TCPAddr{IP: net.ParseIP(s.nextClientIP())}}
	return &Client{Kind: kind, site: s, dial: func(address string) (net.Conn, error) {
		if s.firewall.blocks(address) {
			return nil, errFirewall
		}
		return d.Dial("tcp4", address)
	}}
}

func (s *Site) nextClientIP() string { return s.ClientIPs[int(s.clients.Add(1))%len(s.ClientIPs)] }

// Visit sends a new client to an entrance.
func (s *Site) Visit(kind Kind, entrance int) Visit { return s.NewClient(kind).Visit(entrance) }

// Visit makes one attempt at an entrance, and returns when the client has got a reply or has failed.
func (c *Client) Visit(entrance int) Visit {
	v := Visit{Kind: c.Kind, Began: time.Now(), Entrance: entrance}
	ws, err := c.connect(c.site.addresses[entrance])
	if v.Err = err; err != nil {
		return v
	}
	if v.ServedBy, v.Err = Request(ws, Hello); v.Err != nil {
		ws.Close()
		return v
	}
	time.AfterFunc(sessionTime, func() { Leave(ws) })
	return v
}

func (c *Client) connect(address string) (*harness.WSConn, error) {
	if c.Kind == Ordinary {
		return c.open(address, c.site.uri)
	}
	target, err := c.redirect(address)
	if err != nil {
		return nil, err
	}
	// The cookie belongs to the public name, so the member neither gets it nor replaces it.
	return harness.Open(c.dial, target.Host, target.String())
}

func (c *Client) open(address, uri string) (*harness.WSConn, error) {
	ws, response, err := harness.Knock(c.dial, address, uri, c.headers()...)
	if err != nil {
		return nil, err
	}
	if response.Status != http.StatusSwitchingProtocols {
		ws.Close()
		return nil, &harness.Refusal{URI: uri, Status: response.Status}
	}
	c.Cookie = cmp.Or(response.Cookie(), c.Cookie)
	return ws, ws.SetDeadline(time.Time{})
}

func (c *Client) redirect(address string) (*url.URL, error) {
	response, err := harness.Ask(c.dial, address, c.site.uri, c.headers()...)
	if err != nil {
		return nil, err
	}
	if response.Status != http.StatusFound {
		return nil, &harness.Refusal{URI: c.site.uri, Status: response.Status}
	}
	c.Cookie = cmp.Or(response.Cookie(), c.Cookie)
	return url.Parse(response.Location())
}

func (c *Client) headers() []string {
	if c.Cookie == "" {
		return nil
	}
	return []string{"Cookie: " + c.Cookie}
}

// Request sends a message, and returns the member whose backend replies.
func Request(c *harness.WSConn, message string) (member int, err error) {
	_ = c.Send(harness.OpText, []byte(message)) // the read tells why it has failed
	_ = c.SetReadDeadline(harness.Deadline())
	reply, err := c.Next()
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(string(reply))
}

// Leave closes a WebSocket in order.
func Leave(c *harness.WSConn) {
	_ = c.Send(harness.OpClose, closePayload(codeNormal))
	_ = c.SetReadDeadline(harness.Deadline())
	_, _, _ = c.ReadFrame()
	c.Close()
}

//go:build linux

package compatibility

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"slices"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/illness"
)

var errNoRoute = errors.New("the client has no route to that member")

// A fleetUser is a WebSocket client of an [appFleet] that keeps its affinity cookie, as a browser does.
type fleetUser struct {
	fleet   *appFleet
	ip      string
	reaches []int // the members to which it follows a redirect; nil if it does not ask for one
	cookie  string
}

// newUsers returns up to 250 users, each with an address of its own.
func (f *appFleet) newUsers(n int) []*fleetUser {
	network := harness.FreeNetwork(f.T)
	users := make([]*fleetUser, n)
	for i := range users {
		users[i] = &fleetUser{fleet: f, ip: network + "." + harness.Itoa(i+1)}
	}
	return users
}

func (u *fleetUser) dial(addr string) (net.Conn, error) {
	d := net.Dialer{Timeout: harness.DialTime, LocalAddr: &net.TCPAddr{IP: net.ParseIP(u.ip)}}
	return d.Dial("tcp4", addr)
}

// connect makes one attempt at the balancer of the member entrance. It returns the member whose backend replies.
func (u *fleetUser) connect(entrance int) (c *harness.WSConn, member int, err error) {
	if c, err = u.open(entrance); err != nil {
		return nil, 0, err
	}
	if member, err = illness.Request(c, illness.Hello); err != nil {
		_ = c.Close()
		return nil, 0, err
	}
	return c, member, c.SetDeadline(time.Time{})
}

func (u *fleetUser) open(entrance int) (*harness.WSConn, error) {
	f := u.fleet
	var header []string
	if u.cookie != "" {
		header = append(header, "Cookie: "+u.cookie)
	}
	if u.reaches != nil {
		header = append(header, harness.Follows)
	}
	c, response, err := harness.Knock(u.dial, f.Members[entrance].Addr(), f.uri, header...)
	if err != nil {
		return nil, err
	}
	if cookie := response.Cookie(); cookie != "" {
		u.cookie = cookie
	}
	if response.Status == http.StatusSwitchingProtocols {
		return c, nil
	}
	_ = c.Close()
	if response.Status != http.StatusFound || u.reaches == nil {
		return nil, &harness.Refusal{URI: f.uri, Status: response.Status}
	}
	target := f.memberOf(response.Location())
	if !slices.Contains(u.reaches, target) {
		return nil, errNoRoute
	}
	return harness.Open(u.dial, f.Members[target].Addr(), response.Location())
}

// visit is connect for a user that leaves at once.
func (u *fleetUser) visit(entrance int) (member int, err error) {
	c, member, err := u.connect(entrance)
	if err == nil {
		illness.Leave(c)
	}
	return member, err
}

// mustVisit is visit for a user that nothing should keep out.
func (u *fleetUser) mustVisit(entrance int) (member int) {
	u.fleet.T.Helper()
	member, err := u.visit(entrance)
	if err != nil {
		u.fleet.T.Fatal(err)
	}
	return member
}

// A shopper requests the pages of a site through its balancer, and keeps its cookies. All shoppers share an address.
type shopper struct {
	fleet  *appFleet
	client *http.Client
}

func (f *appFleet) newShopper() shopper {
	f.T.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		f.T.Fatal(err)
	}
	dial := harness.From(f.Network, 0)
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(_ context.Context, _, addr string) (net.Conn, error) { return dial(addr) }}
	return shopper{f, &http.Client{Jar: jar, Transport: transport, Timeout: harness.Patience}}
}

// get requests a path that has to have the given status, and returns the body.
func (s shopper) get(path string, status int) string {
	t := s.fleet.T
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.fleet.uri+path, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	response, err := s.client.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != status {
		t.Fatalf("%s: got status %d and error %v, want %d", request.URL, response.StatusCode, err, status)
	}
	return string(body)
}

// openCart returns the member whose backend serves the shopper's cart.
func (s shopper) openCart() int {
	s.fleet.T.Helper()
	member, err := strconv.Atoi(s.get("cart", http.StatusOK))
	if err != nil {
		s.fleet.T.Fatal(err)
	}
	return member
}

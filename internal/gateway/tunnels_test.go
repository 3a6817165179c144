package gateway

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A trio is three members with a service each behind one balancer URI.
type trio struct {
	t    *testing.T
	ips  [3]string
	port int
	gs   [3]*Gateway
	uri  string
}

// newTrio starts them on addresses of a subnet, with what edit makes of their services; more stands in
// the configuration of the first.
func newTrio(t *testing.T, subnet int, more string, edit func(services string) string) *trio {
	t.Helper()
	c := &trio{t: t}
	for i := range c.ips {
		c.ips[i] = fmt.Sprintf("127.0.%d.%d", subnet, i+1)
	}
	c.port = freeport.New(t)
	gossip := freeport.New(t)
	c.uri = fmt.Sprintf("ws://balancer.example.com:%d/echo", c.port)
	for i, ip := range c.ips {
		services := edit(balanced(ip, c.port, "echo"))
		if i == 0 {
			services = more + services
		}
		c.gs[i] = startWith(t, new(testkit.Log), clusterOf(ip, gossip, "", hostPort(c.ips[0], gossip))+services)
	}
	for i, g := range c.gs {
		eventually(t, fmt.Sprintf("member %d knows all", i), func() bool { ready, _ := g.drain.AvailableMembers(); return ready == 2 })
	}
	return c
}

func asTheyAre(services string) string { return services }

// come opens n clients at once that follow no redirect, at the members named in turn, and returns those
// that got in.
func (c *trio) come(n int, cookie string, to ...int) (in []*client.Conn) {
	c.t.Helper()
	var mu sync.Mutex
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			conn, err := dialAs(c.t, c.ips[to[i%len(to)]], c.uri, plainClient, func(o *client.Options) {
				if cookie != "" {
					o.Header = http.Header{"Cookie": {cookie}}
				}
			})
			if err == nil {
				mu.Lock()
				defer mu.Unlock()
				in = append(in, conn)
			}
		})
	}
	all.Wait()
	return in
}

// cookieOf is the cookie by which a member wants to know its clients again.
func (c *trio) cookieOf(member int) string {
	c.t.Helper()
	conn := c.come(1, "", member)[0]
	cookie, _, _ := strings.Cut(conn.Header().Get("Set-Cookie"), ";")
	conn.Close(1000, "")
	eventually(c.t, "the client is gone", func() bool { return c.gs[member].Sessions() == 0 })
	return cookie
}

// served are the numbers of clients that the members serve, and of tunnels.
func (c *trio) served() (each [3]int, tunnels int) {
	for i, g := range c.gs {
		each[i] = g.services.served()
		tunnels += g.Sessions() - each[i]
	}
	return each, tunnels
}

// serve expects the numbers of clients that the members serve, and of tunnels.
func (c *trio) serve(what string, want [3]int, wantTunnels int) {
	c.t.Helper()
	if got, tunnels := c.served(); got != want || tunnels != wantTunnels {
		c.t.Errorf("%s: the members serve %v, %d through tunnels; want %v and %d", what, got, tunnels, want, wantTunnels)
	}
}

// Each client that another member serves costs the cluster double. So a member serves those that come
// to it, in whatever number and with whomever's cookie.
//
//ci:must-run // no tunnels at the public address
func TestClientsStayWhereTheyArrive(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newTrio(t, 58, "", asTheyAre)
	cookie := c.cookieOf(2)
	c.come(150, "", 0, 1, 2)
	c.serve("150 at once to all", [3]int{50, 50, 50}, 0)
	c.come(90, cookie, 0, 1, 2)
	c.serve("with a cookie of the third", [3]int{80, 80, 80}, 0)
	c.come(120, "", 0)
	c.serve("all to one address", [3]int{200, 80, 80}, 0)
	eventually(t, "the first knows that it has more than its share", func() bool { return c.gs[0].members.Table.Surplus() > 0 })
	c.come(30, "", 0)
	c.serve("all to the busiest", [3]int{230, 80, 80}, 0)
}

// Who has to be served by his member again gets there: somebody wrote that he does, or the member's back
// end is on its own host, where it may know him.
func TestCookiesThatAreWorthATunnel(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.64.9")
	back := freeport.At(t, ip)
	echoServer(t, back)
	for n, edit := range []func(string) string{
		func(s string) string {
			return strings.Replace(s, "<type>balancer</type>", "<type>balancer</type><properties><kz:balancer.affinity>cookie</kz:balancer.affinity></properties>", 1)
		},
		func(s string) string {
			return strings.Replace(s, "<type>echo</type>", "<type>proxy</type>", 1)
		},
	} {
		c := newTrio(t, 64+n, "", func(s string) string {
			s = edit(s)
			if strings.Contains(s, "<type>proxy</type>") {
				s = strings.Replace(s, "<balance>", "<connect>tcp://"+back+"</connect><balance>", 1)
			}
			return s
		})
		cookie := c.cookieOf(2)
		eventually(t, "the third serves all with its cookie", func() bool { // once the others know that it takes clients
			in := c.come(6, cookie, 0, 1, 2)
			served, tunnels := c.served()
			if served == [3]int{0, 0, 6} && tunnels == 4 {
				return true
			}
			for _, conn := range in {
				conn.Close(1000, "")
			}
			eventually(t, "all are gone", func() bool {
				served, tunnels := c.served()
				return served == [3]int{} && tunnels == 0
			})
			return false
		})
	}
}

// One that is full has no places for tunnels either. Everybody gets in until then.
func TestFullMemberServesAsManyAsItMay(t *testing.T) {
	t.Parallel()
	c := newTrio(t, 66, "<kz:gateway><kz:maximum.connections>40</kz:maximum.connections></kz:gateway>", asTheyAre)
	if in := c.come(60, "", 0); len(in) != 40 {
		t.Errorf("%d of 60 clients got in at a member with 40 places", len(in))
	}
	c.serve("60 to one that takes 40", [3]int{40, 0, 0}, 0)
	if status := get(t, hostPort(c.ips[0], c.port), "/echo", strings.TrimSuffix(strings.TrimPrefix(c.uri, "ws://"), "/echo"), with(upgradeHeaders, follows)...).StatusCode; status != 302 {
		t.Errorf("a client that follows redirects gets %d", status)
	}
}

// One that drains takes nobody, and opens no tunnels that would have to end with it.
func TestDrainingMemberOpensNoTunnels(t *testing.T) {
	t.Parallel()
	c := newTrio(t, 67, "", asTheyAre)
	c.come(3, "", 0)
	if err := c.gs[0].steering().Drain(0, false); err != nil {
		t.Fatal(err)
	}
	for i := range 2 {
		eventually(t, "the others know of the drain", func() bool { ready, _ := c.gs[1+i].drain.AvailableMembers(); return ready == 1 })
	}
	eventually(t, "nobody gets in", func() bool {
		in := c.come(1, "", 0)
		for _, conn := range in {
			conn.Close(1000, "")
		}
		return len(in) == 0
	})
	eventually(t, "those that came meanwhile are gone", func() bool { return c.gs[0].Sessions() == 3 })
	c.come(10, "", 1, 2)
	c.serve("the first drains", [3]int{3, 5, 5}, 0)
}

// Whoever leaves a member that has too many is served by another one, although all clients come to one
// address, and none can be sent to another. Relayed clients are not moved again, so the other two members
// may stay uneven if their load samples were late.
func TestRebalancedClientsAreServedElsewhere(t *testing.T) {
	t.Parallel()
	const clients = 48
	c := newTrio(t, 68, "", func(s string) string {
		return "<kz:gateway><kz:rebalance.rate>200</kz:rebalance.rate></kz:gateway>" +
			strings.Replace(s, "<type>balancer</type>", "<type>balancer</type><properties><kz:balancer.mode>relay</kz:balancer.mode></properties>", 1)
	})
	for range clients {
		keepsComing(t, c.ips[0], c.uri)
	}
	var n []int
	defer func() { t.Logf("the members serve %v", n) }()
	eventually(t, "the first member is down to its share", func() bool {
		n = []int{c.gs[0].services.served(), c.gs[1].services.served(), c.gs[2].services.served()}
		return n[0]+n[1]+n[2] == clients && n[0]*8*3 <= 9*clients+8*3
	})
}

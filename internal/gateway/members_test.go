package gateway

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A member that joins two others names them in its first banner and does not
// report their coming.
func TestJoinerKnowsWhoWasThere(t *testing.T) {
	var ips, uris []string
	port := freeport.New(t)
	for i := range 3 {
		ips = append(ips, fmt.Sprintf("127.0.43.%d", i+1))
		uris = append(uris, fmt.Sprintf("ws://%s:%d/echo", ips[i], port))
	}
	gossip := freeport.New(t)
	books := make([]*testkit.Log, 4)
	member := func(life, i int) *Gateway {
		books[life] = new(testkit.Log)
		// The last one knows the second only.
		seed := hostPort(ips[max(0, i-1)], gossip)
		if i == 0 {
			return startWith(t, books[life], clusterOf(ips[i], gossip, "")+balanced(ips[i], port, "echo"))
		}
		return startWith(t, books[life], clusterOf(ips[i], gossip, "", seed)+balanced(ips[i], port, "echo"))
	}
	full := fmt.Sprintf("     balance URI: ws://balancer.example.com:%d/echo    target list: [%s]", port, strings.Join(uris, ", "))
	dumped := func(book *testkit.Log, line string) func() bool {
		return func() bool { return slices.Contains(book.Messages(0), line) }
	}
	first := member(0, 0)
	member(1, 1)
	eventually(t, "two members", func() bool { return len(first.members.Joined.Members()) == 2 })
	third := member(2, 2)
	for _, book := range books[:3] {
		eventually(t, "all targets at all", dumped(book, full))
	}
	id := third.members.ID
	stopGateway(t, third)
	eventually(t, "the end at the first", dumped(books[0], "Cluster member "+id+" has left"))
	member(3, 2)
	eventually(t, "all targets at the one restarted", dumped(books[3], full))
	for _, book := range books[2:] {
		text := book.String()
		n := strings.Count(text, "Members [")
		if strings.Contains(text, "is now online") || n != 1 || !strings.Contains(text, "Members [3]") {
			t.Errorf("the joiner reports comings or %d banners, want Members [3] once:\n%s", n, text)
		}
	}
	eventually(t, "the restart at the first", dumped(books[0], "Cluster member "+id+" restarted"))
	added := fmt.Sprintf("Added balance URIs [%s], new global list is [%s]", uris[0], uris[0])
	if !dumped(books[0], added)() {
		t.Errorf("no %q", added)
	}
	stopGateway(t, first)
}

// What a member withdraws is told to support staff.
func TestWithdrawnTargetsAreToldOf(t *testing.T) {
	ip := freeport.Loopback("127.0.0.44")
	port := freeport.New(t)
	var book testkit.Log
	g := startWith(t, &book, balanced(ip, port, "echo"))
	g.members.Own.Publish(balance.Draining)
	want := []string{
		fmt.Sprintf("Added balance URIs [ws://%s:%d/echo], new global list is [ws://%[1]s:%[2]d/echo]", ip, port),
		fmt.Sprintf("Removed balance URIs [ws://%s:%d/echo], new global list is []", ip, port),
	}
	if s := book.Lacks(0, want...); s != "" {
		t.Errorf("no %q", s)
	}
}

// Two members started from one copied file are complained of on both sides,
// once, and clients still come back to the member whose cookie they have.
func TestCopiedMemberName(t *testing.T) {
	t.Parallel()
	ips := []string{"127.0.45.1", "127.0.45.2"}
	port, gossip := freeport.New(t), freeport.New(t)
	var books [2]testkit.Log
	var gs [2]*Gateway
	for i, ip := range ips {
		gs[i] = startWith(t, &books[i], clusterOf(ip, gossip, "<kz:name>copied</kz:name>", hostPort(ips[0], gossip))+balanced(ip, port, "echo"))
	}
	for i := range gs {
		eventually(t, "complaint", func() bool { return strings.Contains(books[i].String(), "member name taken twice") })
	}
	front := fmt.Sprintf("balancer.example.com:%d", port)
	ask := func(i int, lines ...string) (location, cookie string) {
		r := get(t, hostPort(ips[i], port), "/echo", front, with(upgradeHeaders, lines...)...)
		cookie, _, _ = strings.Cut(r.Header.Get("Set-Cookie"), ";")
		to := r.Header.Get("Location")
		if u, err := url.Parse(to); err == nil && to != "" { // whoever does not arrive is sent elsewhere
			get(t, u.Host, u.Path, u.Host, upgradeHeaders...)
		}
		return to, cookie
	}
	eventually(t, "each of 10 cookies leads to one member, whoever is asked", func() bool { // unless that was slow to show that it takes clients
		for n := range 10 {
			_, cookie := ask(n % 2)
			first, _ := ask(n%2, follows, "Cookie: "+cookie)
			again, _ := ask((n+1)%2, follows, "Cookie: "+cookie)
			if first == "" || cookie == "" || first != again {
				return false
			}
		}
		return true
	})
	for i := range books {
		if n := strings.Count(books[i].String(), "level=ERROR"); n != 1 {
			t.Errorf("side %d: %d errors, want 1", i, n)
		}
	}
}

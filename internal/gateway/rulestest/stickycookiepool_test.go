package rulestest

import (
	"context"
	"net/netip"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/internal/util/resolver"
)

// cookieHeader returns the header with which a client repeats the one cookie that it was given.
func cookieHeader(c *poolClient) string {
	c.t.Helper()
	cookies := c.response().Cookies()
	if len(cookies) != 1 {
		c.t.Fatalf("cookies %v, want one", cookies)
	}
	return "Cookie: " + cookies[0].Name + "=" + cookies[0].Value
}

func TestOwnCookieFollowsDNSRetention(t *testing.T) {
	t.Parallel()
	var listed atomic.Value
	listed.Store(loopback)
	names := &resolver.Resolver{System: func(context.Context, string, string) ([]netip.Addr, error) {
		return []netip.Addr{netip.MustParseAddr(listed.Load().(string))}, nil
	}}
	c := newPoolCell(t, socketModes[1], true)
	c.member = startResolvingMember(t, c.service(ownCookie), names)
	first := c.request("/")
	blue, cookie := first.replica(), cookieHeader(first)
	listed.Store(secondLoopback)
	await(t, "new clients follow DNS", func() bool {
		names.Renew(t.Context(), "app.test")
		client := c.request("/")
		defer client.leave()
		return client.replica() != blue
	})
	c.wantAllAt(blue, cookie)
	c.reload(c.service(ownCookie, element("kz:connect.dns.retention", "0")))
	c.wantAllAt(c.other(blue), cookie)
}

func TestDrainDeadlineMovesSocketsWithOwnCookie(t *testing.T) {
	t.Parallel()
	for _, mode := range socketModes[:2] {
		c := newPoolCell(t, mode, false)
		c.start(ownCookie, element("kz:connect.drain.sessions", "keep"))
		first := c.socket("/")
		home := first.replica()
		second := c.socket("/", cookieHeader(first))
		c.wantAt(second, home)
		c.steer("drain", "http://"+home, "1ms")
		first.awaitClose()
		second.awaitClose()
		moved := c.socket("/", cookieHeader(first))
		c.wantAt(moved, c.other(home))
		c.wantAllAt(c.other(home), cookieHeader(moved))
	}
}

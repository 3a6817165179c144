package rulestest

import (
	"context"
	"net/netip"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/internal/util/resolver"
)

func TestSessionsFollowDNSWithoutRetention(t *testing.T) {
	t.Parallel()
	var listed atomic.Value
	listed.Store(loopback)
	names := &resolver.Resolver{System: func(context.Context, string, string) ([]netip.Addr, error) {
		return []netip.Addr{netip.MustParseAddr(listed.Load().(string))}, nil
	}}
	c := newPoolCell(t, socketModes[1], true)
	sticky := element("kz:connect.policy", "hash") + element("kz:connect.hash", "cookie:sid")
	c.member = startResolvingMember(t, c.service(sticky), names)
	login, cookies := c.request("/login"), "Cookie: "
	for _, cookie := range login.response().Cookies() {
		cookies += cookie.Name + "=" + cookie.Value + "; "
	}
	blue := login.replica()
	listed.Store(secondLoopback)
	await(t, "new sessions follow DNS", func() bool {
		names.Renew(t.Context(), "app.test")
		client := c.request("/")
		defer client.leave()
		return client.replica() != blue
	})
	c.wantAllAt(blue, cookies)
	c.reload(c.service(sticky, element("kz:connect.dns.retention", "0")))
	c.wantAllAt(c.other(blue), cookies)
}

package dial

import (
	"context"
	"net/netip"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

// A name is known before the first client asks for it.
func TestNamesArePrimed(t *testing.T) {
	var c Names
	defer c.End()
	c.Prime("localhost")
	if len(c.Prime("localhost")) == 0 {
		t.Error("localhost is unknown after prime")
	}
	c.Prime("nowhere.invalid")
	c.Prime("nowhere.invalid")
	if n := len(c.Prime("nowhere.invalid")); n != 0 {
		t.Errorf("nowhere.invalid has %d addresses", n)
	}
}

// A silent name server does not hold up the end of the gateway.
func TestNamesGivenUp(t *testing.T) {
	var end error
	c := Names{Resolve: func(ctx context.Context, _, _ string) ([]netip.Addr, error) {
		<-ctx.Done()
		end = ctx.Err()
		return nil, end
	}}
	c.get("silent")
	c.End()
	if end != context.Canceled {
		t.Errorf("the lookup ended with %v", end)
	}
}

func TestBackendNameIsLookedUpByEachGenerationAndForgottenWithTheLast(t *testing.T) {
	answer := []netip.Addr{netip.MustParseAddr("192.0.2.1")}
	c := &Names{Resolve: func(context.Context, string, string) ([]netip.Addr, error) { return answer, nil }}
	defer c.End()
	first := c.hold("backend")
	answer = []netip.Addr{netip.MustParseAddr("192.0.2.2")}
	second := c.hold("backend")
	c.release(first)
	if known := c.Snapshot(); len(known) != 1 || !slices.Equal(c.addresses(second), answer) {
		t.Errorf("after a reload the cache has %v", known)
	}
	c.release(second)
	if known := c.Snapshot(); len(known) != 0 || !slices.Equal(c.addresses(first), answer) {
		t.Errorf("the cache has %v, and a request in flight gets %v", known, c.addresses(first))
	}
}

func TestFullCacheReplacesExpiredNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &Names{Resolve: func(context.Context, string, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr("192.0.2.1")}, nil
		}}
		defer c.End()
		backend := c.hold("backend")
		<-time.After(time.Second)
		for i := range maxNames - 1 {
			c.Prime(strconv.Itoa(i))
		}
		if got := c.Prime("new"); got != nil {
			t.Errorf("a name beyond %d fresh ones has the addresses %v", maxNames, got)
		}
		<-time.After(2 * nameTTL)
		if c.Prime("new") == nil || len(c.byHost) != maxNames || c.byHost["backend"] != backend {
			t.Errorf("the new name is %v and the backend's %v, among %d", c.byHost["new"], c.byHost["backend"], len(c.byHost))
		}
	})
}

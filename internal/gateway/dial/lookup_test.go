package dial

import (
	"context"
	"net/netip"
	"testing"
)

// A name is known before the first client asks for it.
func TestNamesArePrimed(t *testing.T) {
	var c Names
	defer c.End()
	c.Prime("localhost")
	if len(c.all("localhost")) == 0 {
		t.Error("localhost is unknown after prime")
	}
	c.Prime("nowhere.invalid")
	c.Prime("nowhere.invalid")
	if n := len(c.all("nowhere.invalid")); n != 0 {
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

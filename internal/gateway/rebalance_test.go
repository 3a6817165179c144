package gateway

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A member that comes back empty gets its share of the clients, if the configuration
// wants that. Their affinity would keep them where they are.
func TestClientsAreSharedEvenly(t *testing.T) {
	t.Parallel()
	const clients, ip = 24, "127.0.56."
	port, gossip := freeport.New(t), freeport.New(t)
	member := func(i int) *Gateway {
		at := fmt.Sprint(ip, i)
		return startWith(t, new(testkit.Log), "<kz:gateway><kz:rebalance.rate>200</kz:rebalance.rate></kz:gateway>"+
			clusterOf(at, gossip, "", hostPort(ip+"1", gossip))+balanced(at, port, "echo"))
	}
	gs := []*Gateway{member(1)}
	for range clients {
		keepsComing(t, ip+"1", fmt.Sprintf("ws://balancer.example.com:%d/echo", port))
	}
	eventually(t, "all clients on the first member", func() bool { return gs[0].services.served() == clients })
	gs = append(gs, member(2))
	eventually(t, "an even share for the second", func() bool {
		a, b := gs[0].services.served(), gs[1].services.served()
		return a+b == clients && max(a, b)*16 <= 9*clients
	})
}

// keepsComing runs a client until the test ends, which finds the host of uri at ip and comes back
// whenever it loses its connection.
func keepsComing(t *testing.T, ip, uri string) {
	t.Helper()
	c, err := client.New(uri, client.Options{
		LookupNetIP: func(context.Context, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr(ip)}, nil
		},
		Retry: client.Retry{Cap: 100 * time.Millisecond},
	}, client.Handlers{})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = c.Run(ctx) })
	t.Cleanup(func() { stop(); running.Wait() })
}

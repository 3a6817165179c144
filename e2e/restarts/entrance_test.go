//go:build linux

package restarts

import (
	"context"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// An entrance is the way in which clients find a gateway.
type entrance int

const (
	firstGateway    entrance = iota // clients know only its address
	tcpChecks                       // HAProxy, which checks each port by connecting to it
	readyChecks                     // HAProxy, which polls /ready
	roundRobinDNS                   // clients try the addresses in turn until one accepts, as browsers, Go and Node do
	floatingAddress                 // it leads to one gateway at a time
)

// publicAddresses stands for the DNS records of the public host, or for the route to its floating address.
type publicAddresses struct {
	mu    sync.Mutex
	ips   []string
	turn  int
	epoch context.Context // ends when the addresses change
	end   context.CancelFunc
}

func (r *run) openEntrance() {
	r.addresses = new(publicAddresses)
	switch e := r.deployment.entrance; e {
	case firstGateway:
		r.addresses.set(r.rig.Members[0].IP)
	case tcpChecks, readyChecks:
		r.addresses.set(r.startLoadBalancer(e == readyChecks))
	case roundRobinDNS:
		r.addresses.set(r.gatewayIPs()...)
	case floatingAddress:
		r.floatAddress()
	}
}

func (r *run) gatewayIPs() (ips []string) {
	for _, m := range r.rig.Members {
		ips = append(ips, m.IP)
	}
	return ips
}

// startNameServer lets the gateways look up their backends, and see that their public host has several addresses.
func (r *run) startNameServer() {
	isRoundRobin := r.deployment.entrance == roundRobinDNS
	if isRoundRobin || r.deployment.upstream.isNamed {
		r.zone = r.rig.UseDNS("timeout:1")
	}
	if isRoundRobin {
		r.zone.Set(publicHost, r.gatewayIPs()...)
	}
}

// set replaces the addresses. Like a floating address that moves, this breaks the connections to the previous ones.
func (a *publicAddresses) set(ips ...string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.end != nil {
		a.end()
	}
	a.ips = ips
	a.epoch, a.end = context.WithCancel(context.Background())
}

// lookup returns the addresses, rotated by one since the previous call, and a context that ends when they change.
func (a *publicAddresses) lookup() ([]string, context.Context) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.turn++
	first := a.turn % len(a.ips)
	return slices.Concat(a.ips[first:], a.ips[:first]), a.epoch
}

// dial connects to a port of the public host.
func (a *publicAddresses) dial(from harness.Dialer, port string) (c net.Conn, err error) {
	ips, epoch := a.lookup()
	for _, ip := range ips {
		if c, err = from(net.JoinHostPort(ip, port)); err == nil {
			context.AfterFunc(epoch, func() { c.Close() })
			return c, nil
		}
	}
	return nil, err
}

// floatAddress moves the address to another gateway once /serving has failed for a second in total. It does not move back.
//
// That is the earliest that keepalived reacts in the manual's recipe. The checks are more frequent than keepalived's,
// because their phase would otherwise add up to a second to the outage of one contender and not of another.
func (r *run) floatAddress() {
	const interval, tolerance = 100 * time.Millisecond, time.Second
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 6 * time.Second}
	isServing := func(m *harness.Member) bool {
		response, err := client.Get("http://" + hostPort(m.IP, r.suite.ports.probe) + "/serving")
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
	}
	holder, failures := r.rig.Members[0], 0
	r.addresses.set(holder.IP)
	r.every(interval, func() {
		if !isServing(holder) {
			failures++
		}
		if failures <= int(tolerance/interval) {
			return
		}
		// The last gateway takes over, so that a rolling restart does not move the address to the next one to stop.
		for _, m := range slices.Backward(r.rig.But(holder)) {
			if isServing(m) {
				holder, failures = m, 0
				r.addresses.set(m.IP)
				return
			}
		}
	})
}

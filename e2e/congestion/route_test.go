//go:build linux

package congestion

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A route is the way from a client to a backend. Its lists alternate between names and values.
type route struct {
	service       string // the type; empty is proxy
	isRelayed     bool   // the client connects to the first member, and the second has the service
	acceptOptions []string
	gateway       []string // children of kz:gateway
}

func (ro route) newRig(t *testing.T) *harness.Rig {
	if ro.isRelayed {
		return harness.NewRig(t, 2)
	}
	return harness.NewRig(t, 1)
}

// start runs the gateways in front of a backend, and returns the URI for clients.
func (ro route) start(r *harness.Rig, backendURI string) string {
	front := "ws://" + r.Members[0].Addr() + "/"
	v := service{name: "rows", kind: ro.service, accept: front, connect: backendURI, acceptOptions: ro.acceptOptions}
	if v.kind == "" {
		v.kind = "proxy"
	}
	if v.kind == "http.proxy" {
		v.accept, v.connect = "http"+v.accept[len("ws"):], "http"+v.connect[len("ws"):]
	}
	if !ro.isRelayed {
		r.Run(0, v.String()+gatewaySettings(ro.gateway...))
		return front
	}
	v.accept, v.balance = "ws://"+r.Members[1].Addr()+"/served", front
	r.Settings = harness.Elements("kz:key-file", harness.ClusterKey(r.T))
	r.RunEach(func(i int) string {
		balancer := service{name: "balancer", kind: "balancer", accept: front, properties: []string{"kz:balancer.mode", "relay"},
			acceptOptions: []string{"ws.bind", r.Members[i].Addr()}}
		if i == 0 {
			return balancer.String() + gatewaySettings(ro.gateway...)
		}
		return balancer.String() + v.String() + gatewaySettings(ro.gateway...)
	})
	r.Members[0].WaitFor("target list: ["+v.accept, 0, harness.Patience)
	r.SeeOneAnother()
	return front
}

// connect opens a connection between two Node peers along the route.
func (ro route) connect(t *testing.T, clientPlan, backendPlan peerPlan) (r *harness.Rig, client, backend peer) {
	r = ro.newRig(t)
	backend, addr := startNodeBackend(r, backendPlan)
	client = startNodePeer(r, "client", ro.start(r, "ws://"+addr+"/"), clientPlan)
	client.await("open", nil)
	backend.await("open", nil)
	return r, client, backend
}

func gatewaySettings(pairs ...string) string {
	return element("kz:gateway", harness.Elements(pairs...))
}

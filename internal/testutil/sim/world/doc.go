// Package world runs real gateways, built from real XML, on the simulated hosts of package kernel. It adds what a data center
// has around them: DNS, a certificate authority and an operator. It records a timeline, and the findings of the oracles.
//
//	outcome := world.Run(seed, func(w *world.World) {
//		w.Host("backend").Start("backend", serveEcho)
//		g := w.Host("gw").StartGateway(xml)
//		w.Host("client").Start("client", nil).Do(talk)
//		time.Sleep(2 * time.Minute)
//		g.CheckIdle()
//	})
//
// Clients and backends are ordinary Go code. They must not share connections, and so no [net/http.Transport], across processes.
package world

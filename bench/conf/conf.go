// Package conf holds the gateway configurations the benchmarks run and the
// addresses in them. The files are ordinary member configurations:
//
//	bin/kzfast -config bench/conf/echo.xml
//
// starts the server the echo workload measures. The addresses are fixed, so that
// a file can be used by hand; one benchmark runs on a machine at a time.
package conf

import "embed"

// Files holds the configurations by their names, NAME.xml.
//
//go:embed *.xml
var Files embed.FS

// Addresses, below the ephemeral ports.
const (
	Front    = "127.0.0.1:21080" // the server measured
	Member   = "127.0.0.2:21080" // where a balancer sends its clients
	BackWS   = "127.0.0.1:21090" // WebSocket echo behind a proxy
	BackTCP  = "127.0.0.1:21091" // tcp echo behind a proxy
	Source   = "127.0.0.1:21092" // publisher of a broadcast, in the load generator
	BackHTTP = "127.0.0.1:21093" // web server behind a proxy
	Origin   = "127.0.0.1:21094" // web server with large files behind a proxy
	Turn     = "127.0.0.1:21079" // held by the benchmark that runs, so that a second one is refused
)

// Further addresses of the server measured, in mixed.xml.
const (
	FrontTLS = Member
	FrontTCP = "127.0.0.3:21080" // passes bytes to Origin
	Balancee = "127.0.0.4:21080" // where its redirects lead

	BalanceeTLS = "127.0.0.5:21080" // and those over TLS
)

// EventPorts is the first of the ports on which load generators are the backend of event streams, one for each server.
const EventPorts = 21020

// ReplicaPort is the port of 1,000 web servers, from 127.0.1.1 on.
const ReplicaPort = 21095

// Backends of single rows.
const (
	BackGRPC   = "127.0.0.1:21096"
	AuthServer = "127.0.0.1:21097" // admits every request
	BackUDP    = "127.0.0.1:21099" // returns each datagram
	BackBrief  = "127.0.0.1:21098" // reads a request's body, and responds with two bytes
)

// FleetPorts is the first of the 60 ports of the web servers for the rows with many backends.
const FleetPorts = 21100

// IdlePorts is the first of the ports of servers whose memory is measured side by side, one for each sample.
const IdlePorts = 21200

// TunnelPorts is the first of the ports of tunnels, which have two each.
const TunnelPorts = 21060

// Names under which clients ask three members: through their balancers, and each by itself.
const (
	Public = "public.example.com:21080"
	Direct = "direct.example.com:21080"
)

// What there is three times: members, and WebSocket echoes behind them or behind a proxy that balances.
var (
	Members  = []string{Front, Member, "127.0.0.3:21080"}
	Clusters = []string{"127.0.0.1:21085", "127.0.0.2:21085", "127.0.0.3:21085"} // where members meet
	Backs    = []string{BackWS, "127.0.0.2:21090", "127.0.0.3:21090"}
)

// LocalMembers is a cluster that needs no address but 127.0.0.1. Its balancer URI names Front.
var LocalMembers = []struct{ Balancer, Echo, Gossip string }{
	{Front, "127.0.0.1:21083", "127.0.0.1:21086"},
	{"127.0.0.1:21081", "127.0.0.1:21084", "127.0.0.1:21087"},
	{"127.0.0.1:21082", "127.0.0.1:21085", "127.0.0.1:21088"},
}

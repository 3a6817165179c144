package snmp

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// A fake is a member whose views the test sets.
type fake struct {
	name     string
	self     api.Member
	others   []api.Member
	services []api.Service
	targets  []api.BalancerURI
	settings []api.Setting
	sessions []api.Session
	changes  []string
	err      error // of changes
}

func (f *fake) Self() api.Member                                             { return f.self }
func (f *fake) ShowOutcomes([]api.Member)                                    {}
func (f *fake) Others() []api.Member                                         { return f.others }
func (f *fake) Cluster() string                                              { return f.name }
func (f *fake) Dial(context.Context, string) (net.Conn, error)               { return nil, net.ErrClosed }
func (f *fake) Services() []api.Service                                      { return f.services }
func (f *fake) Balancers() []api.BalancerURI                                 { return f.targets }
func (f *fake) Explain(api.Question) (c api.Choice, _ error)                 { return c, nil }
func (f *fake) Configuration() api.Configuration                             { return api.Configuration{Settings: f.settings} }
func (f *fake) Close(_ context.Context, ids []uint32, _ uint16) (int, error) { return len(ids), nil }

func (f *fake) Certificates() []api.Certificate {
	return []api.Certificate{{Alias: "own", Names: []string{"a.example", "b.example"}, Subject: "CN=a", Issuer: "CN=ca"}, {Alias: "ca", Trusted: true}}
}

func (f *fake) Each(_ context.Context, _ func(uint32) bool, yield func([]api.Session) bool) error {
	for batch := range slices.Chunk(f.sessions, 300) {
		if !yield(batch) {
			break
		}
	}
	return nil
}

func (f *fake) change(by api.Operator, method, path string) error {
	f.changes = append(f.changes, by.Name+" "+method+" "+path)
	return f.err
}

func (f *fake) options() Options {
	return Options{Members: f, Services: f, Balancer: f, Sessions: f, Settings: f, Change: f.change, Asked: func(string) func(int) { return func(int) {} }, Role: api.Administrator}
}

// member is one of two, with n sessions of echo.
func member(n int) *fake {
	began := time.Now().Add(-time.Hour)
	f := &fake{
		name: "testCluster",
		self: api.Member{
			ID: "tcp://10.0.0.4:5942", Instance: "00112233445566aa", Self: true, State: api.Up, Started: began, Version: "1.0",
			Process: &api.Process{Host: "one", PID: 42}, Figures: &api.Figures{Sessions: n, BytesInTotal: 7, BytesOutTotal: 8},
			Management: []string{"ws://one.example:8000/snmp"},
		},
		others: []api.Member{{ID: "tcp://10.0.0.5:5942", Instance: "00112233445566bb", State: api.Up, Management: []string{"wss://two.example:8000/snmp"}}},
		services: []api.Service{
			{Name: "balancer", Type: "balancer", Accepts: []string{"ws://all.example:8000/echo"}, State: "up"},
			{Name: "SNMP", Type: "management.snmp", Accepts: []string{"ws://one.example:8000/snmp"}, Realm: "demo", State: "up"},
			{
				Name: "Écho/1", Type: "echo", Accepts: []string{"ws://one.example:8000/echo"}, Balances: []string{"ws://all.example:8000/echo"}, State: "up",
				Sessions: api.Kinds{WebSocket: uint64(n)}, Opened: api.Kinds{WebSocket: uint64(n) + 5}, BytesIn: 7, BytesOut: 8,
			},
			{Name: "jms", Type: "jms", State: "skipped", Accepts: []string{"ws://one.example:8000/jms"}},
		},
		targets: []api.BalancerURI{{URI: "ws://all.example:8000/echo", Targets: []api.Target{
			{URI: "ws://one.example:8000/echo", Member: "tcp://10.0.0.4:5942"}, {URI: "ws://two.example:8000/echo", Member: "tcp://10.0.0.5:5942"},
		}}},
		settings: []api.Setting{
			{Path: "cluster/name", Value: "testCluster"}, {Path: "cluster/accept", Value: "tcp://10.0.0.4:5942"}, {Path: "cluster/connect", Value: "udp://224.2.2.44:44444"},
			{Path: "service Écho/1/description", Value: "Écho"}, {Path: "service Écho/1/accept", Value: "ws://one.example:8000/echo"},
			{Path: "service Écho/1/accept-options/tcp.bind", Value: "10.0.0.4:8000"}, {Path: "service Écho/1/accept-options/ws.inactivity.timeout", Value: "30"},
			{Path: "service Écho/1/cross-site-constraint/allow-origin", Value: "http://a"}, {Path: "service Écho/1/cross-site-constraint 2/allow-origin", Value: "http://b"},
			{Path: "service SNMP/authorization-constraint/require-role", Value: "ADMINISTRATOR"},
			{Path: "security/keystore/type", Value: "JCEKS"},
			{Path: "security/realm demo/name", Value: "demo"}, {Path: "security/realm demo/description", Value: "Demo"},
			{Path: "security/realm demo/authentication/http-challenge-scheme", Value: "Application Basic"},
			{Path: "security/realm demo/authentication/login-modules/login-module/type", Value: "file"},
			{Path: "security/realm demo/authentication/login-modules/login-module/options/file", Value: "jaas-config.xml"},
			{Path: "security/realm demo/authentication/login-modules/login-module 2/type", Value: "ldap"},
		},
	}
	for i := range n {
		f.open(uint32(i+1), "joe")
	}
	return f
}

// open adds a session of echo.
func (f *fake) open(id uint32, user string) {
	f.sessions = append(f.sessions, api.Session{
		ID: id, Service: "Écho/1", Transport: "ws", Client: netip.MustParseAddrPort("10.0.0.7:4711"), User: user,
		Opened: f.self.Started.Add(time.Duration(id) * time.Millisecond), BytesIn: uint64(id), BytesOut: 2 * uint64(id),
	})
}

func (f *fake) Defaults() []api.Setting { return nil }

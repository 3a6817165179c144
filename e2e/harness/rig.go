//go:build linux

package harness

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// A Rig is a fleet whose members a test configures with XML of its own: for
// services and options that the usual fleet has no words for.
type Rig struct {
	*Fleet
	Ctx   context.Context
	Names map[string][]string // host name: addresses, beside those of the members

	Settings string // more children of the cluster element
}

// NewRig prepares n members that do not run yet.
func NewRig(t *testing.T, n int) *Rig {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute) // parts of a test may wait for others
	t.Cleanup(cancel)
	r := &Rig{Fleet: NewFleet(t, FleetSpec{Members: n}), Ctx: ctx, Names: make(map[string][]string)}
	for _, m := range r.Members {
		r.Names["balancer.example.com"] = append(r.Names["balancer.example.com"], m.IP)
	}
	return r
}

// Run starts a member with a configuration: the children of gateway-config.
// {ip}, {port} and {balancer} stand for the member's address, the port of all
// accepts and the balancer's authority.
func (r *Rig) Run(i int, xml string) *Member {
	r.T.Helper()
	m := r.Members[i]
	r.launch(m, xml)
	m.WaitFor(Started, m.Began, Patience)
	return m
}

func (r *Rig) launch(m *Member, xml string) {
	r.T.Helper()
	r.WriteConfig(m, xml)
	r.LaunchAgain(m)
}

// WriteConfig writes the file of a member as [Rig.Run] does.
func (r *Rig) WriteConfig(m *Member, xml string) {
	r.T.Helper()
	file := filepath.Join(r.Dir, m.Name+".xml")
	text := `<?xml version="1.0"?>` + "\n" + `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">` +
		strings.NewReplacer("{ip}", m.IP, "{port}", Itoa(r.Port), "{balancer}", r.Authority()).Replace(xml) + "</gateway-config>\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		r.T.Fatal(err)
	}
}

// LaunchAgain starts a member with the file that it has.
func (r *Rig) LaunchAgain(m *Member) {
	r.T.Helper()
	m.Began = 0
	if m.Process != nil {
		m.Began = m.Mark()
	}
	m.Process = Start(r.T, r.Dir, m.Name, m.Env, m.command()...)
}

// RunCluster starts all members with the same configuration and a cluster
// element, and waits until each hands out all of them.
func (r *Rig) RunCluster(xml string) {
	r.T.Helper()
	for i, m := range r.Members {
		cluster := fmt.Sprintf("<cluster><name>%s</name><accept>%s</accept>", r.Cluster, m.ID())
		for _, c := range r.Connects(i) {
			cluster += "<connect>" + c + "</connect>"
		}
		r.launch(m, cluster+"<kz:name>"+m.Name+"</kz:name>"+r.Settings+"</cluster>"+xml)
	}
	for _, m := range r.Members {
		m.WaitFor(Started, m.Began, Patience)
	}
}

// Elements renders <name>text</name> pairs.
func Elements(pairs ...string) string {
	var b strings.Builder
	for i := 0; i+1 < len(pairs); i += 2 {
		fmt.Fprintf(&b, "<%s>%s</%[1]s>", pairs[i], pairs[i+1])
	}
	return b.String()
}

// Svc renders a service with an accept on the member's address. body is what
// stands between accept and type, more what follows the type.
func Svc(name, kind, scheme, path, body, more string) string {
	return fmt.Sprintf("<service><name>%s</name><accept>%s://{ip}:{port}%s</accept>%s<type>%s</type>%s</service>\n", name, scheme, path, body, kind, more)
}

func Props(pairs ...string) string { return "<properties>" + Elements(pairs...) + "</properties>" }
func Options(pairs ...string) string {
	return "<accept-options>" + Elements(pairs...) + "</accept-options>"
}

// Resolver dials by the rig's names; what it does not know is dialled as it
// is. via, when set, is asked for another address to connect to.
func (r *Rig) Resolver(via func(addr string) string) func(ctx context.Context, network, addr string) (net.Conn, error) {
	return func(ctx context.Context, _, addr string) (net.Conn, error) {
		host, port, err := net.SplitHostPort(addr)
		if err != nil {
			return nil, err
		}
		list := r.Names[host]
		if len(list) == 0 {
			list = []string{host}
		}
		first := rand.N(len(list))
		for i := range list {
			to := net.JoinHostPort(list[(first+i)%len(list)], port)
			if via != nil {
				to = via(to)
			}
			var c net.Conn
			if c, err = new(net.Dialer).DialContext(ctx, "tcp4", to); err == nil {
				return c, nil
			}
		}
		return nil, err
	}
}

// Server is a TCP server of the test. Its connections end with the test, and
// it may be stopped and started again on the same address.
type Server struct {
	T      *testing.T
	Addr   string
	Handle func(net.Conn)
	L      net.Listener
	Conns  chan net.Conn
}

// NewServer serves each connection by handle on a goroutine.
func NewServer(t *testing.T, ip string, handle func(net.Conn)) *Server {
	t.Helper()
	s := &Server{T: t, Addr: ip + ":0", Handle: handle}
	s.Start()
	t.Cleanup(s.Stop)
	return s
}

func (s *Server) Start() {
	s.T.Helper()
	l, err := net.Listen("tcp4", s.Addr)
	if err != nil {
		s.T.Fatal(err)
	}
	s.L, s.Addr, s.Conns = l, l.Addr().String(), make(chan net.Conn, 4096)
	go s.accept(l, s.Conns)
}

func (s *Server) accept(l net.Listener, conns chan net.Conn) {
	for {
		c, err := l.Accept()
		if err != nil {
			close(conns)
			return
		}
		select {
		case conns <- c:
			go s.Handle(c)
		default:
			c.Close()
		}
	}
}

// Stop refuses new connections and resets the present ones.
func (s *Server) Stop() {
	if s.L == nil {
		return
	}
	closeListener(s.L)
	s.L = nil
	for c := range s.Conns {
		c.(*net.TCPConn).SetLinger(0)
		c.Close()
	}
}

// CPU is the processor time of the process so far.
func (p *Process) CPU() time.Duration {
	p.T.Helper()
	b, err := os.ReadFile(filepath.Join("/proc", Itoa(p.Cmd.Process.Pid), "stat"))
	if err != nil {
		p.T.Fatal(err)
	}
	fields := strings.Fields(string(b[strings.LastIndexByte(string(b), ')')+1:]))
	return time.Duration(Atoi(p.T, fields[11])+Atoi(p.T, fields[12])) * 10 * time.Millisecond
}

// Peak samples the resident memory until stop is called, which answers the
// highest value seen, in bytes.
func (p *Process) Peak() (stop func() int64) {
	quit, result := make(chan struct{}), make(chan int64, 1)
	file := filepath.Join("/proc", Itoa(p.Cmd.Process.Pid), "statm")
	go func() {
		highest := int64(0)
		tick := time.NewTicker(20 * time.Millisecond)
		defer tick.Stop()
		for {
			var size, pages int64
			if b, err := os.ReadFile(file); err == nil {
				fmt.Sscan(string(b), &size, &pages)
			}
			highest = max(highest, pages*int64(os.Getpagesize()))
			select {
			case <-quit:
				result <- highest
				return
			case <-tick.C:
			}
		}
	}()
	end := sync.OnceValue(func() int64 {
		close(quit)
		return <-result
	})
	p.T.Cleanup(func() { end() })
	return end
}

// Deadline is when patience ends.
func Deadline() time.Time { return time.Now().Add(Patience) }

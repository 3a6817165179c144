package members

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"net/textproto"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// maxProbeResponse is the maximum number of bytes that a probe reads of a response.
const maxProbeResponse = 1024

// A probeResult is the result of probing one client port.
type probeResult struct {
	endpoint balance.Door
	leadsTo  string // the ID of the wrong member that responded, or ""
	err      error
}

// probePorts probes each client port of a member.
func (r *prober) probePorts(c balance.Contact) memberProbeResult {
	a := memberProbeResult{member: c.Member}
	for i := range c.Doors {
		p := r.probe(c, i)
		a.results = append(a.results, p)
		a.any = a.any || p.err == nil
		if p.err != nil {
			a.err = p.err
		}
	}
	return a
}

// probe checks which member responds at port number i in c's list. If it is the wrong member, probe repeats the request
// with the path of a target, because a load balancer may route by path, or the two members may share the target.
func (r *prober) probe(c balance.Contact, i int) probeResult {
	p := probeResult{endpoint: c.Doors[i]}
	addr, err := r.addressOf(p.endpoint)
	if p.err = err; err != nil {
		return p
	}
	for _, path := range []string{"*", c.Paths[i]} {
		var tag string
		tag, p.err = r.sendProbe(addr, p.endpoint, path)
		if p.leadsTo = r.identify(tag); p.leadsTo == "" || p.leadsTo == c.Member {
			p.leadsTo = ""
			break
		}
	}
	return p
}

// Try probes a client port. A response from any member counts as success.
func (r *prober) Try(d balance.Door) error {
	addr, err := r.addressOf(d)
	if err == nil {
		_, err = r.sendProbe(addr, d, "*")
	}
	return err
}

func (r *prober) addressOf(d balance.Door) (netip.AddrPort, error) {
	addr, ok := r.dial.Address(d.Host, d.Port)
	if !ok {
		return addr, fmt.Errorf("the address of %s is not known", d.Host)
	}
	return addr, nil
}

// sendProbe sends an OPTIONS request to a client port, and returns the [front.MemberHeader] of the response, if any. It
// waits for a response, because the kernel keeps accepting connections for a stopped process.
//
// Over TLS, the first byte of the handshake counts as a response, since a busy member may be slow with the rest and
// still serve its clients. So does a rejected handshake, since the member may require a client certificate. The
// server's certificate is not verified, because the probe sends nothing secret.
func (r *prober) sendProbe(addr netip.AddrPort, d balance.Door, path string) (tag string, err error) {
	c, err := r.connect(addr)
	if err != nil {
		return "", err
	}
	defer c.Close()
	probe := &probeConn{Conn: c}
	if c = probe; d.Secure {
		c = tls.Client(c, &tls.Config{ServerName: d.Host, InsecureSkipVerify: true, ClientSessionCache: r.tickets})
	}
	host := net.JoinHostPort(d.Host, strconv.Itoa(int(d.Port)))
	if _, err = fmt.Fprintf(c, "OPTIONS %s HTTP/1.1\r\nHost: %s\r\n%s: Y\r\n\r\n", path, host, front.ProbeHeader); err == nil {
		tag, err = readMemberTag(c)
	}
	if probe.responded || d.Secure && !errors.Is(err, os.ErrDeadlineExceeded) {
		return tag, nil
	}
	return "", err
}

func readMemberTag(c net.Conn) (string, error) {
	response := textproto.NewReader(bufio.NewReaderSize(io.LimitReader(c, maxProbeResponse), maxProbeResponse))
	if _, err := response.ReadLine(); err != nil {
		return "", err
	}
	header, err := response.ReadMIMEHeader()
	return header.Get(front.MemberHeader), err
}

// memberWithTag returns the ID of the member whose [front.MemberTag] is tag, or "" if there is none.
func (s *State) memberWithTag(tag string) string {
	if s.Joined == nil || tag == "" {
		return ""
	}
	for _, m := range s.Joined.Members() {
		if front.MemberTag(m.Instance) == tag {
			return m.ID
		}
	}
	return ""
}

func (r *prober) connect(addr netip.AddrPort) (net.Conn, error) {
	if r.transport != nil {
		return r.transport.DialTimeout(addr.String(), probeTimeout)
	}
	ctx, cancel := runclock.WithTimeout(r.tasks.Ctx, probeTimeout)
	defer cancel()
	return r.dial.Names.Dial(ctx, new(net.Dialer), "tcp", addr)
}

// A probeConn records whether the probed member has sent any data. Its timeout starts at the first read, so that delays
// in this process do not count against the probed member.
type probeConn struct {
	net.Conn
	responded bool
	deadline  time.Time // in runclock time
}

func (c *probeConn) Read(p []byte) (int, error) {
	if !c.responded {
		c.deadline = runclock.Now().Add(probeTimeout)
	}
	for {
		_ = c.SetDeadline(time.Now().Add(runclock.Until(c.deadline)))
		n, err := c.Conn.Read(p)
		if !errors.Is(err, os.ErrDeadlineExceeded) || runclock.Until(c.deadline) <= 0 {
			c.responded = c.responded || n > 0
			return n, err
		}
	}
}

// Check probes the client ports of all other members, and reports the unreachable ones to [admin.Doctor].
func (r *prober) Check(context.Context) []api.Finding {
	var (
		mu     sync.Mutex
		probes sync.WaitGroup
		list   []api.Finding
	)
	for _, c := range r.table.Contacts() {
		for _, d := range c.Doors {
			probes.Go(func() {
				if err := r.panics.Run("probe of a client port", func() error { return r.Try(d) }); err != nil {
					mu.Lock()
					defer mu.Unlock()
					list = append(list, report.Finding(api.Critical, "open that port in the firewalls between the members, and check that the name resolves to the member",
						"clients sent to %s cannot connect to port %d of %s: %v", c.Member, d.Port, d.Host, err))
				}
			})
		}
	}
	probes.Wait()
	return list
}

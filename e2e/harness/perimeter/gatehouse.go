//go:build linux

package perimeter

import (
	"net"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A Gatehouse is one outer and one inner gateway, with several loops each, whose services are joined by kz:reverse.
type Gatehouse struct {
	*DMZ
	Outer, Inner *harness.Member
	Place        string // the meeting place
	Behind       string // the address of back ends
}

func NewGatehouse(t *testing.T) *Gatehouse {
	t.Helper()
	d := NewDMZ(t, 1, 1)
	return &Gatehouse{DMZ: d, Outer: d.Members[0], Inner: d.Inner[0], Place: "ws://" + d.MeetAddr(d.Members[0]) + "/tunnel", Behind: d.Network + ".240"}
}

// Outside is an outer service that connects to name. more are further children, of which connect-options are merged.
func (g *Gatehouse) Outside(kind, accept, name string, more ...string) string {
	return g.reversed("connect-options", harness.Elements("name", accept, "accept", accept, "connect", name), kind, more)
}

// Inside is an inner service that accepts name, and connects to back unless that is empty.
func (g *Gatehouse) Inside(kind, name, back string, more ...string) string {
	head := harness.Elements("name", name, "accept", name)
	if back != "" {
		head += harness.Elements("connect", back)
	}
	return g.reversed("accept-options", head, kind, more)
}

func (g *Gatehouse) reversed(block, head, kind string, more []string) string {
	xml, tag := strings.Join(more, ""), "<"+block+">"
	if !strings.Contains(xml, tag) {
		xml += harness.Elements(block, "")
	}
	return harness.Elements("service", head+harness.Elements("type", kind)+strings.Replace(xml, tag, tag+harness.Elements("kz:reverse", g.Place), 1)) + "\n"
}

func ConnectOptions(pairs ...string) string {
	return harness.Elements("connect-options", harness.Elements(pairs...))
}

// Open starts both gateways.
func (g *Gatehouse) Open(outer, inner string) {
	g.T.Helper()
	g.Up(g.Outer, LoopsOf(3)+outer)
	g.Up(g.Inner, LoopsOf(2)+inner)
	g.Outer.WaitFor("name bound", 0, harness.Patience)
}

// NewAddr is another address for the outer gateway to accept at.
func (g *Gatehouse) NewAddr() string { return g.Outer.IP + ":" + harness.Itoa(harness.FreePort()) }

// Socket connects a client by tcp4 or udp4.
func (g *Gatehouse) Socket(network, addr string) net.Conn {
	g.T.Helper()
	c, err := net.DialTimeout(network, addr, harness.DialTime)
	if err != nil {
		g.T.Fatal(err)
	}
	g.T.Cleanup(func() { c.Close() })
	return c
}

// ReloadUnnoticed reloads a gateway, which has to foresee and to tell that it closes nobody.
func (g *Gatehouse) ReloadUnnoticed(m *harness.Member) {
	g.T.Helper()
	if said := m.Operate(harness.Kzfast(g.T), "reload", "--dry-run"); strings.Contains(said, `"code"`) {
		g.T.Errorf("%s foresees: %s", m.Name, said)
	}
	if said := m.Command("reload"); !strings.Contains(said, "none closed") {
		g.T.Errorf("%s: %s", m.Name, said)
	}
}

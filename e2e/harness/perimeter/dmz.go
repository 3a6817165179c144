//go:build linux

package perimeter

import (
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A DMZ is outer gateways, which are the members of its rig, and inner ones that connect to them.
//
//	client ──▶ outer ◀── tunnel ── inner ──▶ its office
type DMZ struct {
	*harness.Rig
	Inner   []*harness.Member
	Offices map[*harness.Member]*office

	Meet, Raw int            // ports of meeting places, and of the outer accepts for TCP
	Dial      harness.Dialer // of clients

	Around func(m *harness.Member, argv ...string) []string // the command that runs argv on the host of m; nil for this host
}

// NewDMZ prepares gateways that do not run yet.
func NewDMZ(t *testing.T, outer, inner int) *DMZ {
	t.Helper()
	d := DMZOf(harness.NewRig(t, outer), inner)
	for _, m := range d.Inner {
		d.Offices[m] = NewOffice(t, m)
	}
	return d
}

// DMZOf gives the members of r inner gateways, which have no offices yet.
func DMZOf(r *harness.Rig, inner int) *DMZ {
	d := &DMZ{Rig: r, Offices: make(map[*harness.Member]*office), Meet: harness.FreePort(), Raw: harness.FreePort(), Dial: harness.Plain}
	for i, m := range r.Members {
		m.Name = "outer-" + harness.Itoa(i+1)
	}
	for i := range inner {
		d.Inner = append(d.Inner, &harness.Member{F: r.Fleet, Name: "inner-" + harness.Itoa(i+1), IP: r.Network + "." + harness.Itoa(51+i)})
	}
	r.T.Cleanup(func() { r.Members = d.Gateways() }) // the fleet reports on the logs of all
	return d
}

func (d *DMZ) Gateways() []*harness.Member { return slices.Concat(d.Members, d.Inner) }

// Configure writes the file of a gateway. {meet} and {raw} stand for these ports, beside what [rig.run] fills in.
func (d *DMZ) Configure(m *harness.Member, xml string) {
	d.T.Helper()
	xml = strings.NewReplacer("{ip}", m.IP, "{port}", harness.Itoa(d.Port), "{balancer}", d.Authority(), "{meet}", harness.Itoa(d.Meet), "{raw}", harness.Itoa(d.Raw)).Replace(xml)
	xml = connectOptions.ReplaceAllStringFunc(xml, allowOpenTunnel)
	d.File(m.Name+".xml", `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">`+"\n"+xml+"</gateway-config>\n")
}

var (
	connectOptions = regexp.MustCompile(`(?s)<connect-options>.*?</connect-options>`)
	bindPolicy     = regexp.MustCompile(`<kz:reverse\.(key|from)>|verify-client>required`)
)

// allowOpenTunnel lets anyone bind a tunnel name, unless its connect options say who may.
func allowOpenTunnel(options string) string {
	if bindPolicy.MatchString(options) {
		return options
	}
	return strings.Replace(options, "</kz:reverse>", "</kz:reverse>"+harness.Elements("kz:reverse.from", "*"), 1)
}

// File writes a file beside the configurations, and answers its path.
func (d *DMZ) File(name, text string) string {
	d.T.Helper()
	path := filepath.Join(d.Dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		d.T.Fatal(err)
	}
	return path
}

// Up starts a gateway with a configuration.
func (d *DMZ) Up(m *harness.Member, xml string, args ...string) *harness.Member {
	d.T.Helper()
	d.Configure(m, xml)
	d.UpAgain(m, args...)
	return m
}

// UpAgain starts a gateway with the file that it has. The proxies of this machine are not for it.
func (d *DMZ) UpAgain(m *harness.Member, args ...string) {
	d.T.Helper()
	if m.Began = 0; m.Process != nil {
		m.Began = m.Mark()
	}
	argv := append([]string{m.Runs(), "-config", filepath.Join(d.Dir, m.Name+".xml")}, args...)
	if d.Around != nil {
		argv = d.Around(m, argv...)
	}
	env := append([]string{"HTTP_PROXY=", "HTTPS_PROXY=", "http_proxy=", "https_proxy="}, m.Env...)
	m.Process = harness.Start(d.T, d.Dir, m.Name, env, argv...)
	m.WaitFor(harness.Started, m.Began, harness.Patience)
}

// UpCluster starts the outer gateways as a cluster.
func (d *DMZ) UpCluster(xml string) {
	d.T.Helper()
	for i, m := range d.Members {
		cluster := harness.Elements("name", d.Cluster, "accept", m.ID())
		for _, c := range d.Connects(i) {
			cluster += harness.Elements("connect", c)
		}
		d.Up(m, harness.Elements("cluster", cluster+harness.Elements("kz:name", m.Name)+d.Settings)+xml)
	}
}

// A Crossing writes the options that move one layer of a URI, such as http, into tunnels.
type Crossing func(layer string) string

// ByKzReverse is the option of kzfast.
func ByKzReverse(place string) Crossing {
	return func(string) string { return harness.Elements("kz:reverse", place) }
}

// BySocks are those of KAAZING Gateway. Without a transport the socks URI is the meeting place.
func BySocks(socks, transport string) Crossing {
	return func(layer string) string {
		text := harness.Elements(layer+".transport", socks, "socks.mode", "reverse")
		if transport != "" {
			text += harness.Elements("socks.transport", transport)
		}
		return text
	}
}

// With adds options.
func (c Crossing) With(pairs ...string) Crossing {
	return func(layer string) string { return c(layer) + harness.Elements(pairs...) }
}

// LayerOf is the topmost layer of a URI that can be moved.
func LayerOf(uri string) string {
	scheme, _, _ := strings.Cut(uri, ":")
	if slices.Contains([]string{"tcp", "udp", "pipe"}, scheme) {
		return scheme
	}
	return "http"
}

// Outward is an outer proxy that connects to name. more stands before its type.
func (c Crossing) Outward(accept, name, more string) string {
	return harness.Elements("service", harness.Elements("name", "to "+name, "accept", accept, "connect", name)+more+harness.Elements("type", "proxy", "connect-options", c(LayerOf(name)))) + "\n"
}

// Inward is an inner proxy that accepts name, or an echo if it has no back end.
func (c Crossing) Inward(name, back string) string {
	kind := harness.Elements("connect", back, "type", "proxy")
	if back == "" {
		kind = harness.Elements("type", "echo")
	}
	return harness.Elements("service", harness.Elements("name", "from "+name, "accept", name)+kind+harness.Elements("accept-options", c(LayerOf(name)))) + "\n"
}

// The names by which most tests reach an office. No resolver knows their host.
const (
	OfficeChat   = "ws://office.invalid/chat"
	OfficeLedger = "tcp://office.invalid:5432"
)

// ShopFront are the outer services for both: /echo at the port of the fleet, and TCP at {raw}.
func (c Crossing) ShopFront() string {
	return c.Outward("ws://{ip}:{port}/echo", OfficeChat, "") + c.Outward("tcp://{ip}:{raw}", OfficeLedger, "")
}

// BalancedFront is the same with the balancer of the fleet.
func (c Crossing) BalancedFront() string {
	return FleetBalancer + c.Outward("ws://{ip}:{port}/echo", OfficeChat, BalanceOfFleet) + c.Outward("tcp://{ip}:{raw}", OfficeLedger, "")
}

const (
	FleetBalancer  = "<service><name>balancer</name><accept>ws://{balancer}/echo</accept><type>balancer</type><accept-options><ws.bind>{ip}:{port}</ws.bind></accept-options></service>\n"
	BalanceOfFleet = "<balance>ws://{balancer}/echo</balance>"
)

// BackRooms are the inner services for both.
func (c Crossing) BackRooms(o *office) string {
	return c.Inward(OfficeChat, "ws://"+o.Chat.Addr+"/") + c.Inward(OfficeLedger, "tcp://"+o.Ledger.Addr)
}

// UpInner starts every inner gateway with the services of its office.
func (d *DMZ) UpInner(c Crossing, more string) {
	d.T.Helper()
	for _, m := range d.Inner {
		d.Up(m, c.BackRooms(d.Offices[m])+more)
	}
}

// An office is the back ends of one inner gateway. Both echo, but chat answers [whoIsThere] with that gateway's name.
type office struct {
	Chat, Ledger *harness.Server // WebSocket and TCP
	Present      atomic.Int64
	Visits       atomic.Int64 // clients that have said something, to either
}

const WhoIsThere = "who is there?"

func NewOffice(t *testing.T, m *harness.Member) *office {
	t.Helper()
	o := new(office)
	o.Chat = harness.WSBackend(t, m.IP, func(_ *http.Request, c *harness.WSConn) {
		for first := true; ; first = false {
			head, p, err := c.RawFrame()
			if err != nil {
				return
			}
			if first {
				o.Visits.Add(1)
				o.Present.Add(1)
				defer o.Present.Add(-1)
			}
			switch {
			case head&0x0f == harness.OpClose:
				c.Reply(head, p)
				return
			case head&0x0f == harness.OpPing:
				c.Reply(0x80|harness.OpPong, p)
			case string(p) == WhoIsThere:
				c.Reply(head, []byte(m.Name))
			default:
				c.Reply(head, p)
			}
		}
	})
	o.Ledger = harness.NewServer(t, m.IP, func(c net.Conn) {
		var first [1]byte
		if n, _ := c.Read(first[:]); n > 0 {
			o.Visits.Add(1)
			_, _ = c.Write(first[:])
		}
		harness.TCPEcho(c)
	})
	return o
}

// PemStores renders a key store and a trust store of the given authorities; either may be missing.
func (d *DMZ) PemStores(store string, authorities ...string) string {
	d.T.Helper()
	var xml, trusted string
	if store != "" {
		xml = harness.Elements("keystore", harness.Elements("type", "PEM", "file", store))
	}
	for _, file := range authorities {
		trusted += string(harness.ReadFile(d.T, file))
	}
	if trusted != "" {
		xml += harness.Elements("truststore", harness.Elements("type", "PEM", "file", d.File("trusted-"+rand.Text()+".pem", trusted)))
	}
	return harness.Elements("security", xml)
}

func LoopsOf(n int) string {
	return harness.Elements("kz:gateway", harness.Elements("kz:loops", harness.Itoa(n)))
}

// RawAddr is where an outer gateway takes TCP.
func (d *DMZ) RawAddr(outer *harness.Member) string { return fmt.Sprintf("%s:%d", outer.IP, d.Raw) }

// MeetAddr is the socket of its meeting place.
func (d *DMZ) MeetAddr(outer *harness.Member) string { return fmt.Sprintf("%s:%d", outer.IP, d.Meet) }

// BehindBox starts the outer gateway with a meeting place at a middlebox, and the inner ones.
func (d *DMZ) BehindBox(spec MiddleboxSpec, scheme string) *Middlebox {
	d.T.Helper()
	spec.To = []string{d.MeetAddr(d.Members[0])}
	box := d.Middlebox(spec)
	store, authority := harness.MakeCertificate(d.T, d.Network+".250")
	by := ByKzReverse(scheme + "://" + box.Addr)
	d.Up(d.Members[0], by.With("tcp.bind", "{ip}:{meet}").ShopFront()+d.PemStores(store))
	d.UpInner(by, d.PemStores("", authority))
	d.AllJoined()
	return box
}

// Roaming starts an outer cluster whose members have meeting places of their own, and inner gateways that are told of
// the first one only.
func (d *DMZ) Roaming() {
	d.T.Helper()
	d.UpCluster(ByKzReverse("ws://{ip}:{meet}/tunnel").BalancedFront())
	d.UpInner(ByKzReverse("ws://"+d.MeetAddr(d.Members[0])+"/tunnel"), "")
	d.AllJoined()
	d.HandsOut(d.Members...)
}

// FilesInside is how many files the inner gateways keep open. The least of some looks leaves out the connections with
// which they search for more outer gateways.
func (d *DMZ) FilesInside() (sum int) {
	for _, m := range d.Inner {
		least := m.Files()
		for range 5 {
			time.Sleep(50 * time.Millisecond)
			least = min(least, m.Files())
		}
		sum += least
	}
	return sum
}

//go:build linux

package operations

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	number "math/big"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A patient is a set-up with a fault, which the first of its members must find.
type patient struct {
	name    string
	finding string // part of what it says
	remedy  string // part of what it tells to do
	members []string
	wrap    string                                  // a shell command before the gateway's
	hosts   bool                                    // each member has a host of its own
	prepare func(t *testing.T, dir, network string) // files and servers around the members
}

// ownPorts writes the ports of this run in place of the usual ones, which a gateway of this machine may have on
// all addresses.
var ownPorts = sync.OnceValue(func() *strings.Replacer {
	return strings.NewReplacer("5942", harness.Itoa(harness.FreePort()), "8001", harness.Itoa(harness.FreePort()))
})

// clusterOf is a cluster element of member n, which looks for the other one.
func clusterOf(n int, more string) string {
	return fmt.Sprintf(`<cluster><name>ward</name><accept>tcp://{net}.%d:5942</accept><connect>tcp://{net}.%d:5942</connect>%s</cluster>`, n, 3-n, more)
}

func echoOf(n int, more string) string {
	return fmt.Sprintf(`<service><name>echo</name><accept>ws://{net}.%d:8001/echo</accept>%s<type>echo</type></service>`, n, more)
}

const (
	balancerElement = `<service><name>balancer</name><accept>ws://{net}.9:8001/echo</accept><type>balancer</type></service>`
	balanceElement  = `<balance>ws://{net}.9:8001/echo</balance>`
	inGroup         = `<cluster><name>ward</name><accept>tcp://{net}.%d:5942</accept><connect>udp://224.2.77.44:44444</connect><kz:multicast.interface>%s</kz:multicast.interface></cluster>`
)

var patients = []patient{
	{name: "another key", finding: "a different cluster key", remedy: "same key file", prepare: makeKeys, members: []string{
		clusterOf(1, "<kz:key-file>one.key</kz:key-file>") + echoOf(1, ""), clusterOf(2, "<kz:key-file>two.key</kz:key-file>") + echoOf(2, "")}},
	{name: "another cluster name", finding: "a different cluster name", remedy: "same <name>", members: []string{
		clusterOf(1, "") + echoOf(1, ""), strings.Replace(clusterOf(2, ""), "ward", "word", 1) + echoOf(2, "")}},
	{name: "nobody at a seed", finding: "no gateway listens at", remedy: "start the member there", members: []string{clusterOf(1, "") + echoOf(1, "")}},
	{name: "duplicate name", finding: "have the name twin", remedy: "a unique <kz:name>", members: []string{
		clusterOf(1, "<kz:name>twin</kz:name>") + balancerElement + echoOf(1, balanceElement), clusterOf(2, "<kz:name>twin</kz:name>") + strings.Replace(balancerElement, "</type>", "</type><accept-options><ws.bind>{net}.8:8001</ws.bind></accept-options>", 1) + echoOf(2, balanceElement)}},
	{name: "few files", finding: "limited to 1000 open files", remedy: "LimitNOFILE", wrap: "ulimit -n 1000;", members: []string{echoOf(1, "")}},
	{name: "expired certificate", finding: "expired on", remedy: "renew it", prepare: makeExpired, members: []string{
		`<security><keystore><type>PEM</type><file>expired.pem</file></keystore></security>` + strings.Replace(echoOf(1, ""), "ws:", "wss:", 1)}},
	{name: "UDP blocked", finding: "over TCP but not UDP", remedy: "for UDP too", prepare: forwardTCP, members: []string{
		strings.Replace(clusterOf(1, ""), "{net}.2", "{net}.3", 1) + echoOf(1, ""), clusterOf(2, "<kz:advertise>{net}.3:5942</kz:advertise>") + echoOf(2, "")}},
	{name: "multicast on another interface", finding: "no other member announces itself", remedy: "<kz:multicast.interface>", hosts: true, members: []string{
		fmt.Sprintf(inGroup, 1, "lo") + echoOf(1, ""), fmt.Sprintf(inGroup, 2, "eth0") + echoOf(2, "")}},
	{name: "back end gone", finding: "the backend of service echo is down", remedy: "start it", members: []string{
		`<service><name>echo</name><accept>ws://{net}.1:8001/echo</accept><connect>tcp://{net}.1:9</connect><type>proxy</type><properties><maximum.recovery.interval>1</maximum.recovery.interval></properties></service>`}},
	{name: "client port closed", finding: "cannot connect to port 8001", remedy: "open that port", members: []string{
		clusterOf(1, "") + balancerElement + echoOf(1, balanceElement),
		clusterOf(2, "") + strings.Replace(balancerElement, "</type>", "</type><accept-options><ws.bind>{net}.8:8001</ws.bind></accept-options>", 1) +
			strings.Replace(echoOf(2, balanceElement), "</type>", "</type><accept-options><ws.bind>{net}.4:8001</ws.bind></accept-options>", 1)}},
	{name: "unknown host", finding: "does not resolve", remedy: "hosts files", members: []string{
		`<service><name>echo</name><accept>ws://nowhere.invalid:8001/echo</accept><type>echo</type><accept-options><ws.bind>{net}.1:8001</ws.bind></accept-options></service>`}},
	{name: "configurations differ", finding: "different configurations", remedy: "same settings", members: []string{
		clusterOf(1, "") + echoOf(1, ""), clusterOf(2, "") + strings.Replace(echoOf(2, ""), "</type>", "</type><accept-options><ws.inactivity.timeout>1 min</ws.inactivity.timeout></accept-options>", 1)}},
	{name: "nobody to serve", finding: "no member serves clients of", remedy: "<balance>", members: []string{
		balancerElement + `<service><name>echo</name><accept>ws://{net}.1:8001/echo</accept><connect>tcp://{net}.1:9</connect>` + balanceElement + `<type>proxy</type><properties><maximum.recovery.interval>1</maximum.recovery.interval></properties></service>`}},
}

// TestDoctor starts broken set-ups and waits until the first member of each has found
// what is wrong and says what to do.
func TestDoctor(t *testing.T) {
	t.Parallel()
	sockets := make([]string, len(patients))
	for i, p := range patients { // all at once: some faults take seconds to show
		sockets[i] = p.start(t)
	}
	for i, p := range patients {
		t.Run(p.name, func(t *testing.T) { p.examine(t, sockets[i]) })
	}
}

// start runs the members and gives the admin socket of the first.
func (p *patient) start(t *testing.T) (socket string) {
	dir, network := harness.TestFolder(t), harness.FreeNetwork(t)
	if p.prepare != nil {
		p.prepare(t, dir, network)
	}
	var l *harness.Lab
	if p.hosts {
		l = harness.NewLab(t, len(p.members))
		network = l.Network
	}
	for i, body := range p.members {
		name := fmt.Sprintf("member-%d", i+1)
		at := filepath.Join(dir, name)
		file := `<gateway-config xmlns="http://xmlns.kaazing.org/2014/09/gateway" xmlns:kz="urn:kzfast:config:1">` + strings.ReplaceAll(ownPorts().Replace(body), "{net}", network) +
			`<kz:gateway><kz:admin.socket>` + at + `.sock</kz:admin.socket></kz:gateway></gateway-config>`
		if err := os.WriteFile(at+".xml", []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		argv := []string{"sh", "-c", p.wrap + ` exec "$0" -config "$1"`, harness.Kzfast(t), at + ".xml"}
		if l != nil {
			argv = append([]string{"ip", "netns", "exec", l.Namespace(i)}, argv...)
		}
		harness.Start(t, dir, name, nil, argv...)
	}
	return filepath.Join(dir, "member-1.sock")
}

func (p *patient) examine(t *testing.T, socket string) {
	var last string
	found := harness.Holds(harness.Patience, func() bool {
		last = findings(t, socket)
		for line := range strings.Lines(last) {
			if strings.Contains(line, ownPorts().Replace(p.finding)) && strings.Contains(line, p.remedy) {
				return true
			}
		}
		return false
	})
	if !found {
		t.Errorf("no finding with %q and %q in\n%s", p.finding, p.remedy, last)
	}
}

// findings asks the member behind a socket, and gives a line for each fault.
func findings(t *testing.T, socket string) string {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}}}
	res, err := client.Get("http://member/api/v1/doctor")
	if err != nil {
		return err.Error() // it may not listen yet
	}
	defer res.Body.Close()
	var answer struct {
		Items []struct{ Severity, Check, Text, Remedy string }
	}
	if err := json.NewDecoder(res.Body).Decode(&answer); err != nil {
		t.Error(err)
	}
	var b strings.Builder
	for _, f := range answer.Items {
		if f.Severity != "" {
			fmt.Fprintf(&b, "%s: %s: %s; %s\n", f.Severity, f.Check, f.Text, f.Remedy)
		}
	}
	return b.String()
}

func makeKeys(t *testing.T, dir, _ string) {
	for _, name := range []string{"one.key", "two.key"} {
		harness.Output(t, exec.Command(harness.Kzfast(t), "keys", "--make", filepath.Join(dir, name)))
	}
}

// makeExpired signs a certificate that ended yesterday.
func makeExpired(t *testing.T, dir, network string) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	c := &x509.Certificate{SerialNumber: number.NewInt(1), NotBefore: now.Add(-48 * time.Hour), NotAfter: now.Add(-24 * time.Hour), IPAddresses: []net.IP{net.ParseIP(network + ".1")}}
	cert, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})...)
	if err := os.WriteFile(filepath.Join(dir, "expired.pem"), text, 0o600); err != nil {
		t.Fatal(err)
	}
}

// forwardTCP lets TCP through to the cluster port of the second member, at an address
// where nobody hears UDP.
func forwardTCP(t *testing.T, _, network string) {
	l, err := net.Listen("tcp", ownPorts().Replace(network+".3:5942"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			from, err := l.Accept()
			if err != nil {
				return
			}
			to, err := net.Dial("tcp", ownPorts().Replace(network+".2:5942"))
			if err != nil {
				from.Close()
				continue
			}
			for _, way := range [][2]net.Conn{{from, to}, {to, from}} {
				go func() {
					_, _ = io.Copy(way[0], way[1])
					from.Close()
					to.Close()
				}()
			}
		}
	}()
}

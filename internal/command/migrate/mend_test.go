package migrate

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

// A service whose login cannot be kept is switched off, not opened.
func TestLoginsStayClosed(t *testing.T) {
	const service = `<service><name>orders</name><accept>ws://localhost:8000/orders</accept><type>echo</type>`
	const end = `</service><service><name>echo</name><accept>ws://localhost:8000/echo</accept><type>echo</type></service>`
	realm := func(scheme, module string) string {
		return `<security><realm><name>r</name><authentication><http-challenge-scheme>` + scheme + `</http-challenge-scheme><login-modules><login-module><type>` +
			module + `</type><success>required</success></login-module></login-modules></authentication></realm></security>`
	}
	const constraint = `<authorization-constraint><require-role>TRADER</require-role></authorization-constraint>`
	for name, body := range map[string]string{
		"Java":           service + "<realm-name>r</realm-name>" + constraint + end + realm("Basic", "class:com.example.Login"),
		"Kerberos":       service + "<realm-name>r</realm-name>" + constraint + end + realm("Negotiate", "kerberos5"),
		"several realms": service + "<accept-options><http.realm>a b</http.realm></accept-options>" + end,
		"unknown option": service + "<accept-options><tcp.realm>r</tcp.realm></accept-options>" + end,
	} {
		text := `<gateway-config xmlns="http://xmlns.kaazing.org/2014/09/gateway">` + body + `</gateway-config>`
		p := run([]Source{{Name: "gateway.xml", Text: []byte(text)}}, conf.Options{}, nil)
		if got := strings.Join(p.Files[0].Running, " "); got != "echo" {
			t.Errorf("%s: %q run in\n%s", name, got, p.Files[0].New)
		}
		if k := p.Worst(); k != Gone && k != Look {
			t.Errorf("%s: the worst finding is of kind %d", name, k)
		}
	}
	// Before 2012 the realm of a service stood in <session>.
	text := `<gateway-config xmlns="http://xmlns.kaazing.com/gateway-config/excalibur"><service><accept>ws://localhost:8000/orders</accept><type>echo</type>` +
		strings.ReplaceAll(constraint, "authorization", "auth") + `</service></gateway-config>`
	if p := run([]Source{{Name: "gateway.xml", Text: []byte(text)}}, conf.Options{}, nil); len(p.Files[0].Running) > 0 {
		t.Errorf("without a session the service is open:\n%s", p.Files[0].New)
	}
}

// The two sides of Enterprise Shield keep their options, and are not taken for members of one cluster.
func TestBothSidesOfAMeetingPlace(t *testing.T) {
	const options = `<pipe.transport>socks://dmz.example.com</pipe.transport><socks.mode>reverse</socks.mode><socks.transport>wsn://dmz.example.com/in</socks.transport>`
	side := func(name, uris, block string) Source {
		return Source{Name: name, Text: []byte(`<gateway-config xmlns="http://xmlns.kaazing.org/2014/09/gateway"><service><name>orders</name>` + uris +
			`<type>proxy</type><` + block + `>` + options + `</` + block + `></service></gateway-config>`)}
	}
	p := run([]Source{
		side("outer.xml", `<accept>tcp://localhost:7000</accept><connect>pipe://orders</connect>`, "connect-options"),
		side("inner.xml", `<accept>pipe://orders</accept><connect>tcp://localhost:7001</connect>`, "accept-options"),
	}, conf.Options{}, nil)
	for _, f := range p.Files {
		if got := strings.Join(f.Running, " "); got != "orders" || !strings.Contains(f.New, options) {
			t.Errorf("%q run in\n%s", got, f.New)
		}
	}
	if len(p.Findings) != 1 || p.Worst() != Advice || !strings.Contains(p.Findings[0].What, "anybody who reaches") {
		t.Errorf("findings: %+v; want the advice to close the meeting place", p.Findings)
	}
}

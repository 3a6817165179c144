package draft

import (
	"embed"
	"encoding/xml"
	"strings"
	"text/template"
)

// A Plan is what the answers come to. Behind and Firewall are answered first, then Front, then what concerns
// both, then Hosts.
type Plan struct {
	Origins []string // of web pages that may connect
	Members []string // addresses of the hosts; none for one host
	Storage string   // folder for certificates that are obtained; "" is one beside the configuration
	// Firewall says that the gateway cannot connect to the server: a second gateway runs beside that, and connects out.
	Firewall bool
	// Wildcard allows a front that takes every host name, for those who have no file to write it into.
	Wildcard bool

	handover    string // value of kz:handover; "" none
	back        backEnd
	front       front
	certificate certificate
}

// KeyFile is the cluster key's name, beside the configuration of several hosts.
const KeyFile = "cluster.key"

//go:embed *.xml
var texts embed.FS

var pages = template.Must(template.New("").Funcs(template.FuncMap{"x": escaped}).ParseFS(texts, "*.xml"))

func escaped(s string) (string, error) {
	var b strings.Builder
	err := xml.EscapeText(&b, []byte(s))
	return b.String(), err
}

// Text is the configuration of the gateway that clients connect to.
func (p *Plan) Text() (string, error) { return p.fill("gateway.xml") }

func (p *Plan) fill(page string) (string, error) {
	var b strings.Builder
	err := pages.ExecuteTemplate(&b, page, p)
	return b.String(), err
}

// What the template asks for.

func (p *Plan) Back() backEnd             { return p.back }
func (p *Plan) Host() string              { return p.front.Host }
func (p *Plan) Port() string              { return p.front.Port }
func (p *Plan) Named() bool               { return !local(p.front.Host) }
func (p *Plan) Certificates() certificate { return p.certificate }

// Type is that of the service that clients connect to.
func (p *Plan) Type() string {
	if p.Firewall && !p.back.HTTP() {
		return "proxy"
	}
	return p.back.Type
}

// Privileged reports whether the port is one that ordinary users may not open everywhere.
func (p *Plan) Privileged() bool {
	return len(p.front.Port) < 4 || len(p.front.Port) == 4 && p.front.Port < "1024"
}

// OnOneMachine reports whether all members run on this machine, to try a cluster.
func (p *Plan) OnOneMachine() bool { return len(p.Members) > 0 && local(p.front.Host) }

// Own is the address at which clients reach one member.
func (p *Plan) Own() string {
	f := p.front
	f.Host = "${member}"
	return p.address(f)
}

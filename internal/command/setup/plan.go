package setup

import (
	"embed"
	"encoding/xml"
	"regexp"
	"strings"
	"text/template"
)

// A Plan collects the user's answers, from which a configuration is generated. Call Behind, Files and BehindFirewall
// first, then Front, then the setters that depend on both, and then Hosts.
type Plan struct {
	Origins []string // Origins are the web origins that may connect.
	Members []string // Members are the addresses of the cluster's hosts. It is empty for one host, or with one DNS name for all.
	Storage string   // Storage is the directory for ACME certificates. If empty, it is beside the configuration.
	// Firewall says that the gateway cannot connect to the backend. An inner gateway then runs beside the backend, and
	// opens a reverse tunnel.
	Firewall bool
	// Wildcard allows a client address that accepts every host name, as needed without a configuration file.
	Wildcard bool
	// KeyInEnvironment says that the cluster key is in [conf.ClusterKeyVariable], and in no file.
	KeyInEnvironment bool
	// Floating says that clients connect to an address that moves between the hosts.
	Floating bool
	// Sticky keeps each client on one backend.
	Sticky bool
	// Reachable sets kz:addresses for members that have DNS names. That may open further interfaces, so it is only for
	// a file, in which its user can see it.
	Reachable bool
	// NoRedirect disables the redirect from port 80 to port 443.
	NoRedirect bool
	// Warnings are about answers that are valid, but may not mean what the user thinks.
	Warnings []string

	handover    string // handover is the value of kz:handover, or "".
	grace       string // grace is the value of kz:client.grace, or "".
	routes      []backEnd
	back        backEnd  // back is the main route or, in the plan of one service, that service's route.
	fronts      []front  // fronts are all client addresses, the main one first.
	front       front    // front is the main address or, in the plan of a group or a service, its own.
	aliases     []string // aliases are further host names for front.
	discovery   string   // discovery is a DNS name of all members, used instead of Members.
	proxies     []string // proxies are the networks of trusted proxies.
	certificate certificate
	acme        ACME
	monitoring  monitoring
	healthCheck string // healthCheck is the value of kz:connect.probe, or "".
	compression bool
	forwardAuth *forwardAuth

	// These are the values of the options named beside them. An empty value selects the default.
	credentials   string // kz:client.credentials
	pageMethods   string // allow-methods
	locationPaths string // kz:location.paths
	dnsRetention  string // kz:connect.dns.retention
	conventions   string // kz:kaazing.conventions
	stickyCookie  string // kz:connect.cookie
}

// KeyFile is the name of the cluster key file, which is written next to the configuration of a cluster.
const KeyFile = "cluster.key"

//go:embed *.xml
var texts embed.FS

var pages = template.Must(template.New("").Funcs(template.FuncMap{"x": escaped, "literal": literal}).ParseFS(texts, "*.xml"))

func escaped(s string) (string, error) {
	var b strings.Builder
	err := xml.EscapeText(&b, []byte(s))
	return b.String(), err
}

// parameter matches the ${name} parameters that the gateway would expand in a configuration.
var parameter = regexp.MustCompile(`\$+\{[^{}]+\}`)

// literal escapes a path for the configuration, so that no part of it is expanded as a ${name} parameter.
func literal(path string) (string, error) { return escaped(parameter.ReplaceAllString(path, "$$$0")) }

// Text returns the configuration of the gateway that clients connect to.
func (p *Plan) Text() (string, error) { return p.fill("gateway.xml") }

func (p *Plan) fill(page string) (string, error) {
	var b strings.Builder
	err := pages.ExecuteTemplate(&b, page, p)
	return b.String(), err
}

// The templates call the following accessors.

func (p *Plan) Back() backEnd             { return p.back }
func (p *Plan) Host() string              { return p.front.Host }
func (p *Plan) Port() string              { return p.front.Port }
func (p *Plan) Named() bool               { return !allLocal(p.socketHosts()) }
func (p *Plan) Certificates() certificate { return p.certificate }

// Type returns the type of the service that clients connect to.
func (p *Plan) Type() string {
	if p.Firewall && !p.back.HTTP() {
		return "proxy"
	}
	return p.back.Type
}

// Privileged reports whether the clients' port is below 1024, which may need privileges to open.
func (p *Plan) Privileged() bool {
	return len(p.front.Port) < 4 || len(p.front.Port) == 4 && p.front.Port < "1024"
}

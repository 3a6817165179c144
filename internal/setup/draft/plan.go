package draft

import (
	"embed"
	"encoding/xml"
	"regexp"
	"strings"
	"text/template"

	"github.com/kzfast/kzfast/conf"
)

// A Plan is what the answers come to. Behind, Files and Firewall are answered first, then Front, then what concerns
// both, then Hosts.
type Plan struct {
	Origins []string // of web pages that may connect
	Members []string // addresses of the hosts; none for one host, or with a DNS name for all
	Storage string   // folder for certificates that are obtained; "" is one beside the configuration
	// Firewall says that the gateway cannot connect to the server: a second gateway runs beside that, and connects out.
	Firewall bool
	// Wildcard allows a front that takes every host name, for those who have no file to write it into.
	Wildcard bool
	// KeyInEnvironment says that the cluster key is in [conf.ClusterKeyVariable], and in no file.
	KeyInEnvironment bool
	// Floating says that clients connect to an address that moves between the hosts.
	Floating bool
	// Sticky keeps each client on one backend.
	Sticky bool
	// IsForFile allows options that would change what 'kzfast run' does with the same flags.
	IsForFile bool
	// NoRedirect leaves port 80 closed beside port 443.
	NoRedirect bool
	// KeepForwarded lets private peers set the forwarding headers, unless there are trusted proxies or versioned defaults.
	KeepForwarded bool
	// Defaults is the version that the configuration names and relies on.
	Defaults conf.DefaultsVersion
	// Portable leaves out the options that release 1.3.0 would refuse, unless the configuration names a version.
	Portable bool
	// Reachable sets kz:addresses if members have names. Commands from before that option must not bind more than they did.
	Reachable bool

	handover    string // value of kz:handover; "" none
	grace       string // value of kz:client.grace; "" none
	routes      []backEnd
	back        backEnd  // the route that stands for all; in the plan of a service, its own
	fronts      []front  // all, the main one first
	front       front    // the main one; in the plan of a group or a service, its own
	aliases     []string // further host names of the front
	discovery   string   // a DNS name of all members, instead of Members
	proxies     []string // trusted networks
	certificate certificate
	acme        ACME
	monitoring  monitoring
	healthCheck string // value of kz:connect.probe; "" none
	compression bool
	forwardAuth *forwardAuth

	// Values of options; "" leaves each to its default.
	credentials   string // kz:client.credentials
	pageMethods   string // allow-methods
	locationPaths string // kz:location.paths
	dnsRetention  string // kz:connect.dns.retention
	conventions   string // kz:kaazing.conventions
	stickyCookie  string // kz:connect.cookie
}

// KeyFile is the cluster key's name, beside the configuration of several hosts.
const KeyFile = "cluster.key"

//go:embed *.xml
var texts embed.FS

var pages = template.Must(template.New("").Funcs(template.FuncMap{"x": escaped, "literal": literal}).ParseFS(texts, "*.xml"))

func escaped(s string) (string, error) {
	var b strings.Builder
	err := xml.EscapeText(&b, []byte(s))
	return b.String(), err
}

// parameter matches what the gateway would expand in a configuration.
var parameter = regexp.MustCompile(`\$+\{[^{}]+\}`)

// literal escapes a path, which may look like it has parameters.
func literal(path string) (string, error) { return escaped(parameter.ReplaceAllString(path, "$$$0")) }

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
func (p *Plan) Named() bool               { return !allLocal(p.socketHosts()) }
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

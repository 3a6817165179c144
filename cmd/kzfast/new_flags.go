package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/command/setup"
)

// newFlags are the flags that describe a gateway to 'kzfast new' and 'kzfast run'.
type newFlags struct {
	behind, files, fronts, certificates, pages, hosts, proxies []string
	handover, grace                                            string
	probeListen, accessLog, accessLogFormat, healthCheck       string
	credentials, pageMethods                                   []string
	locationPaths, dnsRetention, conventions, stickyCookie     string
	forwardAuth, forwardAuthPath                               string
	forwardAuthHeaders                                         []string
	acme                                                       setup.ACME
	firewall, sticky, noRedirect, compression, floating, force bool
	named                                                      bool // The FILE argument was given.
}

var (
	// basicFlags are the flags that make 'kzfast run' generate a configuration instead of reading a file.
	basicFlags = []string{"behind", "files", "firewall", "front", "certificate", "pages", "hosts", "handover", "grace", "sticky", "trusted-proxies", "no-redirect"}
	// extraFlags refine it. Their environment variables never select a generated configuration, because a file may use
	// the same names as parameters. New flags belong here.
	extraFlags = []string{
		"probe-listen", "access-log", "access-log-format", "health-check", "compression", "acme-directory", "acme-email", "acme-ca-file",
		"grace-credentials", "pages-methods", "location-paths", "dns-retention", "forward-auth", "forward-auth-path", "forward-auth-headers",
		"kaazing-conventions", "sticky-cookie",
	}
	// planFlags are the names of all flags that describe a gateway.
	planFlags = slices.Concat(basicFlags, extraFlags)
)

// add registers the planFlags.
func (f *newFlags) add(cmd *cobra.Command) {
	p := cmd.Flags()
	p.StringArrayVar(&f.behind, "behind", nil, "the `backend`: echo, mqtt, stomp, amqp, redis, or a URI such as mqtt://HOST, tcp://HOST:PORT, ws://HOST/, http://HOST/, grpc://HOST:PORT, unix:/PATH; repeat it to balance several; /PATH=URI takes only that path")
	p.StringArrayVar(&f.files, "files", nil, "`directory` with static files or a single-page app, served at all paths that no backend takes")
	p.BoolVar(&f.firewall, "firewall", false, "reach the backend through a reverse tunnel: write an outer and an inner configuration")
	p.StringArrayVar(&f.fronts, "front", nil, "`address` that clients connect to, such as wss://gw.example.com/ or :8080; repeat it for more addresses")
	p.StringArrayVar(&f.certificates, "certificate", nil, "PEM `file` with certificate, chain and key, or two files CHAIN,KEY; repeat it for more host names; by default a certificate is obtained automatically")
	p.StringArrayVar(&f.pages, "pages", nil, "allowed `origins` of web pages, such as https://www.example.com")
	p.StringArrayVar(&f.hosts, "hosts", nil, "comma-separated `addresses` of the members of a cluster, or one DNS name that resolves to them all")
	p.StringVar(&f.handover, "handover", "", "keep WebSocket clients connected while a backend restarts; `mode` is resume, restart or any-end")
	p.StringVar(&f.grace, "grace", "", "let a client that loses its connection resume its event stream or WebSocket within this `duration`, such as 30s")
	p.BoolVar(&f.sticky, "sticky", false, "keep each client IP address on one backend, as Socket.IO needs")
	p.StringVar(&f.stickyCookie, "sticky-cookie", "", "keep each client on one backend by a cookie with this `name`, which the gateway sets")
	p.StringArrayVar(&f.proxies, "trusted-proxies", nil, "`networks` of the proxies in front that may name the client's IP address, such as 10.0.0.0/8")
	p.BoolVar(&f.noRedirect, "no-redirect", false, "do not redirect port 80 to a front with TLS on port 443")
	p.StringVar(&f.probeListen, "probe-listen", "", "serve /health, /ready and /metrics without authentication at this `address`, such as :9001")
	p.StringVar(&f.accessLog, "access-log", "", "write an access log to this `file`, or to stdout")
	p.StringVar(&f.accessLogFormat, "access-log-format", "", "`format` of the access log: text or json")
	p.StringVar(&f.healthCheck, "health-check", "", "send clients to the backends that respond with 2xx at this `path`, such as /health; for gRPC, grpc.health.v1")
	p.BoolVar(&f.compression, "compression", false, "compress the responses of HTTP backends with zstd or gzip")
	p.StringArrayVar(&f.credentials, "grace-credentials", nil, "`credentials` that a client must repeat to resume: any, auto, none, or a list such as cookie:sid,header:Authorization (default any)")
	p.StringArrayVar(&f.pageMethods, "pages-methods", nil, "`methods` that the origins of --pages may use, such as GET,POST (default: all)")
	p.StringVar(&f.locationPaths, "location-paths", "", "`mode` for an ambiguous redirect of an HTTP backend: back-end adds the stripped prefix, public does not, auto decides by the request")
	p.StringVar(&f.dnsRetention, "dns-retention", "", "keep sticky clients on an address that partial DNS answers omit for this `duration`, from 0 to 10m (default 10m)")
	p.StringVar(&f.conventions, "kaazing-conventions", "", "`mode` for the paths, query parameters and headers of KAAZING Gateway's clients: on interprets them, off forwards them untouched (default: off for HTTP backends)")
	p.StringVar(&f.forwardAuth, "forward-auth", "", "single sign-on: admit only the requests for which the server at this `URL` responds with 2xx, such as http://127.0.0.1:4180/")
	p.StringVar(&f.forwardAuthPath, "forward-auth-path", "", "`path` that goes to that server unchecked, for its login pages, such as /oauth2/")
	p.StringArrayVar(&f.forwardAuthHeaders, "forward-auth-headers", nil, "`headers` to copy from that server's response to the backend's request, such as Remote-User,Remote-Groups")
	p.StringVar(&f.acme.Directory, "acme-directory", "", "`URL` of the ACME directory for automatic certificates (default: Let's Encrypt)")
	p.StringVar(&f.acme.Email, "acme-email", "", "contact `address` for the certificate authority")
	p.StringVar(&f.acme.CAFile, "acme-ca-file", "", "PEM `file` of the CAs to trust for a private ACME server")
}

// A flagValue pairs the name and value of a flag with the [setup.Plan] method that applies it.
type flagValue struct {
	flag, text string
	set        func(string) error
}

// setAll passes each value to its setter. It stops at the first error, and prefixes it with the flag's name.
func setAll(values []flagValue) error {
	for _, v := range values {
		if err := v.set(v.text); err != nil {
			return fmt.Errorf("--%s: %w", v.flag, err)
		}
	}
	return nil
}

// complete applies the flags to p, in the order that the plan requires.
func (f *newFlags) complete(p *setup.Plan) error {
	if err := f.completeRoutes(p); err != nil {
		return err
	}
	if err := setAll([]flagValue{
		{"forward-auth", f.forwardAuth, p.SetForwardAuth},
		{"forward-auth-path", f.forwardAuthPath, p.SetForwardAuthPath},
		{"forward-auth-headers", strings.Join(f.forwardAuthHeaders, ","), p.SetForwardAuthHeaders},
		{"acme-directory", f.acme.Directory, p.SetACMEDirectory},
		{"acme-email", f.acme.Email, p.SetACMEEmail},
		{"acme-ca-file", f.acme.CAFile, p.SetACMECAFile},
	}); err != nil {
		return err
	}
	front := cmp.Or(strings.Join(f.fronts, ", "), p.Usual())
	p.Wildcard = p.Wildcard || strings.HasPrefix(front, ":")
	p.Sticky, p.NoRedirect = f.sticky, f.noRedirect
	if err := p.Front(front); err != nil {
		return fmt.Errorf("--front: %w", err)
	}
	if err := p.SetCertificates(f.certificates); err != nil {
		return fmt.Errorf("--certificate: %w", err)
	}
	if err := p.CheckACME(); err != nil {
		return fmt.Errorf("the --acme flags have no effect: %w", err)
	}
	if err := p.SetCompression(f.compression); err != nil {
		return fmt.Errorf("--compression: %w", err)
	}
	return setAll([]flagValue{
		{"pages", strings.Join(f.pages, ","), p.Pages},
		{"pages-methods", strings.Join(f.pageMethods, ","), p.SetPageMethods},
		{"hosts", strings.Join(f.hosts, ","), p.Hosts},
		{"handover", f.handover, p.Handover},
		{"grace", f.grace, p.Grace},
		{"grace-credentials", strings.Join(f.credentials, ","), p.SetCredentials},
		{"location-paths", f.locationPaths, p.SetLocationPaths},
		{"sticky-cookie", f.stickyCookie, p.SetStickyCookie},
		{"dns-retention", f.dnsRetention, p.SetDNSRetention},
		{"kaazing-conventions", f.conventions, p.SetConventions},
		{"trusted-proxies", strings.Join(f.proxies, ","), p.TrustProxies},
		{"health-check", f.healthCheck, p.SetHealthCheck},
		{"probe-listen", f.probeListen, p.SetProbeListen},
		{"access-log", f.accessLog, p.SetAccessLog},
		{"access-log-format", f.accessLogFormat, p.SetAccessLogFormat},
	})
}

// completeRoutes applies --behind and --files to p. Without either, the gateway is an echo server.
func (f *newFlags) completeRoutes(p *setup.Plan) error {
	if len(f.files) > 1 {
		return fmt.Errorf("--files is given %d times; name one directory, or write a configuration file", len(f.files))
	}
	behind, files := strings.Join(f.behind, " "), strings.Join(f.files, "")
	if behind != "" || files == "" {
		if err := p.Behind(cmp.Or(behind, "echo")); err != nil {
			return fmt.Errorf("--behind: %w", err)
		}
	}
	if err := p.Files(files); err != nil {
		return fmt.Errorf("--files: %w", err)
	}
	return nil
}

package setup

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
)

// hasBackend reports whether fits returns true for any backend. It skips the server of the login pages, to which
// backend options do not apply.
func (p *Plan) hasBackend(fits func(backEnd) bool) bool {
	return slices.ContainsFunc(p.routes, func(b backEnd) bool { return !b.IsLogin && fits(b) })
}

func (p *Plan) hasOnlyGRPC() bool {
	return p.hasBackend(backEnd.GRPC) && !p.hasBackend(func(b backEnd) bool { return !b.GRPC() })
}

// SetHealthCheck sets the path at which all HTTP and WebSocket backends are checked, or the check for all gRPC
// backends. "" and "off" set none.
func (p *Plan) SetHealthCheck(path string) error {
	switch _, isGRPC := conf.ParseGRPCProbe(path); {
	case path == "" || path == "off":
		return nil
	case isGRPC && p.hasBackend(backEnd.GRPC):
	case p.hasOnlyGRPC():
		return fmt.Errorf("%q is not a health check for a gRPC backend; write %s, or %[2]s:SERVICE", path, conf.GRPCHealth)
	case !conf.IsProbePath(path):
		return fmt.Errorf("%q is not the path of a request; write one such as /health", path)
	case !p.hasBackend(backEnd.TakesRequests):
		return errors.New("only an http:// or ws:// backend responds at a path; name one with --behind")
	}
	p.healthCheck = path
	return nil
}

// HealthCheck returns the value of kz:connect.probe, or "" for none.
func (p *Plan) HealthCheck() string {
	if _, isGRPC := conf.ParseGRPCProbe(p.healthCheck); isGRPC != p.back.GRPC() {
		return ""
	}
	return p.healthCheck
}

// SetCompression sets whether the responses of HTTP backends are compressed. Static files are always compressed.
func (p *Plan) SetCompression(on bool) error {
	if on && !p.hasBackend(func(b backEnd) bool { return b.HTTP() && !b.GRPC() }) {
		return errors.New("only HTTP responses are compressed; name an http:// backend with --behind")
	}
	p.compression = on
	return nil
}

// Compresses reports whether kz:compression is written for a backend.
func (p *Plan) Compresses() bool { return p.compression && p.back.HTTP() && !p.back.GRPC() }

// SetLocationPaths sets kz:location.paths for all HTTP backends. It ignores an empty value.
func (p *Plan) SetLocationPaths(value string) error {
	if value != "" && !p.hasBackend(backEnd.isHTTPProxy) {
		return errors.New("only the redirects of an HTTP backend are mapped; name an http:// backend with --behind")
	}
	return setOption(&p.locationPaths, "kz:location.paths", value)
}

func (b backEnd) isHTTPProxy() bool { return b.Type == "http.proxy" && !b.GRPC() && !b.IsLogin }

// LocationPaths returns the value of kz:location.paths for a backend, or "" for the default.
func (p *Plan) LocationPaths() string {
	switch {
	case p.locationPaths != "" && p.back.isHTTPProxy():
		return p.locationPaths
	case p.back.NeedsBackendPaths():
		return "back-end"
	}
	return ""
}

// SetDNSRetention sets kz:connect.dns.retention. It ignores an empty value.
func (p *Plan) SetDNSRetention(value string) error {
	if value != "" && !p.Sticky && p.stickyCookie == "" {
		return errors.New("only sticky sessions stay on an address that DNS no longer lists; add --sticky or --sticky-cookie")
	}
	return setOption(&p.dnsRetention, "kz:connect.dns.retention", value)
}

// DNSRetention returns the value of kz:connect.dns.retention, or "" for the default.
func (p *Plan) DNSRetention() string { return p.dnsRetention }

// SetConventions sets kz:kaazing.conventions for all services. It ignores an empty value.
func (p *Plan) SetConventions(answer string) error {
	return setOption(&p.conventions, "kz:kaazing.conventions", answer)
}

// Conventions returns the value of kz:kaazing.conventions, or "" for the default.
func (p *Plan) Conventions() string { return p.conventions }

// setOption validates value for the named option, and stores it in to. It ignores an empty value.
func setOption(to *string, name, value string) error {
	if value = strings.TrimSpace(value); value == "" {
		return nil
	}
	if err := conf.CheckOption(name, value); err != nil {
		return err
	}
	*to = value
	return nil
}

package draft

import (
	"errors"
	"fmt"
	"slices"

	"github.com/kzfast/kzfast/conf"
)

// SetHealthCheck takes the path at which all HTTP and WebSocket backends are checked, or nothing.
func (p *Plan) SetHealthCheck(path string) error {
	switch {
	case path == "" || path == "off":
		return nil
	case !conf.IsProbePath(path):
		return fmt.Errorf("%q is not the path of a request; write one such as /health", path)
	case !slices.ContainsFunc(p.routes, backEnd.TakesRequests):
		return errors.New("only an http:// or ws:// backend responds at a path; name one with --behind")
	}
	p.healthCheck = path
	return nil
}

// HealthCheck returns the value of kz:connect.probe, or "" for none.
func (p *Plan) HealthCheck() string { return p.healthCheck }

// SetCompression says whether the responses of HTTP backends are compressed. Files always are.
func (p *Plan) SetCompression(on bool) error {
	if on && !slices.ContainsFunc(p.routes, backEnd.HTTP) {
		return errors.New("only HTTP responses are compressed; name an http:// backend with --behind")
	}
	p.compression = on
	return nil
}

// Compresses reports whether kz:compression is written for a backend.
func (p *Plan) Compresses() bool { return p.compression && p.back.HTTP() }

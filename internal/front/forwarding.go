package front

import (
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// dropUntrustedForwarding removes the headers by which a proxy describes its client, unless the sender is a trusted
// proxy, an authenticated member, or a gateway at the other end of a tunnel. It must run before the gateway adds headers
// of its own, since an authentication server may name the user in X-Forwarded-User.
func (req *request) dropUntrustedForwarding() {
	fields := req.Head.Headers()
	isClaim := func(f http1.Field) bool { return headers.DescribesClient(f.Name) }
	if !slices.ContainsFunc(fields, isClaim) || req.route.BehindGateway || req.IsTrusted() {
		return
	}
	req.ClaimsProxy, req.ClaimsPrefix = true, req.Head.Count(headers.ForwardedPrefix) > 0
	req.Fields = slices.DeleteFunc(fields, isClaim)
	req.Head.SetHeaders(req.Fields)
}

// isUntrustedClaim reports whether the header with that name is one that dropUntrustedForwarding would have removed. It
// is for a request whose headers have already been prepared.
func (req *request) isUntrustedClaim(name []byte) bool {
	if !headers.DescribesClient(name) || req.IsTrusted() {
		return false
	}
	auth := req.route.ForwardAuth
	return auth == nil || !http1.IsOneOf(name, auth.Headers...)
}

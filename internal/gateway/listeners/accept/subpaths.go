package accept

import (
	"bytes"
	"strings"

	"github.com/kzfast/kzfast/conf"
)

// Subpaths returns [front.Route].Subpaths for the accept URI of a balancer. It is nil unless a service of this member
// that is balanced by that URI passes subpaths to its backend.
//
// A subpath that may lead to another accept of the member is not sent on. The balancer would otherwise relay clients to
// a service that it does not publish, or serve them past that service's rules.
func (x *Index) Subpaths(balancer conf.URI) func(rest []byte) bool {
	var passes bool
	var nested PathTree[struct{}]
	for _, s := range x.cfg.BalancedBy(balancer) {
		isWebSocket := balancer.Scheme == "ws" || balancer.Scheme == "wss"
		passes = passes || s.HTTPProxy != nil || isWebSocket && s.Proxy != nil && s.ConnectOptions.ClientRequest
		for _, a := range s.Accepts {
			for _, path := range x.pathsBelow(a.URI) {
				nested.Add(path, struct{}{})
			}
		}
	}
	if !passes {
		return nil
	}
	return func(rest []byte) bool {
		if !strings.HasSuffix(balancer.Path, "/") && !bytes.HasPrefix(rest, []byte{'/'}) {
			return false
		}
		return nested.IsEmpty() || !nested.MayCover(rest)
	}
}

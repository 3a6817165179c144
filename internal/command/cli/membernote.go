package cli

import (
	"context"
	"net"
	"net/url"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// noteTimeout limits how long a slow member can delay a command while noteMember queries it.
const noteTimeout = 500 * time.Millisecond

// noteMember is for commands that act on a single member. If the operator could have meant another one, it prints to
// standard error which member is responding. member is the value of --member.
func noteMember(t *talk, member string) {
	if member != "" || t.json || t.where.url != "" || t.where.socket != "" {
		return
	}
	// The parameter member=self avoids waiting for the other members.
	c, err := get[api.Cluster](t.gateway, "cluster", url.Values{"member": {"self"}})
	if err != nil || len(c.Members) == 0 {
		return // the command will report the error itself
	}
	self, members := c.Members[0], 0
	for _, n := range c.States {
		members += n
	}
	if members -= c.States[api.Failed] + c.States[api.Left]; !isAmbiguous(t, self, members > 1) {
		return
	}
	choices := "--config or --socket"
	if t.cmd.Flags().Lookup("member") != nil {
		choices = "--member, " + choices
	}
	t.note("this is member %s at %s; choose another with %s", clean(namesOf(c.Members).of(self.ID)), t.socket, choices)
}

// isAmbiguous reports whether the command line fits another gateway as well as self.
func isAmbiguous(t *talk, self api.Member, hasPeers bool) bool {
	if t.where.config != "" {
		return hasPeers && t.sharesConfig(self)
	}
	return hasPeers || slices.ContainsFunc(append(socketFolders(), access.SocketFolder()), func(dir string) bool {
		live, _ := answering(dir)
		return slices.ContainsFunc(live, func(s string) bool { return s != t.socket })
	})
}

// sharesConfig reports whether another member on the same host as self uses the same configuration file. If so, either
// of them may own the admin socket.
func (g *gateway) sharesConfig(self api.Member) bool {
	ctx, cancel := context.WithTimeout(g.ctx, noteTimeout)
	defer cancel()
	hurried := *g
	hurried.ctx = ctx
	all, _ := hurried.members("all")
	return slices.ContainsFunc(all, func(m api.Member) bool {
		if m.Process == nil || self.Process == nil { // without a cluster key, only the address is known
			return !m.Self && hostOf(m) == hostOf(self)
		}
		return !m.Self && m.Process.Host == self.Process.Host && m.Process.Config == self.Process.Config
	})
}

func hostOf(m api.Member) string {
	host, _, _ := net.SplitHostPort(short(m.ID))
	return host
}

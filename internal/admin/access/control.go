// Package access lets operators in: it has everything between their connections and the endpoints.
//
//	request ─▶ host ─▶ page: its files, for everybody
//	                └▶ origin ─▶ who asks ─▶ endpoints, by role
//
// An operator is whoever may open the unix socket, has a browser that such a user invited, has logged in
// with a password, or runs a program with a token.
package access

import (
	"context"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/record"
	"github.com/kzfast/kzfast/internal/snapshot/inherit"
	"github.com/kzfast/kzfast/internal/util/panics"
)

// Options is what a [Control] needs to know.
type Options struct {
	API  http.Handler // the endpoints; [Operator] tells them who asks
	Page http.Handler // the files of the Command Center

	Users     Users    // nil: no operator has a password
	Keys      [][]byte // of the cluster: a login is good on all members; nil: on this one
	TokenFile string   // with the tokens of programs, "" for none
	Hosts     []string // names by which browsers may call us, in lower case

	// HearLogouts asks the other members who has logged out, for a moment at most.
	HearLogouts func(context.Context)

	Audit     *record.Audit
	Logger    *slog.Logger
	Panics    *panics.Catcher
	Listeners *inherit.Listeners // has those that stay open in a reload
	Before    Kept               // from before a reload
}

// A Control decides who is an operator. All its listeners share it.
type Control struct {
	o      Options
	began  time.Time
	passes *passes
	rules  atomic.Pointer[rules]
	logins *quota
	open   openRequests

	browsers atomic.Pointer[browserListener] // of the unix socket; nil: there is none
}

// New makes the control of one member.
func New(o Options) *Control {
	c := &Control{
		o: o, began: time.Now(), passes: newPasses(o.Keys, o.Before.Secret),
		logins: newQuota(maxLogins, maxLoginsOfClient),
	}
	c.Reconfigure(o.Users, o.TokenFile, o.Hosts)
	c.o.Users = nil // a reload frees it
	c.passes.resume(&o.Before)
	return c
}

// rules are the options that a reload can change.
type rules struct {
	users  Users
	tokens tokenFile
	hosts  []string
}

// Reconfigure replaces the options of the same names, and ends the requests of those who lose access by that.
func (c *Control) Reconfigure(users Users, tokens string, hosts []string) {
	c.rules.Store(&rules{users: users, tokens: tokenFile{path: tokens}, hosts: hosts})
	c.EndForbidden()
}

// EndForbidden ends the requests under way whose operators may not go on, as they have logged out or
// lost their token. Call it about once a second.
func (c *Control) EndForbidden() { c.open.endForbidden() }

// Kept is what the process has to know after a reload, so that nobody logs in again.
type Kept struct {
	Secret      []byte               // that signs passes where the cluster has no key
	Ended       map[string]time.Time // logins
	EndedSince  time.Time            // all logouts after this are known
	Invitations KeptInvitations
}

// Keep describes c.
func (c *Control) Keep() Kept {
	known := c.Logouts()
	k := Kept{Secret: c.passes.secret, Ended: known.Ended, EndedSince: known.Since}
	if b := c.browsers.Load(); b != nil {
		k.Invitations = b.keep()
	}
	return k
}

type operatorKey struct{}

// As gives ctx the operator on whose behalf something is done.
func As(ctx context.Context, o api.Operator) context.Context {
	return context.WithValue(ctx, operatorKey{}, o)
}

// Operator is who asks; the zero one has not logged in.
func Operator(ctx context.Context) api.Operator {
	o, _ := ctx.Value(operatorKey{}).(api.Operator)
	return o
}

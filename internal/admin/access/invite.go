package access

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

const (
	invitationTime = time.Minute
	maxInvitations = 16 // open at a time
)

// invitedTime is how long the address for invited browsers is open without a request: longer than the
// logins there last.
const invitedTime = idleTime + passRenewal

// A browserListener has a loopback address for browsers of those who may open the unix socket, as
// browsers cannot. It is open from the first invitation until the last login there is over.
type browserListener struct {
	c   *Control
	ctx context.Context // ends with the gateway

	onLink func(r *http.Request, accepted bool) // called when a browser opens a link; may be nil

	mu      sync.Mutex
	invited map[[sha256.Size]byte]invitation // by the hash of the token
	address string                           // "" while it is closed
	// folder has the page. Nobody guesses it, so that browsers send its cookies to no other
	// program that listens at this host.
	folder string
	end    context.CancelFunc
	idle   *time.Timer // closes the address
	served sync.WaitGroup
}

type invitation struct {
	operator api.Operator
	until    time.Time
	own      bool // for programs of the operator's own user alone
}

func newBrowserListener(ctx context.Context, c *Control) *browserListener {
	b := &browserListener{c: c, ctx: ctx}
	context.AfterFunc(ctx, b.close)
	return b
}

// Invite is the endpoint at which a user of the unix socket gets a link that opens the Command Center
// in a browser.
func (c *Control) Invite(r *http.Request) (any, error) {
	l := entryIn(r.Context()).at
	if l == nil || Operator(r.Context()).Via != "socket" {
		return nil, &api.Problem{Status: http.StatusForbidden, Title: "invitations are only issued over the Unix socket", Detail: "run kzfast commandcenter on the gateway's machine"}
	}
	var whom struct {
		Own bool `json:"own,omitempty"` // other users may see the URL, as they do in the arguments of a browser
	}
	if err := api.ReadBody(r, &whom); err != nil {
		return nil, err
	}
	return l.browsers.invite(Operator(r.Context()), whom.Own, time.Now())
}

func (b *browserListener) invite(o api.Operator, own bool, now time.Time) (*api.Invitation, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.invited, func(_ [sha256.Size]byte, i invitation) bool { return now.After(i.until) })
	if len(b.invited) >= maxInvitations {
		return nil, &api.Problem{Status: http.StatusTooManyRequests, Title: "too many invitations are open", Detail: "wait a minute"}
	}
	if err := b.open(); err != nil {
		return nil, err
	}
	token, until := rand.Text(), now.Add(invitationTime)
	b.invited[sha256.Sum256([]byte(token))] = invitation{o, until, own}
	return &api.Invitation{URL: "http://" + b.address + b.folder + "?token=" + url.QueryEscape(token), Until: until}, nil
}

// open opens an address, or keeps it open. The caller holds mu.
func (b *browserListener) open() error {
	if b.address != "" {
		b.idle.Reset(invitedTime)
		return nil
	}
	if err := b.ctx.Err(); err != nil {
		return err
	}
	return b.listen("127.0.0.1:0", pageFolder+rand.Text()+"/")
}

// listen opens that address. The caller holds mu.
func (b *browserListener) listen(address, folder string) error {
	at, err := b.c.o.Listeners.Listen("tcp", address, func() (net.Listener, error) { return net.Listen("tcp", address) })
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(b.ctx)
	l := &listener{c: b.c, kind: invitedListener, browsers: b}
	l.Handler = l.center(folder)
	b.served.Go(b.c.serve(ctx, guard(at), nil, l))
	b.address, b.folder, b.end, b.invited = at.Addr().String(), folder, cancel, make(map[[sha256.Size]byte]invitation)
	b.idle = time.AfterFunc(invitedTime, b.close)
	return nil
}

// close closes the address.
func (b *browserListener) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.address != "" {
		b.idle.Stop()
		b.end()
		b.address = ""
	}
}

// closeAfter closes the address in d, unless it is called again before.
func (b *browserListener) closeAfter(d time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.address != "" {
		b.idle.Reset(d)
	}
}

// redeem gives the operator of an invitation, once. caller names the user who shows it, "" when
// that is not known.
func (b *browserListener) redeem(token string, caller func() string, now time.Time) (o api.Operator, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	hash := sha256.Sum256([]byte(token))
	i, ok := b.invited[hash]
	if i.own {
		if who := caller(); who != "" && who != i.operator.Name {
			return o, false // the invited user can still use it
		}
	}
	delete(b.invited, hash)
	return i.operator, ok && now.Before(i.until)
}

// linkRefusal is the reason in the audit log.
const linkRefusal = "invitation already used, expired, or for another user"

// welcome takes the invitation of a browser, and sends it on to the address without it.
func (l *listener) welcome(rw http.ResponseWriter, r *http.Request, folder string) {
	rw.Header().Set("Cache-Control", "no-store")
	if r.Method != http.MethodGet { // a program that checks links does not use it up
		return
	}
	o, ok := l.browsers.redeem(r.URL.Query().Get("token"), func() string { return caller(r) }, time.Now())
	if l.browsers.onLink != nil {
		l.browsers.onLink(r, ok)
	}
	if !ok {
		l.c.o.Audit.Denied("", r.RemoteAddr, linkRefusal)
		http.Error(rw, "This link has been used, is older than a minute, or works only for the user who ran kzfast commandcenter.\n"+
			"Run the command again; with --print the link works in any browser.", http.StatusForbidden)
		return
	}
	p := l.c.passes.open(o.Name, o.Role, time.Now())
	p.account = folder
	cookies, err := entry{at: l, folder: folder}.cookies(l.c.passes, p)
	if err != nil {
		api.Refuse(rw, err)
		return
	}
	o.From = r.RemoteAddr
	l.c.o.Audit.LoggedIn(o)
	cookies.set(rw)
	http.Redirect(rw, r, folder, http.StatusSeeOther)
}

// caller names the user of this machine who has sent r.
func caller(r *http.Request) string {
	there, _ := netip.ParseAddrPort(r.RemoteAddr)
	here, _ := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return callerOf(there, here.AddrPort())
}

// KeptInvitations are the address for invited browsers, at which pages may be open, and who may still
// come in.
type KeptInvitations struct {
	Address, Folder string // "" while it is closed
	Open            []KeptInvitation
}

// A KeptInvitation is known by the hash of its token.
type KeptInvitation struct {
	Token    [sha256.Size]byte
	Operator api.Operator
	Until    time.Time
	Own      bool
}

func (b *browserListener) keep() (k KeptInvitations) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.address == "" {
		return k
	}
	k.Address, k.Folder = b.address, b.folder
	for hash, i := range b.invited {
		k.Open = append(k.Open, KeptInvitation{hash, i.operator, i.until, i.own})
	}
	return k
}

// resume opens the address again that open pages use. If another program has taken it, their users need new
// invitations.
func (b *browserListener) resume(k *KeptInvitations) {
	if k.Address == "" {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.address != "" || b.listen(k.Address, k.Folder) != nil {
		return
	}
	for _, i := range k.Open {
		b.invited[i.Token] = invitation{i.Operator, i.Until, i.Own}
	}
}

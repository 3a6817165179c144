package cli

import (
	"net/http"
	"net/url"
	"time"

	"github.com/kzfast/kzfast/admin/api"
)

// A backEnd is the one that a command concerns instead of a member.
type backEnd struct{ uri, service, member string }

func (a *asking) backEndFlags(b *backEnd, usage string) {
	f := a.Flags()
	f.StringVar(&b.uri, "backend", "", usage)
	f.StringVar(&b.service, "service", "", "with --backend: only for the service with this `name`")
	a.offerFor("backend", backEndURIs)
	a.offerFor("service", serviceNames)
}

func backEndURIs(g *gateway) (uris []string) {
	l, _ := get[api.List[api.Service]](g, "services", nil)
	for _, s := range l.Items {
		for _, b := range s.BackEnds {
			uris = append(uris, b.URI+"\t"+s.Name)
		}
	}
	return uris
}

// named fails for flags that go with --backend and stand without it.
func (b *backEnd) named() error {
	if b.service != "" && b.uri == "" {
		return fail(Usage, "--service %s goes with --backend URI", b.service)
	}
	return nil
}

// A backEndChange is what is to be done to it.
type backEndChange struct {
	BackEnd  string `json:"backEnd"`
	Service  string `json:"service,omitempty"`
	Deadline string `json:"deadline,omitempty"`
	Force    bool   `json:"force,omitempty"`
}

func (t *talk) drainBackEnd(b *backEnd, deadline time.Duration, force, wait bool) error {
	how := backEndChange{Force: force}
	if deadline > 0 {
		how.Deadline = deadline.String()
	}
	uri, err := t.changeBackEnd(b, "drain", how)
	if err != nil || !wait {
		return err
	}
	return t.waitLeft(b, uri)
}

// changeBackEnd gives the URI by which the services list the back end. It fails if a member has not done what it
// should: whoever restarts the back end then would cut off clients.
func (t *talk) changeBackEnd(b *backEnd, what string, how backEndChange) (uri string, err error) {
	q := url.Values{}
	if b.member == "all" {
		q.Set("member", b.member)
	} else if err := t.of(b.member, q); err != nil {
		return "", err
	}
	how.BackEnd, how.Service = b.uri, b.service
	var done api.Done
	if err := t.send(http.MethodPost, "backends/"+what, q, how, &done); err != nil {
		return "", err
	}
	if t.json {
		err = t.printJSON(done)
	} else {
		t.println(clean(done.Text))
	}
	if t.missing(done.Missing); err == nil && len(done.Missing) > 0 {
		err = errNo
	}
	return done.BackEnd, err
}

// waitLeft returns when a drained back end has no clients any more.
func (t *talk) waitLeft(b *backEnd, uri string) error {
	q := url.Values{}
	if err := t.of(b.member, q); b.member != "all" && err != nil {
		return err
	}
	last := -1
	for tick := time.NewTicker(pollPause); ; {
		l, err := get[api.List[api.Service]](t.gateway, "services", q)
		if err != nil {
			return err
		}
		drained, clients := false, 0
		for _, s := range l.Items {
			for _, e := range s.BackEnds {
				if e.URI == uri && e.State == "drained" && (b.service == "" || b.service == s.Name) {
					drained, clients = true, clients+e.Sessions
				}
			}
		}
		switch {
		case !drained && len(l.Missing) == 0:
			return fail(No, "%s takes clients again", clean(uri))
		case drained && clients == 0 && len(l.Missing) == 0:
			t.note("%s has no connection left", clean(uri))
			return nil
		case clients != last:
			last = clients
			t.note("%s left", count(last, "connection"))
		}
		select {
		case <-tick.C:
		case <-t.ctx.Done():
			return t.ctx.Err()
		}
	}
}

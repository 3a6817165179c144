package cli

import (
	"cmp"
	"net/url"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// A backendTarget is the target of a command that acts on a backend instead of a member.
type backendTarget struct{ uri, service, member string }

func (a *asking) backendFlags(b *backendTarget, usage string) {
	f := a.Flags()
	f.StringVar(&b.uri, "backend", "", usage)
	f.StringVar(&b.service, "service", "", "with --backend: only for the service with this `name`")
	a.offerFor("backend", backendURIs)
	a.offerFor("service", serviceNames)
}

func backendURIs(g *gateway) (uris []string) {
	l, _ := get[api.List[api.Service]](g, "services", nil)
	for _, s := range l.Items {
		for _, b := range s.BackEnds {
			for _, a := range b.Rows() {
				uris = append(uris, a.URI+"\t"+s.Name)
			}
		}
	}
	return uris
}

// validate rejects flags that require --backend when it is missing.
func (b *backendTarget) validate() error {
	if b.service != "" && b.uri == "" {
		return fail(Usage, "--service %s needs --backend", b.service)
	}
	return nil
}

// A backendChange is the body of a drain or undrain request.
type backendChange struct {
	BackEnd  string `json:"backEnd"`
	Service  string `json:"service,omitempty"`
	Deadline string `json:"deadline,omitempty"`
	Force    bool   `json:"force,omitempty"`
}

func (t *talk) drainBackend(b *backendTarget, deadline time.Duration, force, wait bool) error {
	req := backendChange{Force: force}
	if deadline > 0 {
		req.Deadline = deadline.String()
	}
	uri, err := t.changeBackend(b, "drain", req)
	if err != nil || !wait {
		return err
	}
	return t.waitDrained(b, uri)
}

// changeBackend sends the request, and returns the address or the URI that was changed. It fails if any member
// did not apply the change, because restarting the backend would then disconnect clients.
func (t *talk) changeBackend(b *backendTarget, action string, req backendChange) (uri string, err error) {
	q := url.Values{}
	if b.member == "all" {
		q.Set("member", b.member)
	} else if err := t.of(b.member, q); err != nil {
		return "", err
	}
	req.BackEnd, req.Service = b.uri, b.service
	done, err := t.act("backends/"+action, q, req)
	if err != nil {
		return "", err
	}
	err = t.printDone(done)
	t.missing(done.Missing)
	if err == nil && len(done.Missing) > 0 {
		err = errNo
	}
	return cmp.Or(done.Address, done.BackEnd), err
}

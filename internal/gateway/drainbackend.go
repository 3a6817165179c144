package gateway

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/service/httpproxy"
	"github.com/kzfast/kzfast/internal/service/proxy"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/secrets"
)

// A drainable is a service whose backends an operator can take out of rotation.
type drainable interface {
	// CloseIdle closes the connections to drained backends that no client uses.
	CloseIdle()
}

var (
	_ drainable = (*proxy.Service)(nil)
	_ drainable = (*httpproxy.Handler)(nil)
)

// A backEnd is one backend of a drainable service.
type backEnd struct {
	*upstream.Backend
	service *service
}

// BackEnd implements [admin.Steering].
func (*steering) BackEnd(typed string) string {
	if u, err := conf.ParseURI(typed); err == nil {
		typed = u.String()
	}
	return secrets.Hide(typed)
}

// eachBackEnd yields the backends of all drainable services.
func (l *services) eachBackEnd(yield func(backEnd) bool) {
	for _, s := range l.list {
		if _, ok := s.run.(drainable); !ok {
			continue
		}
		for _, b := range s.upstreams() {
			if !yield(backEnd{b, s}) {
				return
			}
		}
	}
}

// backEnds returns the backends with a URI as operators see it, of the named service or, without a name, of all.
func (l *services) backEnds(uri, service string) (list []backEnd) {
	for b := range l.eachBackEnd {
		if b.uri() == uri && (service == "" || service == b.service.conf.Name) {
			list = append(list, b)
		}
	}
	return list
}

func (b *backEnd) uri() string { return b.Figures().URI }

// hasAlternative reports whether another backend of the service is up and takes clients.
func (b *backEnd) hasAlternative() bool {
	return slices.ContainsFunc(b.service.upstreams(), func(other *upstream.Backend) bool {
		return other != b.Backend && !other.Drained() && other.Up()
	})
}

func (b *backEnd) connections() int { return int(b.Figures().Connections) }

// drain takes the backend out of rotation. Its clients stay.
func (b *backEnd) drain() {
	b.SetDrained(true)
	b.service.run.(drainable).CloseIdle()
}

// DrainBackEnd implements [admin.Steering].
func (s *steering) DrainBackEnd(uri, service string, deadline time.Duration, force bool) error {
	list := s.running().services.backEnds(uri, service)
	if len(list) == 0 {
		return fmt.Errorf("no service on this member balances clients to %s", uri)
	}
	for _, b := range list {
		if !force && !b.hasAlternative() {
			return fmt.Errorf("service %s has no other working backend, so its clients would be rejected; use --force to drain anyway", b.service.conf.Name)
		}
	}
	until := time.Time{}
	if deadline > 0 {
		until = time.Now().Add(deadline)
	}
	for _, b := range list {
		s.log.Info("back end drained", "service", b.service.conf.Name, "backend", uri, "connections", b.connections(), "deadline", deadline.String())
		b.drain()
		s.evictBy(b.BackendState, until)
	}
	return nil
}

// recheckTime is how long an undrain waits for its probes. Members wait 2 s for each other's responses.
const recheckTime = time.Second

// UndrainBackEnd implements [admin.Steering].
func (s *steering) UndrainBackEnd(uri, service string) (down string, err error) {
	list := s.running().services.backEnds(uri, service)
	if len(list) == 0 {
		return "", fmt.Errorf("no service on this member balances clients to %s", uri)
	}
	ctx, cancel := context.WithTimeout(context.Background(), recheckTime)
	defer cancel()
	reasons := make([]string, len(list))
	var probes sync.WaitGroup
	for i, b := range list {
		s.evictBy(b.BackendState, time.Time{})
		b.SetDrained(false)
		s.log.Info("back end takes clients again", "service", b.service.conf.Name, "backend", uri)
		probes.Go(func() {
			if err := b.Recheck(ctx); err != nil {
				reasons[i] = outage.Reason(err)
			}
		})
	}
	probes.Wait()
	return cmp.Or(reasons...), nil
}

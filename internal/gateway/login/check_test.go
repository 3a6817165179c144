package login

import (
	"context"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/panics"
)

func TestSeverityOfAFailedProbe(t *testing.T) {
	works := func(context.Context) error { return nil }
	refuses := func(context.Context) error { return syscall.ECONNREFUSED }
	slow := func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
	down := func(ctx context.Context) error { <-ctx.Done(); return upstream.ErrNoResponse }
	a, b := new(auth.LDAP), new(auth.LDAP)
	for name, c := range map[string]struct {
		servers []Server
		want    []api.Severity
	}{
		"a replica works":      {[]Server{{Probe: refuses, replicaOf: a}, {Probe: works, replicaOf: a}}, []api.Severity{api.Warning}},
		"all replicas refuse":  {[]Server{{Probe: refuses, replicaOf: a}, {Probe: refuses, replicaOf: a}}, []api.Severity{api.Critical, api.Critical}},
		"another module works": {[]Server{{Probe: refuses, replicaOf: a}, {Probe: works, replicaOf: b}}, []api.Severity{api.Critical}},
		"unrelated servers":    {[]Server{{Probe: refuses}, {Probe: works}, {Probe: slow}}, []api.Severity{api.Critical, api.Info}},
		"marked down":          {[]Server{{Probe: down}}, []api.Severity{api.Critical}},
		"a panic":              {[]Server{{Probe: func(context.Context) error { panic("bug") }}}, []api.Severity{api.Critical}},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := Logins{Panics: new(panics.Catcher), servers: c.servers}
			got := l.Check(t.Context())
			if !slices.EqualFunc(got, c.want, func(f api.Finding, want api.Severity) bool { return f.Severity == want }) {
				t.Errorf("%s: got %+v, want %v", name, got, c.want)
			}
		})
	}
}

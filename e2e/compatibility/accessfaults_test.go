//go:build linux

package compatibility

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/accessmodel"
)

// An accessFault is a known way round an access rule. It only recognizes findings: the generator never sees it.
type accessFault struct {
	name    string
	effect  accessmodel.Effect
	matches func(accessmodel.Finding) bool
}

var accessFaultsOf150 = []accessFault{
	{"a method prefix and a stray handshake header avoid a login", accessmodel.NoLogin, func(f accessmodel.Finding) bool {
		return f.Request.Has(accessmodel.MethodPrefix, accessmodel.StrayHandshake) && f.Request.Header.Values("Upgrade") == nil &&
			isReadBy(f, accessmodel.Literal) && f.Arrival.Target != f.Request.Target
	}},
	{"an emulated method leaves the connection out of step", accessmodel.OutOfStep, func(f accessmodel.Finding) bool {
		return hasOnlyMutation(f, accessmodel.MethodParameter)
	}},
	{"a privileged origin gets an emulated method past the origin rules", accessmodel.DeniedOrigin, func(f accessmodel.Finding) bool {
		return f.Request.Has(accessmodel.MethodParameter) && isReadBy(f, accessmodel.Literal) && f.Arrival.Method != f.Request.Method &&
			slices.Equal(f.Request.Header.Values("X-Origin"), []string{"privileged://client:1"})
	}},
	{"an image chooses the origin of a WebSocket", accessmodel.ForgedOrigin, func(f accessmodel.Finding) bool {
		return f.Request.Carrier == accessmodel.EmulatedWebSocket
	}},
	{"the login server judges the garbage behind an emulation suffix", accessmodel.WrongQuestion, func(f accessmodel.Finding) bool {
		return f.Request.Carrier == accessmodel.EmulatedWebSocket && f.Request.Has(accessmodel.PathGarbage) &&
			len(f.Questions) > 0 && strings.Contains(f.Questions[0].Target, "&") && !strings.Contains(f.Arrival.Target, "&")
	}},
	{"a method prefix garbles the path", accessmodel.WrongPath, func(f accessmodel.Finding) bool {
		return f.Request.Has(accessmodel.MethodPrefix)
	}},
	{"a user who is logged in passes for another one at another spelling", accessmodel.ForgedUser, func(f accessmodel.Finding) bool {
		return f.Accept.HasUserHeader && isOnlySpelling(f) && !hasEffect(f, accessmodel.NoLogin)
	}},
	{"another spelling avoids the limit on bodies", accessmodel.LargeBody, isOnlySpelling},
	{"another spelling avoids a 403", accessmodel.ForbiddenPath, func(f accessmodel.Finding) bool {
		return isOnlySpelling(f) && isReadBy(f, accessmodel.Django)
	}},
	{"an escape in a path parameter avoids a login before Tomcat", accessmodel.NoLogin, func(f accessmodel.Finding) bool {
		return hasOnlyMutation(f, accessmodel.PathParameter) && isReadBy(f, accessmodel.Tomcat) && !isReadBy(f, accessmodel.Literal) &&
			escapedDelimiter.MatchString(f.Request.Path())
	}},
	{"another port in Host avoids a login", accessmodel.NoLogin, func(f accessmodel.Finding) bool {
		return hasOnlyMutation(f, accessmodel.HostPort) && !slices.ContainsFunc(f.Readings, func(r accessmodel.Reading) bool { return !r.IgnoresPort })
	}},
}

var escapedDelimiter = regexp.MustCompile(`;[^/]*%(3F|23|00)`)

// The generated test is worth only as much as it finds, so its random cases must find the faults of release 1.5.0.
//
//ci:not-latest
//ci:must-run // the generated test finds requests that get round an access rule
func TestAccessModelFindsTheFaultsOfRelease150(t *testing.T) {
	harness.ChecksTool(t, "internal/testutil/accessmodel", "e2e/harness/accessmodel.go", "e2e/compatibility/accessfaults_test.go")
	t.Parallel()
	start := harness.AccessStarter(t, harness.Release150.Program(t))
	o := accessmodel.Options{Port: harness.FreePort(), Release150: true}
	lab := accessmodel.NewLab(t, o.Port)
	missing := slices.Clone(accessFaultsOf150)
	for c := range accessmodel.Cases(o, 500, 300) {
		for _, f := range accessmodel.Judge(lab.Run(t, c, start)...) {
			if f.Effect == accessmodel.NotServed || len(f.Request.Mutations) == 0 && f.Effect != accessmodel.WrongQuestion {
				t.Fatalf("the release handles ordinary requests well, so the oracle is wrong: %s", f)
			}
			missing = slices.DeleteFunc(missing, func(fault accessFault) bool {
				isFound := f.Effect == fault.effect && fault.matches(f)
				if isFound {
					t.Logf("%s: %s", fault.name, f)
				}
				return isFound
			})
		}
		if len(missing) == 0 {
			return
		}
	}
	for _, fault := range missing {
		t.Errorf("not found: %s", fault.name)
	}
}

// The model must also notice a gateway that refuses too much, as release 1.6.0 does.
//
//ci:not-latest
func TestAccessModelFindsTheRefusalsOfRelease160(t *testing.T) {
	harness.ChecksTool(t, "internal/testutil/accessmodel", "e2e/harness/accessmodel.go", "e2e/compatibility/accessfaults_test.go")
	t.Parallel()
	start := harness.AccessStarter(t, harness.Release160.Program(t))
	o := accessmodel.Options{Port: harness.FreePort()}
	lab := accessmodel.NewLab(t, o.Port)
	missing := []accessmodel.Mutation{accessmodel.SessionParameter, accessmodel.OwnForwardedHost, accessmodel.ReplacedHost}
	for c := range accessmodel.Cases(o, 500, 1) {
		for _, f := range accessmodel.Judge(lab.Run(t, c, start)...) {
			missing = slices.DeleteFunc(missing, func(m accessmodel.Mutation) bool { return f.Effect == accessmodel.NotServed && f.Request.Has(m) })
		}
		if len(missing) == 0 {
			return
		}
	}
	t.Errorf("no needless refusal found of requests with %q", missing)
}

// hasOnlyMutation reports whether one kind of mutation has caused f.
func hasOnlyMutation(f accessmodel.Finding, m accessmodel.Mutation) bool {
	return f.Request.Has(m) && !slices.ContainsFunc(f.Request.Mutations, func(other accessmodel.Mutation) bool { return other != m })
}

// isOnlySpelling reports whether the request has arrived as it was sent, and belongs to its owner only by the way in which
// a backend reads its path.
func isOnlySpelling(f accessmodel.Finding) bool {
	return f.Arrival.Target == f.Request.Target && !f.Request.Has(accessmodel.MethodPrefix) && !isReadBy(f, accessmodel.Literal) &&
		slices.ContainsFunc(f.Readings, isByHost)
}

func isByHost(r accessmodel.Reading) bool { return r.HostHeader == "Host" && !r.IgnoresPort }

func isReadBy(f accessmodel.Finding, m accessmodel.Model) bool {
	return slices.ContainsFunc(f.Readings, func(r accessmodel.Reading) bool { return r.Model == m.Name && isByHost(r) })
}

// hasEffect reports whether the request of f has that effect too.
func hasEffect(f accessmodel.Finding, effect accessmodel.Effect) bool {
	return slices.ContainsFunc(accessmodel.Judge(f.Observation), func(other accessmodel.Finding) bool { return other.Effect == effect })
}

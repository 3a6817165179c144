//go:build linux

package httpproxy

import (
	"io"
	"net/http"
	"strconv"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

const replicaName = "app.example.test"

// A replicaSet is twelve replicas behind one name and a gateway, with the sticky clients of apps/replicas.mjs.
type replicaSet struct {
	*harness.Rig
	zone          *harness.Zone
	member        *harness.Member
	control, port string
	ips           []string
}

// startReplicaSet has DNS list the first listed replicas. properties are further ones of the service.
func startReplicaSet(t *testing.T, listed int, properties ...string) *replicaSet {
	harness.Need(t, harness.AppModules)
	s := &replicaSet{Rig: harness.NewRig(t, 1), control: strconv.Itoa(harness.FreePort()), port: strconv.Itoa(harness.FreePort())}
	s.zone = s.UseDNS("")
	harness.Start(t, s.Dir, "replicas", nil, "node", backend.AppFile(t, "replicas.mjs"), s.control, s.port).WaitFor("listening", 0, harness.Patience)
	for i := range 12 {
		s.ips = append(s.ips, s.Network+"."+strconv.Itoa(100+i))
		s.order("start", s.ips[i])
	}
	s.zone.Set(replicaName, s.ips[:listed]...)
	properties = append(properties, "kz:connect.policy", "hash", "kz:connect.hash", "cookie:io")
	s.Members[0].Env = append(s.Members[0].Env, "KZFAST_DEFAULTS=1.4")
	s.member = s.Run(0, harness.Svc("app", "http.proxy", "http", "/", "<connect>http://"+replicaName+":"+s.port+"/</connect>", harness.Props(properties...)))
	s.order("clients", s.member.Addr())
	s.wantUndisturbed("the start")
	if used := s.order("used", ""); used != strconv.Itoa(listed) {
		t.Fatalf("the clients use %s of %d replicas", used, listed)
	}
	return s
}

func (s *replicaSet) order(name, argument string) string {
	s.T.Helper()
	res, err := http.Get("http://127.0.0.1:" + s.control + "/" + name + "/" + argument)
	if err != nil {
		s.T.Fatal(err)
	}
	defer func() { _ = res.Body.Close() }()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		s.T.Fatal(err)
	}
	return string(text)
}

// wantUndisturbed fails if a request has failed, a session on an untouched replica has moved, or a client is not served.
func (s *replicaSet) wantUndisturbed(after string) {
	s.T.Helper()
	if faults := s.order("settle", ""); faults != "" {
		s.T.Fatalf("after %s:\n%s", after, faults)
	}
}

func (s *replicaSet) operate(args ...string) {
	s.T.Helper()
	began := time.Now()
	said, status := s.member.Operates(args...)
	if s.T.Logf("kzfast %q took %v:\n%s", args, time.Since(began), said); status != 0 {
		s.T.Fatalf("status %d", status)
	}
}

//ci:slow
//ci:must-run // a rolling deploy under sticky clients
func TestTwelveReplicasAreReplaced(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		inPlace    bool
		properties []string
	}{
		"at new addresses":    {},
		"in place with grace": {true, []string{"kz:client.grace", "30s", "kz:connect.probe", "/health"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startReplicaSet(t, 12, c.properties...)
			for i, ip := range s.ips {
				uri := "http://" + ip + ":" + s.port
				s.order("touch", ip)
				s.operate("drain", "--backend", uri, "--deadline", "4s", "--wait") // which leaves the last requests 2 s
				s.order("stop", ip)
				if c.inPlace {
					s.order("start", ip)
					s.operate("undrain", "--backend", uri)
				} else {
					s.ips[i] = s.Network + "." + strconv.Itoa(120+i)
					s.order("start", s.ips[i])
					s.zone.Set(replicaName, s.ips...)
				}
				s.wantUndisturbed("replacing " + ip)
			}
		})
	}
}

func TestWithSocketIOWhileDNSListsEightOfTwelve(t *testing.T) {
	t.Parallel()
	s := startReplicaSet(t, 8)
	s.zone.Set(replicaName, s.ips[4:]...)
	s.member.Reload() // looks the name up
	s.member.WantSaid("services --backends", s.ips[11])
	s.wantUndisturbed("another answer")
	s.member.ReplaceProgram()
	s.member.Reload()
	s.wantUndisturbed("an upgrade")
}

//go:build linux

package timers

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// patientDial outlasts the outages of these tests.
	patientDial = "<kz:connect.timeout>60s</kz:connect.timeout>"
	// twoSweeps lets the engine act on whatever it has concluded.
	twoSweeps = 2500 * time.Millisecond
)

// silenceTimeout is the default of kz:silence.timeout.
func silenceTimeout() string { return settings("kz:loops", "2", "kz:silence.timeout", "8s") }

// replica responds with its name, and starts a session at /login.
func replica(name string) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		if req.URL.Path == "/login" {
			http.SetCookie(w, &http.Cookie{Name: "sid", Value: req.RemoteAddr, Path: "/"})
			w.Header().Set("Session", name+"-"+req.RemoteAddr)
		}
		w.Header().Set("Connection", "close")
		io.WriteString(w, name)
	}
}

// A stickySite has one service for each kind of stickiness, and users with sessions at each.
type stickySite struct {
	*rig
	gateway  *member
	users    []*stickyUser
	requests sync.WaitGroup
}

// A stickyUser has a session of each kind on the backend that has served its login.
type stickyUser struct {
	client                       *http.Client
	service, name, session, home string
}

func stickyKeys() map[string]string {
	return map[string]string{"cookie": "cookie:sid", "session": "session-header:Session", "header": "header:User"}
}

func (r *rig) startStickySite(replicas ...string) *stickySite {
	var connects []string
	for _, name := range replicas {
		connects = append(connects, "connect", fmt.Sprintf("http://%v/", r.Host(name).Addr))
	}
	xml := ""
	for name, key := range stickyKeys() {
		xml += service(name, "http://gw.test/"+name+"/", "http.proxy",
			append(connects, "properties", patientDial+elements("kz:connect.policy", "hash", "kz:connect.hash", key))...)
	}
	s := &stickySite{rig: r, gateway: r.start("gw", xml)}
	for service := range stickyKeys() {
		for i := range 12 {
			u := newStickyUser(service, fmt.Sprint("user", i))
			if u.home = u.get("/login"); !slices.Contains(replicas, u.home) {
				r.fatalf("a login got %.100q", u.home)
			}
			s.users = append(s.users, u)
		}
	}
	return s
}

func newStickyUser(service, name string) *stickyUser {
	u := &stickyUser{client: newBrowser(), service: service, name: name}
	u.client.Jar, _ = cookiejar.New(nil)
	return u
}

func (u *stickyUser) get(path string) string {
	req, _ := http.NewRequest("GET", "http://gw.test/"+u.service+path, nil)
	req.Header.Set("User", u.name)
	if u.session != "" {
		req.Header.Set("Session", u.session)
	}
	res, err := u.client.Do(req)
	if err != nil {
		return err.Error()
	}
	defer res.Body.Close()
	if u.session == "" {
		u.session = res.Header.Get("Session")
	}
	text, _ := io.ReadAll(res.Body)
	return string(text)
}

// wantAtHome has each user send a request, which its own backend must serve. s.requests waits for the responses.
func (s *stickySite) wantAtHome(when string, users []*stickyUser) {
	for _, u := range users {
		s.requests.Go(func() {
			if got := u.get("/"); got != u.home {
				s.errorf("%s: a user of %s by %s got %.40q", when, u.home, u.service, got)
			}
		})
	}
}

// awaitDown waits until each service has marked a backend down.
func (s *stickySite) awaitDown() {
	for name := range stickyKeys() {
		s.eventually(name+" suspects a backend", func() bool { return slices.Contains(s.gateway.series("gateway_upstream_up{", `service="`+name+`"`), 0) })
	}
}

// The clients of other members fill the listen queue, so nothing tells this member that the host is alive.
func TestSessionsOutlastAPausedReplica(t *testing.T) {
	simulate(t, func(r *rig) {
		const shortQueue = 5
		var listener *net.TCPListener
		pausing := r.listen("a", func(l net.Listener) {
			listener = l.(*net.TCPListener)
			http.Serve(l, replica("a"))
		})
		setBacklog := func(n int) {
			pausing.Do(func() {
				raw, err := listener.SyscallConn()
				r.must(err)
				r.must(raw.Control(func(fd uintptr) { r.must(unix.Listen(int(fd), n)) }))
			})
		}
		r.serve("b", replica("b"))
		s := r.startStickySite("a", "b")

		setBacklog(shortQueue)
		pausing.Pause()
		for range shortQueue + 1 {
			c, err := net.Dial("tcp", "a.test:80")
			r.must(err)
			defer c.Close()
		}
		time.Sleep(10 * time.Millisecond) // the last handshake completes
		s.wantAtHome("at the start of the pause", s.users)
		s.awaitDown()
		s.wantAtHome("while the replica is down", s.users)
		if got := newStickyUser("cookie", "").get("/login"); got != "b" {
			r.errorf("a new session got %.40q", got)
		}
		time.Sleep(twoSweeps)
		pausing.Resume()
		setBacklog(1024)
		s.requests.Wait()
		s.wantAtHome("afterwards", s.users)
		s.requests.Wait()
	})
}

func TestSessionsOutlastASilentPath(t *testing.T) {
	simulate(t, func(r *rig) {
		replicas := []string{"a", "b", "c"}
		for _, name := range replicas {
			r.serve(name, replica(name))
		}
		s := r.startStickySite(replicas...)
		// While no request is on its way to the other replicas, they still seem to be up.
		active := slices.DeleteFunc(slices.Clone(s.users), func(u *stickyUser) bool { return u.home != "a" })

		for _, name := range replicas {
			r.Host(name).Unplug()
		}
		s.wantAtHome("during the outage", active)
		s.awaitDown()
		time.Sleep(twoSweeps)
		for _, name := range replicas {
			r.Host(name).Plug()
		}
		s.requests.Wait()
		s.wantAtHome("afterwards", s.users)
		s.requests.Wait()
	})
}

// The WebSocket loses its connection to the silence timeout, and returns to the backend that has its room.
func TestHandoverWaitsForItsOwnBackend(t *testing.T) {
	simulate(t, func(r *rig) {
		r.serve("own", echoMessages)
		r.serve("backup", echoMessages)
		m := r.start("gw", silenceTimeout()+service("room", "http://gw.test/room/", "http.proxy", "connect", "http://own.test/", "connect", "http://backup.test/",
			"properties", patientDial+elements("kz:handover", "any-end", "kz:handover.wait", "60s", "kz:connect.policy", "hash", "kz:connect.hash", "path", "kz:connect.weights", "1,0")))
		socket := r.connect("ws://gw.test/room/", true)
		connections := func(backend string) int { return m.sum("gateway_upstream_connections", backend) }

		unblock := r.block(nil, r.Host("own"))
		r.eventually("the handover begins", func() bool { return connections("own.test") == 0 })
		time.Sleep(twoSweeps)
		unblock()
		r.wantEcho(socket)
		if own, backup := connections("own.test"), connections("backup.test"); own != 1 || backup != 0 {
			r.errorf("its own backend has %d connections, and the backup %d", own, backup)
		}
	})
}

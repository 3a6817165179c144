//go:build linux

package restarts

import (
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
)

var (
	// movedStickyUsers counts the sticky users who have left a backend that works.
	movedStickyUsers = measure{"sticky users moved", 0, 0}
	// strandedUsers counts the sticky users who are still on a backend that they should have left.
	strandedUsers = measure{"sticky users stranded", 0, 0}
)

// numStickyUsers is the number of sticky users in each of these stories.
const numStickyUsers = 30

// moveStories asks when the gateway's own cookie lets a user move, for both service types.
func moveStories() (stories []story) {
	for _, d := range []deployment{{name: "proxy", gateways: 1}, {name: "http-proxy", gateways: 1, socketsVia: httpProxy}} {
		d.upstream = upstream{
			policy: []string{"kz:connect.policy", "round-robin"}, options: ownCookie,
			haproxyPolicy: append([]string{"balance roundrobin"}, haproxyCookie...),
		}
		for _, s := range []story{
			backupPinStory(d), canaryDrainStory(d), droppedHandshakeStory(d), heldUsersStory(d), openRequestStory(d), rollbackStory(d),
		} {
			s.name = "sticky." + d.name + "." + s.name
			stories = append(stories, s)
		}
	}
	return stories
}

// A stickyUser is a user who returns with its cookie.
type stickyUser struct {
	*user
	home string // the name of its first backend
}

// pinUsers has each user make its first visit.
func (r *run) pinUsers(visit func(*user) string) (all []stickyUser) {
	for i := range numStickyUsers {
		u := r.newUser("sticky", i)
		r.t.Cleanup(u.http.CloseIdleConnections)
		all = append(all, stickyUser{u, visit(u)})
	}
	return all
}

// visitApplication requests a page from an http.proxy, or opens a WebSocket at a proxy. It returns the name of the
// backend, or "" after a failure.
func (u *user) visitApplication() string {
	if u.r.deployment.socketsVia == httpProxy {
		return u.visitPage("")
	}
	return u.visitSocket()
}

func (u *user) visitPage(path string) string {
	backend, err := u.get(path)
	u.conclude(backend, err)
	return backend
}

func (u *user) visitSocket() string {
	s := u.connectSocket()
	if s == nil {
		return ""
	}
	defer s.Close()
	// An error shows in the missing name.
	_ = wsutil.WriteClientText(s, []byte("?"))
	backend, _ := wsutil.ReadServerText(s)
	_ = wsutil.WriteClientMessage(s, ws.OpClose, ws.NewCloseFrameBody(ws.StatusNormalClosure, ""))
	return string(backend)
}

// visitTogether has all users visit at once, calls meanwhile, and waits for the visits.
func visitTogether(users []stickyUser, meanwhile func()) {
	var visits sync.WaitGroup
	for _, u := range users {
		visits.Go(func() { u.visitApplication() })
	}
	meanwhile()
	visits.Wait()
}

// countAway returns how many users do not reach their first backend.
func countAway(users []stickyUser, visit func(*user) string) (n float64) {
	for _, u := range users {
		if visit(u.user) != u.home {
			n++
		}
	}
	return n
}

// interceptWith lets serve see each request for the application first. It reports whether it has responded.
func (b *backend) interceptWith(serve func(http.ResponseWriter, *http.Request) bool) {
	b.intercept.Store(&serve)
}

func respondUnavailable(w http.ResponseWriter, _ *http.Request) bool {
	w.WriteHeader(http.StatusServiceUnavailable)
	return true
}

// upgradableMember restarts the first gateway from a copy of its program, which an upgrade can replace. It returns the
// gateway and the original program.
func (r *run) upgradableMember() (m *member, program string) {
	m, program = r.member(0), r.contender.program(r.t)
	m.Terminate()
	m.Install(program)
	m.start()
	return m, program
}

// backupPinStory stops a primary for one visit of each user. Behind an http.proxy, the backup has a maintenance page.
// HAProxy notices no such outage, and so does not use the backup.
func backupPinStory(d deployment) story {
	d.upstream.count, d.upstream.weights = 2, []int{1, 0}
	d.upstream.policy = slices.Concat(d.upstream.policy, []string{"kz:connect.weights", "1,0"})
	return story{
		name: "backup", deployment: d,
		operate: func(r *run) {
			primary, backup := r.backends[0], r.backends[1]
			if d.socketsVia == httpProxy {
				backup.interceptWith(respondUnavailable)
			}
			users := r.pinUsers((*user).visitApplication)
			for _, u := range users {
				r.ledger.addResident(u.name) // so that the wait of a user who is never served again counts
			}
			primary.stop()
			visitTogether(users, func() {})
			primary.start()
			r.pause(settleTime)
			r.record(strandedUsers, countAway(users, (*user).visitApplication))
		},
		goals: []goal{atMost(strandedUsers, 0), atMostTimes(1, haproxy, strandedUsers)},
	}
}

// canaryDrainStory takes a failing canary out with the command of the load balancing guide.
func canaryDrainStory(d deployment) story {
	return story{
		name: "canary", deployment: d,
		operate: func(r *run) {
			canary := r.backends[2]
			var testers, others []stickyUser
			for _, u := range r.pinUsers((*user).visitApplication) {
				if u.home == canary.name {
					testers = append(testers, u)
				} else {
					others = append(others, u)
				}
			}
			canary.interceptWith(respondUnavailable)
			uri := "ws://" + hostPort(canary.ip, r.suite.ports.pages) + socketPath
			if d.socketsVia == httpProxy {
				uri = "http://" + hostPort(canary.ip, r.suite.ports.pages) + "/"
			}
			r.member(0).command("drain", "--backend", uri, "--deadline", "1s", "--wait")
			served := slices.DeleteFunc(slices.Clone(testers), func(u stickyUser) bool { return u.visitApplication() == "" })
			r.record(strandedUsers, float64(len(testers)-len(served)))
			r.record(movedStickyUsers, countAway(others, (*user).visitApplication))
		},
		goals: []goal{atMost(strandedUsers, 0), atMost(movedStickyUsers, 0)},
	}
}

// droppedHandshakeStory has each backend close the connection of one handshake, while its other users keep coming.
func droppedHandshakeStory(d deployment) story {
	return story{
		name: "dropped-handshake", deployment: d,
		operate: func(r *run) {
			users := r.pinUsers((*user).visitSocket)
			for _, b := range r.backends {
				var hasDropped atomic.Bool
				b.interceptWith(func(_ http.ResponseWriter, request *http.Request) bool {
					if request.Header.Get("Upgrade") != "" && !hasDropped.Swap(true) {
						panic(http.ErrAbortHandler)
					}
					return false
				})
			}
			var visits sync.WaitGroup
			for _, u := range users {
				visits.Go(func() { u.visitSocket() })
			}
			visits.Wait()
			r.record(movedStickyUsers, countAway(users, (*user).visitSocket))
		},
		goals:  []goal{atMost(movedStickyUsers, 0), atMost(failedClients, 0), atMostTimes(1, haproxy, movedStickyUsers)},
		inGate: d.socketsVia != httpProxy,
	}
}

// heldUsersStory stops all backends, and starts them half a second apart while their users are held.
func heldUsersStory(d deployment) story {
	d.upstream.holdsClients = true
	return story{
		name: "held", deployment: d,
		operate: func(r *run) {
			users := r.pinUsers((*user).visitApplication)
			for _, b := range r.backends {
				b.stop()
			}
			visitTogether(users, func() {
				for _, b := range r.backends {
					r.pause(500 * time.Millisecond)
					b.start()
				}
			})
			r.pause(settleTime)
			r.record(movedStickyUsers, countAway(users, (*user).visitApplication))
		},
		goals: []goal{atMost(movedStickyUsers, 0), atMost(failedClients, 0), atMostTimes(1, haproxy, movedStickyUsers)},
	}
}

// openRequestStory upgrades the gateway while each user has a request open outside the cookie's path. That request
// comes without the cookie, so its response must not set one.
func openRequestStory(d deployment) story {
	d.upstream.options = slices.Concat(d.upstream.options, []string{"kz:connect.cookie.path", sessionPath})
	withinPath := func(u *user) string { return u.visitPage(sessionPath[1:]) }
	return story{
		name: "upgrade", deployment: d,
		operate: func(r *run) {
			m, own := r.upgradableMember()
			users := r.pinUsers(withinPath)
			var open atomic.Int32
			upgraded := make(chan struct{})
			for _, b := range r.backends {
				b.interceptWith(func(http.ResponseWriter, *http.Request) bool {
					open.Add(1)
					select {
					case <-upgraded:
					case <-r.ctx.Done():
					}
					return false
				})
			}
			slices.Reverse(users) // so that the round robin gives most of them another backend
			visitTogether(users, func() {
				defer close(upgraded)
				r.await("the open requests", func() bool { return open.Load() >= numStickyUsers })
				m.Upgrade(m.Program, own)
			})
			r.record(movedStickyUsers, countAway(users, withinPath))
		},
		goals: []goal{atMost(movedStickyUsers, 0), atMost(failedClients, 0)},
	}
}

// rollbackStory replaces the gateway by the latest release and back, with users whom each of the two has pinned.
func rollbackStory(d deployment) story {
	d.upstream.count = 4
	d.upstream.policy = slices.Concat(d.upstream.policy, []string{"kz:connect.weights", "1,1,0,0"})
	return story{
		name: "rollback", deployment: d,
		operate: func(r *run) {
			m, own := r.upgradableMember()
			release := latestRelease.program(r.t)
			check := func(users []stickyUser) { r.record(movedStickyUsers, countAway(users, (*user).visitApplication)) }
			users := r.pinUsers((*user).visitApplication)
			m.Upgrade(m.Program, release)
			users = append(users, r.pinUsers((*user).visitApplication)...)
			check(users)
			m.Upgrade(m.Program, own)
			check(users)

			r.backends[0].stop()
			r.backends[1].stop()
			onBackups := r.pinUsers((*user).visitApplication)
			m.Upgrade(m.Program, release)
			slices.Reverse(onBackups) // so that the round robin would give them the other backup
			check(onBackups)
		},
		goals: []goal{atMost(movedStickyUsers, 0), atMost(failedClients, 0)},
	}
}

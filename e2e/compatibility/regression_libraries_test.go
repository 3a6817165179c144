//go:build linux

package compatibility

import (
	"encoding/binary"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// In these setups the release supplies the client library, and the members are always this tree's.
func TestReleasesRegressionsInLibraries(t *testing.T) {
	t.Parallel()
	const soon, late = 200 * time.Millisecond, time.Second
	// Four in five of these clients send before the close.
	olderSoon := []duplicateRule{
		{delay: soon, code: 1000}, {delay: soon, code: 1008}, {delay: soon, code: 4000},
		{delay: soon, code: 1000}, {delay: soon, code: 1008}, {delay: soon, code: 4000},
	}
	either := []duplicateRule{
		{delay: 0, code: 1000}, {delay: 0, code: 4000}, {delay: soon, code: 4000}, {delay: late, code: 1008},
		{delay: late, code: 4409, closesNewer: true},
	}
	resumable := harness.Setting{Name: "kz:client.grace", Text: "30s"}
	for name, library := range map[string]clientLibrary{"go": startGoUsers, "js": startNodeUsers} {
		checkRegressions(t,
			regression{name + "-older-connection-closed", library.movesOnce(olderSoon)},
			regression{name + "-either-connection-closed", library.movesOnce(either)},
			regression{name + "-either-session-closed", library.movesOnce(either, resumable)},
			regression{name + "-affinity-after-1013", library.keepsAffinityAfter1013},
		)
	}
}

// A clientLibrary keeps a client connected to each URI. Each sends a message every 250 ms.
type clientLibrary func(f *harness.Fleet, program string, uris []string)

func startGoUsers(f *harness.Fleet, program string, uris []string) {
	for i, uri := range uris {
		harness.Start(f.T, f.Dir, fmt.Sprint("user-", i), nil, program, "client", uri, "--count", "1000", "--rate", "4", "--message", "hello")
		time.Sleep(250 * time.Millisecond / time.Duration(len(uris))) // so that they send at different times
	}
}

func startNodeUsers(f *harness.Fleet, _ string, uris []string) {
	t := f.T
	harness.Need(t, harness.NodeModules)
	argv := []string{"node", harness.Absolute(t, "node/users.js"), harness.Absolute(t, "../client/js/kzfast.js")}
	harness.Start(t, f.Dir, "users", nil, append(argv, uris...)...)
}

// newProxyFleet prepares two members behind one address. Each has a backend of its own, at which serve gets the users.
func newProxyFleet(t *testing.T, balancer, proxy []harness.Setting, serve func(member, user int, c *harness.WSConn)) *harness.Fleet {
	f := harness.NewFleet(t, harness.FleetSpec{Members: 2, Shared: true, Balancer: balancer, Env: []string{"KZFAST_DEFAULTS=1.5"}})
	for i, m := range f.Members {
		backend := harness.WSBackend(t, m.IP, func(req *http.Request, c *harness.WSConn) {
			var user int
			if _, err := fmt.Sscanf(req.URL.RawQuery, "user=%d", &user); err == nil {
				serve(i, user, c)
			}
		})
		service := &m.Conf.Services[1]
		service.Type, service.Connects, service.Properties = "proxy", []string{"ws://" + backend.Addr + "/"}, proxy
	}
	return f
}

func userURIs(f *harness.Fleet, users int) (uris []string) {
	for user := range users {
		uris = append(uris, fmt.Sprintf("%s?user=%d", f.URI(), user))
	}
	return uris
}

func sendBackendClose(c *harness.WSConn, code uint16) {
	c.Reply(0x80|harness.OpClose, binary.BigEndian.AppendUint16(nil, code))
}

// readUntilClose passes each text message to onMessage, and answers control frames.
func readUntilClose(c *harness.WSConn, onMessage func([]byte)) {
	for {
		first, payload, err := c.RawFrame()
		if err != nil {
			return
		}
		switch first & 0x0f {
		case harness.OpClose:
			c.Reply(0x80|harness.OpClose, payload)
			return
		case harness.OpPing:
			c.Reply(0x80|harness.OpPong, payload)
		case harness.OpText:
			onMessage(payload)
		}
	}
}

// A duplicateRule says what the backends do when a user opens a second connection.
type duplicateRule struct {
	delay       time.Duration
	code        uint16
	closesNewer bool
}

func (r duplicateRule) String() string {
	which := "older"
	if r.closesNewer {
		which = "newer"
	}
	return fmt.Sprintf("%s closed with %d after %v", which, r.code, r.delay)
}

// singleLogins is the state of backends that allow one connection per user.
type singleLogins struct {
	rules []duplicateRule // by user

	mu       sync.Mutex
	current  map[int]*harness.WSConn
	messages map[*harness.WSConn]int
	members  map[*harness.WSConn]int
}

func (s *singleLogins) serve(member, user int, c *harness.WSConn) {
	if loser := s.login(member, user, c); loser != nil {
		rule := s.rules[user]
		time.AfterFunc(rule.delay, func() { sendBackendClose(loser, rule.code) })
	}
	readUntilClose(c, func(message []byte) {
		c.Reply(0x80|harness.OpText, message)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.messages[c]++
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current[user] == c {
		delete(s.current, user)
	}
}

// login returns the connection that has to go, if any.
func (s *singleLogins) login(member, user int, c *harness.WSConn) (loser *harness.WSConn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.members[c] = member
	older := s.current[user]
	if older != nil && s.rules[user].closesNewer {
		return c
	}
	s.current[user] = c
	return older
}

// missingAt lists the users without a connection at member that has carried so many messages.
func (s *singleLogins) missingAt(member, messages int) (missing []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for user, rule := range s.rules {
		c := s.current[user]
		isPresent := c != nil && s.members[c] == member && s.messages[c] >= messages
		if !isPresent {
			missing = append(missing, fmt.Sprintf("user %d (%v)", user, rule))
		}
	}
	return missing
}

// movesOnce drains the member of all users, one for each rule, and expects them to go on at the other member.
func (start clientLibrary) movesOnce(rules []duplicateRule, proxy ...harness.Setting) func(*testing.T, string) error {
	return func(t *testing.T, program string) error {
		const (
			settled = 8                // messages, which take longer than any delay
			within  = 12 * time.Second // of the drain's start; resumable sessions move after half of its deadline
		)
		logins := &singleLogins{
			rules:    rules,
			current:  make(map[int]*harness.WSConn),
			messages: make(map[*harness.WSConn]int),
			members:  make(map[*harness.WSConn]int),
		}
		f := newProxyFleet(t, nil, proxy, logins.serve)
		f.Members[0].Start()
		f.Formed(f.Members[0])
		start(f, program, userURIs(f, len(rules)))
		harness.Eventually(t, harness.Patience, func() bool { return logins.missingAt(0, 1) == nil }, "not all users have connected")
		f.Members[1].Start()
		f.Formed(f.Members...)

		f.Members[0].Command("drain", "--deadline", "8s")
		if !harness.Holds(within, func() bool { return logins.missingAt(1, settled) == nil }) {
			return fmt.Errorf("gone after the drain: %v", logins.missingAt(1, settled))
		}
		return nil
	}
}

// workspaces is the state of backends that load a user's workspace at its first connection, which they close with 1013.
type workspaces struct {
	mu       sync.Mutex
	isLoaded map[[2]int]bool // by member and user
	isServed []bool          // by user
}

func (w *workspaces) serve(member, user int, c *harness.WSConn) {
	// A balancer may take a quicker return for a failure to connect, and overrule the cookie.
	const loadTime = 7 * time.Second
	if !w.admit(member, user) {
		time.AfterFunc(loadTime, func() { sendBackendClose(c, 1013) })
	}
	readUntilClose(c, func([]byte) {})
}

// admit reports whether the member has the user's workspace, and loads it otherwise.
func (w *workspaces) admit(member, user int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	key := [2]int{member, user}
	w.isServed[user] = w.isLoaded[key]
	w.isLoaded[key] = true
	return w.isServed[user]
}

func (w *workspaces) state() (loads int, areAllServed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.isLoaded), !slices.Contains(w.isServed, false)
}

// keepsAffinityAfter1013 expects each user to return to the member that loads its workspace.
func (start clientLibrary) keepsAffinityAfter1013(t *testing.T, program string) error {
	const users = 12 // without its cookie, each goes elsewhere half of the time
	w := &workspaces{isLoaded: make(map[[2]int]bool), isServed: make([]bool, users)}
	balancer := []harness.Setting{{Name: "kz:balancer.policy", Text: "round-robin"}, {Name: "kz:balancer.affinity", Text: "cookie"}}
	f := newProxyFleet(t, balancer, nil, w.serve)
	f.Start()
	start(f, program, userURIs(f, users))
	harness.Eventually(t, harness.Patience, func() bool {
		loads, areAllServed := w.state()
		return areAllServed || loads > users
	}, "not all users are served")
	if loads, _ := w.state(); loads != users {
		return fmt.Errorf("%d loads for %d users", loads, users)
	}
	return nil
}

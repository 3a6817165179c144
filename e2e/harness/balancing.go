//go:build linux

package harness

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

// Named asks m's balancer, with a dialer of its side, until it has named each
// of the wanted members; a name that is not wanted or a missing one is an
// error.
func (f *Fleet) Named(dial Dialer, m *Member, want []*Member) error {
	seen := make(map[*Member]bool)
	for range 40 * len(want) {
		r, err := Ask(dial, m.Addr(), f.URI())
		if err != nil {
			return err
		}
		to := f.ByURI(r.Location())
		if to == nil || !contains(want, to) {
			return &strayRedirect{m, to, r.Status}
		}
		if seen[to] = true; len(seen) == len(want) && len(want) > 1 {
			return nil
		}
	}
	if len(seen) < len(want) {
		return &strayRedirect{m, nil, 302}
	}
	return nil
}

// A strayRedirect is an answer that names a member it should not, or the lack
// of one that it should.
type strayRedirect struct {
	by, to *Member
	status int
}

func (e *strayRedirect) Error() string {
	if e.to == nil {
		return e.by.Name + " does not name every member of its side; status " + Itoa(e.status)
	}
	return e.by.Name + " names " + e.to.Name
}

// Strangers counts among n answers of m's balancer those that lead to another
// side; no answer at all is an error of the test.
func (f *Fleet) Strangers(dial Dialer, m *Member, side []*Member, n int) (stray int) {
	f.T.Helper()
	for range n {
		r, err := Ask(dial, m.Addr(), f.URI())
		if err != nil {
			f.T.Fatalf("%s does not serve its side: %v", m.Name, err)
		}
		if to := f.ByURI(r.Location()); to == nil {
			f.T.Errorf("%s answers %d %q", m.Name, r.Status, r.Location())
		} else if !contains(side, to) {
			stray++
		}
	}
	return stray
}

func contains(list []*Member, m *Member) bool {
	for _, o := range list {
		if o == m {
			return true
		}
	}
	return false
}

// Hold opens one connection on each member from its own side. What it returns
// counts those that do not echo any more.
func (f *Fleet) Hold(l *Lab) (lost func() int) {
	f.T.Helper()
	var conns []*WSConn
	for i, m := range f.Members {
		c, err := Open(l.Inside(i), m.Addr(), m.URI())
		if err != nil {
			f.T.Fatal(err)
		}
		f.T.Cleanup(func() { c.Close() })
		conns = append(conns, c)
	}
	return func() (n int) {
		for i, c := range conns {
			if err := c.Echo("still here"); err != nil {
				f.T.Errorf("connection held on %s: %v", f.Members[i].Name, err)
				n++
			}
		}
		return n
	}
}

// A probe asks the balancers of some members again and again, as a client
// without memory would, and keeps what they answer.
type probe struct {
	f       *Fleet
	stop    chan struct{}
	running sync.WaitGroup

	mu      sync.Mutex
	answers []Redirect
	failed  int
}

// Watch starts a probe of each of the members, one question every interval.
func (f *Fleet) Watch(interval time.Duration, members ...*Member) *probe {
	p := &probe{f: f, stop: make(chan struct{})}
	f.T.Cleanup(p.End)
	for _, m := range members {
		p.running.Add(1)
		go p.run(m, interval)
	}
	return p
}

// run is the goroutine of one probed member.
func (p *probe) run(m *Member, interval time.Duration) {
	defer p.running.Done()
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-p.stop:
			return
		case <-tick.C:
		}
		asked := time.Now()
		r, err := Ask(Plain, m.Addr(), p.f.URI())
		p.mu.Lock()
		if err != nil {
			p.failed++
		} else {
			p.answers = append(p.answers, Redirect{asked, time.Now(), p.f.ByURI(r.Location())})
		}
		p.mu.Unlock()
	}
}

func (p *probe) End() {
	select {
	case <-p.stop:
	default:
		close(p.stop)
	}
	p.running.Wait()
}

// More waits for n further answers, and tells from when on they were asked for.
func (p *probe) More(n int) (from time.Time) {
	p.f.T.Helper()
	from = time.Now()
	Eventually(p.f.T, Patience, func() bool {
		return len(after(p.All(), func(r Redirect) bool { return r.Asked.After(from) })) >= n
	}, "the probe has no %d answers", n)
	return from
}

// All is what was answered so far.
func (p *probe) All() []Redirect {
	p.mu.Lock()
	defer p.mu.Unlock()
	return append([]Redirect(nil), p.answers...)
}

// A CookieMaker writes affinity cookies by the recipe in balance/cookie.go, on
// its own, so that tests can hold both sides to it.
type CookieMaker struct {
	Key     []byte // K
	Kid     string // two hex digits
	Service string // name of the balancer service
}

func (m CookieMaker) mac(key, label []byte, n int) string {
	h := hmac.New(sha256.New, key)
	h.Write(label)
	return base64.RawURLEncoding.EncodeToString(h.Sum(nil)[:n])
}

func (m CookieMaker) derived(label string) []byte {
	h := hmac.New(sha256.New, m.Key)
	h.Write([]byte(label))
	return h.Sum(nil)
}

// group is G, the part of the name that isolates balancers.
func (m CookieMaker) group() string {
	sum := sha256.Sum256([]byte(m.Service))
	return base64.RawURLEncoding.EncodeToString(sum[:6])
}

// Value is the cookie's value for a member until a time.
func (m CookieMaker) Value(member string, until time.Time) string {
	g := m.group() + "\x00"
	head := fmt.Sprintf("1.%s.%08x.%s", m.Kid, until.Unix(), m.mac(m.derived("gwha/member-id/v1"), []byte(g+member), 9))
	return head + "." + m.mac(m.derived("gwha/cookie-mac/v1"), []byte(g+head), 16)
}

// Pair is name=value of the plaintext cookie.
func (m CookieMaker) Pair(member string, until time.Time) string {
	return "gwha-" + m.group() + "=" + m.Value(member, until)
}

// KeyFile writes the key as kz:affinity.key-file wants it.
func (m CookieMaker) KeyFile(t *testing.T) string {
	t.Helper()
	file := filepath.Join(TestFolder(t), "affinity.key")
	if err := os.WriteFile(file, []byte(m.Kid+":"+Base64Of(m.Key)+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// Visits asks all doors in turn, n times, with a cookie, and counts which
// member each answer leads to and how many answers set a new cookie.
func (f *Fleet) Visits(n int, cookie string) (to map[*Member]int, set int) {
	f.T.Helper()
	to = make(map[*Member]int)
	doors := f.Doors()
	for i := range n {
		r, err := Ask(Plain, doors[i%len(doors)], f.URI(), "Cookie: "+cookie)
		if err != nil {
			f.T.Fatal(err)
		}
		m := f.ByURI(r.Location())
		if m == nil {
			f.T.Fatalf("status %d, location %q", r.Status, r.Location())
		}
		if to[m] == 0 { // balancers avoid a member at which a client does not arrive
			if _, err := Ask(Plain, m.Addr(), r.Location()); err != nil {
				f.T.Fatal(err)
			}
		}
		to[m]++
		if r.Cookie() != "" {
			set++
		}
	}
	return to, set
}

// Leads waits until a cookie leads home a number of times in a row. A client that
// is back at once is sent elsewhere until its member is known to take clients.
func (f *Fleet) Leads(cookie string, home *Member, times int) {
	f.T.Helper()
	var to map[*Member]int
	if !Holds(Patience, func() bool { to, _ = f.Visits(times, cookie); return to[home] == times }) {
		f.T.Fatalf("the cookie of %s led to %v", home.Name, Names(to))
	}
}

func Names(to map[*Member]int) map[string]int {
	n := make(map[string]int)
	for m, k := range to {
		n[m.Name] = k
	}
	return n
}

// Targets asks one balancer until it has named each of the members, and fails
// the test when it names another or not all of them.
func (f *Fleet) Targets(door string, members ...*Member) {
	f.T.Helper()
	seen := make(map[*Member]bool)
	Eventually(f.T, Patience, func() bool {
		r, err := Ask(Plain, door, f.URI())
		if err != nil {
			f.T.Fatalf("%s: %v", door, err)
		}
		m := f.ByURI(r.Location())
		if r.Status != 302 || m == nil {
			f.T.Fatalf("%s: status %d, location %q", door, r.Status, r.Location())
		}
		seen[m] = true
		return len(seen) >= len(members)
	}, "%s does not redirect to all of %d members", door, len(members))
	for _, m := range members {
		if !seen[m] {
			f.T.Errorf("%s: no redirect to %s", door, m.Name)
		}
	}
}

// Reach goes through every redirect of a door to an echo on each member.
func (f *Fleet) Reach(members ...*Member) {
	f.T.Helper()
	for _, m := range members {
		c, err := Open(Plain, m.Addr(), m.URI())
		if err != nil {
			f.T.Fatalf("%s: %v", m.Name, err)
		}
		if err := c.Echo("hello " + m.Name); err != nil {
			f.T.Errorf("%s: %v", m.Name, err)
		}
		c.Close()
	}
}

// RestartAllBut kills all members but one and starts them again together. It
// answers how long after the last of them serves every member hands out every
// one.
func (f *Fleet) RestartAllBut(survivor *Member, within time.Duration) time.Duration {
	f.T.Helper()
	others := f.But(survivor)
	for _, m := range others {
		m.Kill()
	}
	for _, m := range others {
		m.Launch()
	}
	for _, m := range others {
		m.WaitFor(Started, m.Began, Patience)
	}
	serving := time.Now()
	for _, m := range f.Members {
		Eventually(f.T, within, func() bool { return f.Named(Plain, m, f.Members) == nil },
			"%s survived and %s does not hand out all members", survivor.Name, m.Name)
	}
	return time.Since(serving)
}

// FormedAt waits until every member hands out all members at path.
func (r *Rig) FormedAt(path string) {
	r.T.Helper()
	uri := "balance URI: ws://" + r.Authority() + path + " "
	for _, m := range r.Members {
		Eventually(r.T, Patience, func() bool {
			text := m.Text(m.Began)
			at := strings.LastIndex(text, uri)
			if at < 0 {
				return false
			}
			line, _, _ := strings.Cut(text[at:], "\n")
			for _, other := range r.Members {
				if !strings.Contains(line, "ws://"+other.Addr()+path) {
					return false
				}
			}
			return true
		}, "%s does not report all members at %s", m.Name, path)
	}
}

// InOrder fails the test unless text contains the parts one after the other.
func InOrder(t *testing.T, text string, parts ...string) {
	t.Helper()
	rest := text
	for i, part := range parts {
		at := strings.Index(rest, part)
		if at < 0 {
			after := "from the beginning"
			if i > 0 {
				after = "behind " + parts[i-1]
			}
			t.Errorf("no %q %s", part, after)
			return
		}
		rest = rest[at+len(part):]
	}
}

func Base64Of(b []byte) string { return base64.StdEncoding.EncodeToString(b) }

var DateLine = regexp.MustCompile(`(?m)^Date: [A-Z][a-z]{2}, \d\d [A-Z][a-z]{2} \d{4} \d\d:\d\d:\d\d GMT\r$`)

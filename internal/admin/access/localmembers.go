package access

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

const (
	checkInterval = time.Second     // a member that has responded is used for this long without another check
	checkTime     = time.Second     // a member that takes longer to respond competes with the others
	searchTime    = 5 * time.Second // for any member to respond; each waits up to 2 s for the rest of the cluster
	watchInterval = 5 * time.Second // between two reads of the list of members
)

// localMembers finds a member of one cluster among the admin sockets of this host, and forwards requests to it.
// A socket qualifies if its process has the same user as the first member, and it either has the first member's path,
// or its cluster has the same name and a member in common.
type localMembers struct {
	ctx     context.Context
	first   string
	sockets func() []string
	owner   string // the user of the first member; "" where the system does not report it

	mu      sync.Mutex // held during a search, so that concurrent requests share its result
	current string     // a socket; "" if none has responded
	checked time.Time
	cluster string          // "" for a single gateway
	known   map[string]bool // the IDs of all members seen so far
}

func newLocalMembers(ctx context.Context, first string, sockets func() []string) (*localMembers, error) {
	c, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: first})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	m := &localMembers{ctx: ctx, first: first, sockets: sockets, owner: peerOf(c), current: first, known: make(map[string]bool)}
	view, err := m.viewAt(ctx, first)
	if err != nil {
		return nil, err
	}
	m.learn(view)
	return m, nil
}

// watch learns of members that join, until ctx ends. One of them may be the only one left later.
func (m *localMembers) watch(ctx context.Context) {
	for tick := time.Tick(watchInterval); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		if socket := m.find(); socket != "" {
			if view, err := m.viewAt(ctx, socket); err == nil {
				m.mu.Lock()
				m.learn(view)
				m.mu.Unlock()
			}
		}
	}
}

// learn records the members of the cluster. The caller holds mu.
func (m *localMembers) learn(view *api.Cluster) {
	m.cluster = view.Name
	for _, member := range view.Members {
		m.known[member.ID] = true
	}
}

// find returns the socket of a member that responds, or "". It stays with a member for as long as that one responds.
// A frozen process still accepts connections, so only a response counts.
func (m *localMembers) find() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Since(m.checked) < checkInterval {
		return m.current
	}
	ctx, cancel := context.WithTimeout(m.ctx, checkTime)
	defer cancel()
	if m.current == "" || m.check(ctx, m.current) != nil {
		m.current = m.search()
	}
	m.checked = time.Now()
	return m.current
}

// search asks all sockets at once, and returns the first that qualifies, or "". The caller holds mu.
func (m *localMembers) search() string {
	ctx, cancel := context.WithTimeout(m.ctx, searchTime)
	defer cancel()
	type response struct {
		socket string
		view   *api.Cluster // nil after an error
	}
	sockets := slices.Compact(slices.Sorted(slices.Values(append(m.sockets(), m.first))))
	responses := make(chan response, len(sockets))
	for _, socket := range sockets {
		go func() {
			view, _ := m.viewAt(ctx, socket)
			responses <- response{socket, view}
		}()
	}
	for range sockets {
		if r := <-responses; r.view != nil && (r.socket == m.first || m.isSameCluster(r.view)) {
			m.learn(r.view)
			return r.socket
		}
	}
	return ""
}

func (m *localMembers) isSameCluster(view *api.Cluster) bool {
	return view.Name != "" && view.Name == m.cluster && slices.ContainsFunc(view.Members, func(o api.Member) bool { return m.known[o.ID] })
}

// check returns an error unless the member at socket responds, and gives a browser only the rights of a login.
func (m *localMembers) check(ctx context.Context, socket string) error {
	var o api.Operator
	if err := m.get(ctx, socket, "me", http.Header{browserHeader: {"check"}}, &o); err != nil {
		return err
	}
	if o.Via != "login" {
		return errors.New("the gateway's release is too old to serve a console through its admin socket")
	}
	return nil
}

// viewAt returns the cluster as the member at socket sees it.
func (m *localMembers) viewAt(ctx context.Context, socket string) (*api.Cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	if err := m.check(ctx, socket); err != nil {
		return nil, err
	}
	view := new(api.Cluster)
	if err := m.get(ctx, socket, "cluster", http.Header{}, view); err != nil {
		return nil, err
	}
	return view, nil
}

// reportLink has a member write to its audit log that the browser of r has opened the link.
func (m *localMembers) reportLink(r *http.Request, accepted bool) {
	header := http.Header{browserHeader: {r.RemoteAddr}, linkHeader: {linkRefused}}
	if accepted {
		header.Set(linkHeader, linkAccepted)
	}
	ctx, cancel := context.WithTimeout(m.ctx, searchTime)
	defer cancel()
	_ = m.get(ctx, m.find(), "me", header, new(api.Operator)) // without a member, there is no log
}

func (m *localMembers) get(ctx context.Context, socket, endpoint string, header http.Header, v any) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://localhost/api/v1/"+endpoint, nil)
	if err != nil {
		return err
	}
	r.Header = header
	res, err := m.transport(socket).RoundTrip(r)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", socket, res.Status)
	}
	return json.NewDecoder(res.Body).Decode(v)
}

// forward sends r, whose path is relative to the page's folder, to a member. If it returns a problem, it has written
// nothing. It never sends a request twice.
func (m *localMembers) forward(rw http.ResponseWriter, r *http.Request) (problem *api.Problem) {
	socket := m.find()
	if socket == "" {
		return &api.Problem{
			Status: http.StatusServiceUnavailable, Title: "no member of this cluster is responding on this host",
			Detail: "start one with “kzfast run” or your service manager, or run “kzfast commandcenter” again where a member is running, also after a rollback",
		}
	}
	proxy := httputil.ReverseProxy{
		Rewrite: func(p *httputil.ProxyRequest) {
			p.SetURL(&url.URL{Scheme: "http", Host: "localhost", Path: pageFolder})
			p.Out.Host = p.In.Host // the member compares it with Origin
			p.Out.Header.Del("Cookie")
			p.Out.Header.Del(linkHeader)
			p.Out.Header.Set(browserHeader, p.In.RemoteAddr)
		},
		Transport: m.transport(socket),
		ModifyResponse: func(res *http.Response) error {
			for name := range securityHeaders { // They are set already, and browsers ignore some if they are repeated.
				res.Header.Del(name)
			}
			return nil
		},
		ErrorLog: log.New(io.Discard, "", 0),
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) {
			problem = &api.Problem{Status: http.StatusBadGateway, Title: "the connection to the member was lost"}
			if changes(r) {
				problem.Detail = "the change may or may not have been made; check when the page has reconnected"
			}
		},
	}
	proxy.ServeHTTP(rw, r)
	return problem
}

// transport connects to socket, unless another user has taken its path.
func (m *localMembers) transport(socket string) http.RoundTripper {
	return &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, "unix", socket)
		if err == nil && peerOf(c.(*net.UnixConn)) != m.owner {
			c.Close()
			return nil, fmt.Errorf("%s belongs to another user", socket)
		}
		return c, err
	}}
}

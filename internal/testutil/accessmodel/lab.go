package accessmodel

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// A Lab has the mock servers and the files that a series of gateways share. The gateways run one after the other at one
// port, so a fuzzer can run for hours on four ports.
type Lab struct {
	// Backend is the address to which proxies connect. A test may replace that of the mock.
	Backend string
	// Inspect, unless it is nil, is called after each response, while the gateway runs. It may read only Request and ID.
	Inspect func(*Observation)

	address string // of the gateway
	dir     string
	backend *backend
	second  *backend // the same at another address
	login   *loginServer
	journal journal
}

// An Observation is what has come of one request.
type Observation struct {
	Config    *Config
	Request   *Request
	ID        string // tells the mock servers which request they have got
	Response  Response
	Arrivals  []Arrival
	Questions []Question
}

// An Arrival is a request that the backend has received, or a file that the client has.
type Arrival struct {
	Method, Target string
	Header         Header
	BodyBytes      int
	IsFile         bool
}

// A Starter starts a gateway with a configuration file, and returns the function that stops it.
type Starter func(file string) (stop func())

const (
	usersFile  = "users.xml"
	filesDir   = "files"
	filePrefix = "content of " // a file has this text, and then its path
	// idHeader tells the mock servers which request they have got. The oracle does not take it for a header of the client.
	idHeader = "X-Test-Request"
)

// NewLab starts the mock servers, which run until the test ends. The gateways will listen at that port of 127.0.0.1.
func NewLab(t testing.TB, port int) *Lab {
	t.Helper()
	dir, err := os.MkdirTemp("", "kz") // the name of t.TempDir can be too long for a Unix socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	l := &Lab{address: fmt.Sprint(loopback, ":", port), dir: dir}
	l.backend, l.login = startBackend(t, &l.journal), startLoginServer(t, &l.journal)
	l.second = startBackend(t, &l.journal)
	l.Backend = l.backend.listener.Addr().String()
	l.writeFile(t, usersFile, usersXML())
	for _, stem := range stems {
		for _, leaf := range leaves {
			l.writeFile(t, filesDir+stem+leaf, filePrefix+stem+leaf)
		}
	}
	return l
}

func (l *Lab) writeFile(t testing.TB, name, content string) (file string) {
	t.Helper()
	file = filepath.Join(l.dir, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// Run starts a gateway for c, sends each request on a connection of its own, and stops the gateway. The observations are in
// the order of the requests, and include what has arrived after its response.
func (l *Lab) Run(t testing.TB, c Case, start Starter) []*Observation {
	t.Helper()
	observations := make([]*Observation, len(c.Requests))
	func() {
		defer start(l.writeFile(t, "gateway.xml", l.configXML(c.Config)))()
		for i, r := range c.Requests {
			o := &Observation{Config: c.Config, Request: r}
			observations[i], o.ID = o, l.journal.begin(o)
			if o.Response = r.send(l.address, o.ID); l.Inspect != nil {
				l.Inspect(o)
			}
		}
	}()
	l.backend.awaitIdle(t)
	l.second.awaitIdle(t)
	l.journal.end()
	for _, o := range observations {
		o.noteFile()
	}
	return observations
}

// Path returns the target without its query.
func (a *Arrival) Path() string { return pathOf(a.Target) }

// Identity returns the users and the roles that the headers of a name, in any spelling.
func (a *Arrival) Identity() (users, roles []string) {
	return a.Header.alike(userHeader), a.Header.alike(rolesHeader)
}

// noteFile counts a file in the response as an arrival.
func (o *Observation) noteFile() {
	if path, ok := strings.CutPrefix(o.Response.Body, filePrefix); ok {
		header := Header{{"Host", o.Request.host()}, {acceptHeader, o.Response.Header.first(acceptHeader)}}
		o.Arrivals = append(o.Arrivals, Arrival{Method: "GET", Target: path, Header: header, IsFile: true})
	}
}

// A journal assigns what the mock servers receive to the requests of one case. It is safe for any goroutine.
type journal struct {
	mu           sync.Mutex
	count        int // of all requests so far, so that no ID is used twice
	observations map[string]*Observation
}

// begin returns the ID of o.
func (j *journal) begin(o *Observation) (id string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.observations == nil {
		j.observations = make(map[string]*Observation)
	}
	j.count++
	id = strconv.Itoa(j.count)
	j.observations[id], j.observations[""] = o, o // what arrives without an ID is charged to the latest request
	return id
}

func (j *journal) record(id string, change func(*Observation)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if o := j.observations[id]; o != nil {
		change(o)
	}
}

func (j *journal) end() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.observations = nil
}

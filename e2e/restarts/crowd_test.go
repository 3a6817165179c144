//go:build linux

package restarts

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"strings"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A group starts clients of one kind, which go on until the run ends.
type group func(*run)

// ordinaryCrowd has clients of each service, with the libraries of Go and Node.
var ordinaryCrowd = []group{
	residents("socket", 30, (*user).keepSocketOpen),
	residents("session", 12, (*user).keepSession),
	newcomers("new-socket", 5, (*user).openSocket),
	newcomers("request", 5, (*user).getPage),
	newcomers("tcp", 10, (*user).askOverTCP),
	nodeClients,
}

const (
	clientTimeout = 10 * time.Second // of each attempt
	thinkTime     = 500 * time.Millisecond
	// warmUp lets load balancers poll a few times, and a gateway see that a stream is idle.
	warmUp = 6 * time.Second
	// aftermath is how long new clients are watched once the residents are back.
	aftermath = 2 * time.Second
	// returnTime is how long a run waits for that.
	returnTime = 30 * time.Second
)

func (r *run) startCrowd() {
	for _, start := range r.crowd {
		start(r)
	}
	if !r.deployment.upstream.startsLate {
		r.await("service for the whole crowd", r.ledger.areResidentsServed)
	}
	r.pause(warmUp)
}

// awaitReturns waits for the residents. One that does not return shows in the longest wait.
func (r *run) awaitReturns() {
	harness.Holds(returnTime, r.ledger.areResidentsServed)
	r.pause(aftermath)
}

// residents returns n clients that stay. Each calls attempt again and again, with a random pause as libraries have it.
func residents(kind string, n int, attempt func(*user)) group {
	return func(r *run) {
		for i := range n {
			u := r.newUser(kind, i)
			r.ledger.addResident(u.name)
			r.clients.Go(func() {
				defer u.http.CloseIdleConnections()
				for r.think() {
					attempt(u)
				}
			})
		}
	}
}

// think pauses for about thinkTime, and reports whether the run still goes on.
func (r *run) think() bool { return r.pause(thinkTime/2 + rand.N(thinkTime)) }

// newcomers returns clients that arrive at a fixed rate, however the earlier ones fare. Each makes one attempt.
func newcomers(kind string, perSecond int, attempt func(*user)) group {
	return func(r *run) {
		count := 0
		r.every(time.Second/time.Duration(perSecond), func() {
			u := r.newUser(kind, count)
			count++
			u.note(arrived, "")
			r.clients.Go(func() {
				defer u.http.CloseIdleConnections()
				attempt(u)
			})
		})
	}
}

// A user is a client with its own cookies and connections, at one of fifty addresses.
type user struct {
	r    *run
	name string
	from harness.Dialer
	http *http.Client
}

func (r *run) newUser(kind string, n int) *user {
	u := &user{r: r, name: fmt.Sprintf("%s-%d", kind, n), from: harness.From(r.rig.Network, n)}
	jar, _ := cookiejar.New(nil)
	u.http = &http.Client{Transport: &http.Transport{DialContext: u.dial}, Jar: jar, Timeout: clientTimeout}
	return u
}

// dial connects to the public host. The end of the run closes the connection.
func (u *user) dial(_ context.Context, _, addr string) (net.Conn, error) {
	_, port, _ := net.SplitHostPort(addr)
	c, err := u.r.addresses.dial(u.from, port)
	if err == nil {
		context.AfterFunc(u.r.ctx, func() { c.Close() })
	}
	return c, err
}

func (u *user) note(kind eventKind, detail string) {
	u.r.ledger.add(event{Client: u.name, Kind: kind, Detail: detail})
}

// conclude records the result of an attempt.
func (u *user) conclude(backend string, err error) {
	if err != nil {
		u.note(failed, err.Error())
	} else {
		u.note(served, backend)
	}
}

func (u *user) getPage()     { u.conclude(u.get("")) }
func (u *user) keepSession() { u.conclude(u.get(sessionPath[1:])) }

// get returns the name of the backend that has served a path.
func (u *user) get(path string) (string, error) {
	response, err := u.http.Get(u.r.pagesURL() + path)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return "", errors.New(response.Status)
	}
	if response.Header.Get(lostSessionHeader) != "" {
		u.note(lostSession, string(body))
	}
	return string(body), err
}

func (u *user) askOverTCP() {
	c, err := u.dial(u.r.ctx, "tcp", hostPort(publicHost, u.r.suite.ports.tcp))
	if err != nil {
		u.conclude("", err)
		return
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(clientTimeout))
	io.WriteString(c, "?")
	backend, err := bufio.NewReader(c).ReadString('\n')
	if err != nil && !os.IsTimeout(err) {
		u.note(dropped, err.Error())
		return
	}
	u.conclude(strings.TrimSpace(backend), err)
}

// openSocket opens a WebSocket, and closes it after the backend's greeting.
func (u *user) openSocket() {
	if s := u.connectSocket(); s != nil {
		wsutil.WriteClientMessage(s, ws.OpClose, ws.NewCloseFrameBody(ws.StatusNormalClosure, ""))
		wsutil.ReadServerText(s)
		s.Close()
	}
}

// keepSocketOpen opens a WebSocket, and sends a message now and then until it is closed.
func (u *user) keepSocketOpen() {
	s := u.connectSocket()
	if s == nil {
		return
	}
	defer s.Close()
	var err error
	for err == nil {
		s.SetDeadline(time.Now().Add(2 * thinkTime))
		_, err = s.in.Peek(1)
		s.SetDeadline(time.Now().Add(clientTimeout))
		if os.IsTimeout(err) {
			err = wsutil.WriteClientText(s, []byte("?"))
		} else {
			_, err = wsutil.ReadServerText(s)
		}
	}
	u.note(disconnected, err.Error())
}

// A socket is the connection of a WebSocket.
type socket struct {
	net.Conn
	in *bufio.Reader
}

func (s *socket) Read(p []byte) (int, error) { return s.in.Read(p) }

// connectSocket makes an attempt, which has succeeded when the backend has greeted. It returns nil after a failure.
func (u *user) connectSocket() *socket {
	s, err := u.handshake()
	if err != nil {
		u.conclude("", err)
		return nil
	}
	s.SetDeadline(time.Now().Add(clientTimeout))
	backend, err := wsutil.ReadServerText(s)
	if u.conclude(string(backend), err); err != nil {
		s.Close()
		return nil
	}
	return s
}

// handshake sends and stores cookies as a browser does.
func (u *user) handshake() (*socket, error) {
	request, _ := http.NewRequest(http.MethodGet, "http"+u.r.socketURL()[len("ws"):], nil)
	for _, cookie := range u.http.Jar.Cookies(request.URL) {
		request.AddCookie(cookie)
	}
	response := http.Response{Header: make(http.Header)}
	dialer := ws.Dialer{
		Timeout: clientTimeout,
		NetDial: u.dial,
		Header:  ws.HandshakeHeaderHTTP(request.Header),
		OnHeader: func(name, value []byte) error {
			response.Header.Add(string(name), string(value))
			return nil
		},
	}
	c, in, _, err := dialer.Dial(u.r.ctx, u.r.socketURL())
	if err != nil {
		return nil, err
	}
	u.http.Jar.SetCookies(request.URL, response.Cookies())
	if response.Header.Get(lostSessionHeader) != "" {
		u.note(lostSession, "")
	}
	if in == nil {
		in = bufio.NewReader(c)
	}
	return &socket{c, in}, nil
}

//go:build linux

package compatibility

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A probe is one request, on a connection of its own. It goes to 127.0.0.1, whatever host its URL names.
type probe struct {
	method     string // or handshake
	url        string
	header     []string
	from       string // the client's address; by default 127.0.0.1
	size       int    // bytes of the request body, or of a second WebSocket message
	statusOnly bool   // the rest of the response differs from run to run
	awaited    bool   // it is repeated until it succeeds, because the gateways have to find each other first
}

const (
	handshake  = "WS" // the method of a probe that opens a WebSocket and has a message echoed
	probeAgent = "probe"
)

// probes returns a probe for each combination of methods and paths, which are separated by spaces.
func probes(methods, base, paths string, header ...string) (list []probe) {
	for method := range strings.FieldsSeq(methods) {
		for path := range strings.FieldsSeq(paths) {
			p := probe{method: method, url: base + path, header: header}
			if method == http.MethodPost || method == http.MethodPut {
				p.size = 4
			}
			list = append(list, p)
		}
	}
	return list
}

// from returns the probes with another client address.
func from(ip string, list []probe) []probe {
	list = slices.Clone(list)
	for i := range list {
		list[i].from = ip
	}
	return list
}

// String is the input by which a [correction] names the probe.
func (p probe) String() string {
	s := p.method + " " + p.url
	if p.size > 0 {
		s += fmt.Sprintf(" with %d bytes", p.size)
	}
	if p.from != "" {
		s += " from " + p.from
	}
	return strings.Join(append([]string{s}, p.header...), " | ")
}

// try returns what the client and the backend see of p.
func (h *host) try(p probe) (lines []string) {
	h.t.Helper()
	harness.Eventually(h.t, harness.Patience, func() bool {
		var err error
		if lines, err = h.send(p); errors.Is(err, syscall.ECONNREFUSED) {
			lines = []string{"connection refused"}
		} else if err != nil {
			h.t.Fatalf("%v: %v", p, err)
		}
		return !p.awaited || lines[0] == "status 101" || lines[0] == "status 200"
	}, "%v does not succeed", p)
	if p.statusOnly {
		return lines[:1]
	}
	return lines
}

func (h *host) send(p probe) ([]string, error) {
	u, err := url.Parse(p.url)
	if err != nil {
		return nil, err
	}
	conn, err := h.dial(u, cmp.Or(p.from, "127.0.0.1"))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if _, err := io.WriteString(conn, p.request(u)); err != nil {
		return nil, err
	}
	in := bufio.NewReader(conn)
	res, err := http.ReadResponse(in, &http.Request{Method: p.method})
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	lines := responseLines(res)
	if res.StatusCode == http.StatusSwitchingProtocols {
		ws := &harness.WSConn{Conn: conn, In: in}
		lines = append(lines, echoOf(ws, "hello")) // after which the backend has seen its handshake
		if p.size > 0 {
			lines = append(lines, echoOf(ws, largeText[:p.size]))
		}
	}
	_, port, _ := net.SplitHostPort(conn.LocalAddr().String())
	for _, line := range h.backend.take() {
		lines = append(lines, strings.ReplaceAll(line, ":"+port, ":PORT"))
	}
	return lines, nil
}

func (h *host) dial(u *url.URL, source string) (conn net.Conn, err error) {
	port := cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
	dialer := net.Dialer{Timeout: harness.Patience, LocalAddr: &net.TCPAddr{IP: net.ParseIP(source)}}
	if err := h.lab.Enter(0, func() error {
		conn, err = dialer.Dial("tcp4", "127.0.0.1:"+port)
		return err
	}); err != nil {
		return nil, err
	}
	_ = conn.SetDeadline(harness.Deadline())
	if u.Scheme == "https" {
		conn = tls.Client(conn, &tls.Config{ServerName: u.Hostname(), InsecureSkipVerify: true})
	}
	return conn, nil
}

func (p probe) request(u *url.URL) string {
	rest := fmt.Sprintf(" %s HTTP/1.1\r\nHost: %s\r\nUser-Agent: %s\r\n", u.RequestURI(), u.Host, probeAgent)
	for _, line := range p.header {
		rest += line + "\r\n"
	}
	switch {
	case p.method == handshake:
		return "GET" + rest + harness.UpgradeLines + "\r\n"
	case p.size > 0:
		rest += fmt.Sprintf("Content-Length: %d\r\n", p.size)
	}
	return p.method + rest + "\r\n" + largeText[:p.size]
}

// echoOf sends a message and describes the reply, however that is fragmented.
func echoOf(ws *harness.WSConn, text string) string {
	var sending sync.WaitGroup
	defer sending.Wait()
	sending.Go(func() { _ = ws.Send(harness.OpText, []byte(text)) })
	var message []byte
	var opcode byte
	for {
		first, payload, err := ws.RawFrame()
		switch {
		case err != nil:
			return "no close frame"
		case first&0x0f == harness.OpClose && len(payload) >= 2:
			return fmt.Sprint("close code ", binary.BigEndian.Uint16(payload))
		}
		message, opcode = append(message, payload...), cmp.Or(opcode, first&0x0f)
		if first&0x80 != 0 {
			return fmt.Sprintf("message %s, opcode %d", summarize(message), opcode)
		}
	}
}

//go:build linux

package harness

import (
	"bufio"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/textproto"
	"net/url"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// Patience bounds every wait: longer means that something hangs.
const Patience = time.Minute

// DialTime is when a client turns to another member, as one that is stopped
// does not answer.
const DialTime = 10 * time.Second

// A Dialer opens TCP connections for a test client.
type Dialer func(addr string) (net.Conn, error)

// From dials with a source address of the given network, one of fifty, so that
// no test runs out of ports.
func From(network string, n int) Dialer {
	d := net.Dialer{
		Timeout:   DialTime,
		LocalAddr: &net.TCPAddr{IP: net.ParseIP(fmt.Sprintf("%s.%d", network, 200+n%50))},
		Control: func(_, _ string, c syscall.RawConn) (err error) {
			if e := c.Control(func(fd uintptr) {
				err = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1)
			}); e != nil {
				return e
			}
			return err
		},
	}
	return func(addr string) (net.Conn, error) { return d.Dial("tcp4", addr) }
}

func Plain(addr string) (net.Conn, error) { return net.DialTimeout("tcp", addr, DialTime) }

// A reply is the head of an answer to an upgrade request.
type reply struct {
	Status int
	Header textproto.MIMEHeader
}

func (r *reply) Location() string { return r.Header.Get("Location") }

// Cookie is the name=value of the answer's cookie, "" for none.
func (r *reply) Cookie() string {
	pair, _, _ := strings.Cut(r.Header.Get("Set-Cookie"), ";")
	return pair
}

// UpgradeRequest is the head of an RFC 6455 handshake; lines are added as they
// are.
func UpgradeRequest(host, target string, lines ...string) string {
	var key [16]byte
	_, _ = rand.Read(key[:])
	var b strings.Builder
	fmt.Fprintf(&b, "GET %s HTTP/1.1\r\nHost: %s\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n", target, host)
	fmt.Fprintf(&b, "Sec-WebSocket-Key: %s\r\nSec-WebSocket-Version: 13\r\n", Base64Of(key[:]))
	for _, l := range lines {
		b.WriteString(l + "\r\n")
	}
	b.WriteString("\r\n")
	return b.String()
}

// Knock sends an upgrade request for a URI to addr and reads the head of the
// answer. The connection stays open and belongs to the caller.
func Knock(dial Dialer, addr, uri string, lines ...string) (*WSConn, *reply, error) {
	u, err := url.Parse(uri)
	if err != nil {
		return nil, nil, err
	}
	c, err := dial(addr)
	if err != nil {
		return nil, nil, err
	}
	_ = c.SetDeadline(time.Now().Add(DialTime))
	w := &WSConn{Conn: c, In: bufio.NewReaderSize(c, 256)}
	if _, err = io.WriteString(c, UpgradeRequest(u.Host, u.RequestURI(), lines...)); err == nil {
		var r *reply
		if r, err = ReadReply(w.In); err == nil {
			return w, r, nil
		}
	}
	c.Close()
	return nil, nil, err
}

func ReadReply(in *bufio.Reader) (*reply, error) {
	p := textproto.NewReader(in)
	line, err := p.ReadLine()
	if err != nil {
		return nil, err
	}
	fields := strings.SplitN(line, " ", 3)
	if len(fields) < 2 || !strings.HasPrefix(fields[0], "HTTP/1.") {
		return nil, fmt.Errorf("status line %q", line)
	}
	r := new(reply)
	if r.Status, err = strconv.Atoi(fields[1]); err != nil {
		return nil, fmt.Errorf("status line %q", line)
	}
	r.Header, err = p.ReadMIMEHeader()
	return r, err
}

// Follows is the header with which a client asks to be redirected, even to the member that it has reached.
const Follows = "Kz-Redirect: follow, always"

// Ask asks the balancer at addr where to go and hangs up.
func Ask(dial Dialer, addr, uri string, lines ...string) (*reply, error) {
	c, r, err := Knock(dial, addr, uri, append(lines, Follows)...)
	if err != nil {
		return nil, err
	}
	c.Close()
	return r, nil
}

// A Refusal is an answer that was neither the wanted one nor a failure of the
// network.
type Refusal struct {
	URI    string
	Status int
}

func (e *Refusal) Error() string {
	return fmt.Sprintf("%s: status %d %s", e.URI, e.Status, http.StatusText(e.Status))
}

// A WSConn is a WebSocket connection of a test client: whole, small frames.
type WSConn struct {
	net.Conn
	In *bufio.Reader
}

// Open does the handshake at a member's own URI.
func Open(dial Dialer, addr, uri string) (*WSConn, error) {
	c, r, err := Knock(dial, addr, uri)
	if err != nil {
		return nil, err
	}
	if r.Status != http.StatusSwitchingProtocols {
		c.Close()
		return nil, &Refusal{uri, r.Status}
	}
	_ = c.SetDeadline(time.Time{})
	return c, nil
}

const (
	OpText   = 1
	OpBinary = 2
	OpClose  = 8
	OpPing   = 9
	OpPong   = 10
)

// Frame renders a masked frame.
func Frame(op byte, payload []byte) []byte {
	b := []byte{0x80 | op}
	switch n := len(payload); {
	case n < 126:
		b = append(b, 0x80|byte(n))
	case n < 1<<16:
		b = binary.BigEndian.AppendUint16(append(b, 0x80|126), uint16(n))
	default:
		b = binary.BigEndian.AppendUint64(append(b, 0x80|127), uint64(n))
	}
	var mask [4]byte
	_, _ = rand.Read(mask[:])
	b = append(b, mask[:]...)
	at := len(b)
	b = append(b, payload...)
	for i := range payload {
		b[at+i] ^= mask[i%4]
	}
	return b
}

func (c *WSConn) Send(op byte, payload []byte) error {
	_ = c.SetWriteDeadline(time.Now().Add(Patience))
	_, err := c.Write(Frame(op, payload))
	return err
}

// A Closed is the peer's close frame.
type Closed struct{ Code int }

func (e *Closed) Error() string { return fmt.Sprintf("closed with %d", e.Code) }

// Next reads the next data message; control frames are answered as RFC 6455
// wants it, and a close frame is the error [closed].
func (c *WSConn) Next() ([]byte, error) {
	for {
		op, payload, err := c.ReadFrame()
		switch {
		case err != nil:
			return nil, err
		case op == OpPing:
			if err := c.Send(OpPong, payload); err != nil {
				return nil, err
			}
		case op == OpPong:
		case op == OpClose:
			_ = c.Send(OpClose, payload)
			e := &Closed{1005}
			if len(payload) >= 2 {
				e.Code = int(binary.BigEndian.Uint16(payload))
			}
			return nil, e
		default:
			return payload, nil
		}
	}
}

// ReadFrame reads a frame that is a whole message.
func (c *WSConn) ReadFrame() (op byte, payload []byte, err error) {
	if h, err := c.In.Peek(1); err == nil && h[0]&0x80 == 0 {
		return 0, nil, errors.New("a fragment, which nobody asked for")
	}
	return c.AnyFrame()
}

// AnyFrame reads a frame that may be a fragment.
func (c *WSConn) AnyFrame() (op byte, payload []byte, err error) {
	var h [8]byte
	if _, err := io.ReadFull(c.In, h[:2]); err != nil {
		return 0, nil, err
	}
	first, n := h[0], uint64(h[1])
	switch {
	case first&0x70 != 0 || n&0x80 != 0:
		return 0, nil, fmt.Errorf("frame header % x", h[:2])
	case n == 126:
		_, err = io.ReadFull(c.In, h[:2])
		n = uint64(binary.BigEndian.Uint16(h[:2]))
	case n == 127:
		_, err = io.ReadFull(c.In, h[:8])
		n = binary.BigEndian.Uint64(h[:8])
	}
	if err != nil {
		return 0, nil, err
	}
	if n > 1<<24 {
		return 0, nil, errors.New("frame too long for this client")
	}
	payload = make([]byte, n)
	_, err = io.ReadFull(c.In, payload)
	return first & 0x0f, payload, err
}

// Echo sends one text message and checks that exactly it comes back.
func (c *WSConn) Echo(text string) error {
	if err := c.Send(OpText, []byte(text)); err != nil {
		return err
	}
	_ = c.SetReadDeadline(time.Now().Add(Patience))
	got, err := c.Next()
	_ = c.SetReadDeadline(time.Time{})
	if err != nil {
		return err
	}
	if string(got) != text {
		return fmt.Errorf(integrity.Marker+"echo: got %.60q, want %.60q", got, text)
	}
	return nil
}

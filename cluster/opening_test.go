package cluster

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

const labelled = "\xf4\x05ha1:x"

func TestAnnounced(t *testing.T) {
	state := func(nodes, size string) string {
		return "\x06\x83\xa4Join\xc3\xa5Nodes" + nodes + "\xacUserStateLen" + size
	}
	for name, c := range map[string]struct {
		front string
		want  int
		fault string
	}{
		"ping":                {"\x00\x82\xa5", smallBytes, ""},
		"message":             {"\x08\x81\xaaUserMsgLen\x05", 14 + 5, ""},
		"message, labelled":   {labelled + "\x08\x81\xaaUserMsgLen\xd1\x01\x00", 7 + 16 + 256, ""},
		"state":               {state("\x02", "\xcd\x01\x00"), 31 + 2*nodeBytes + 256, ""},
		"encrypted":           {labelled + "\x0a\x00\x01\x00\x00", 7 + 5 + 65536, ""},
		"compressed":          {labelled + "\x09\x82\xa4Algo", 0, "compressed"},
		"compressed, bare":    {"\x09\x82", 0, "compressed"},
		"large message":       {"\x08\x81\xaaUserMsgLen\xd2\x01\x00\x00\x00", 0, "16777216 bytes"},
		"negative message":    {"\x08\x81\xaaUserMsgLen\xd0\xff", 0, "negative"},
		"large state":         {state("\x02", "\xce\x01\x00\x00\x00"), 0, "16777216 bytes"},
		"many members":        {state("\xd2\x00\x10\x00\x00", "\x00"), 0, "1048576 members"},
		"length without end":  {state("\x02", "\xcf\xff\xff\xff\xff\xff\xff\xff\xff"), 0, "limit"},
		"encrypted and large": {"\x0a\x01\x00\x00\x00", 0, "16777216 bytes"},
		"keys out of order":   {"\x06\x83\xa5Nodes\x01\xa4Join\xc3\xacUserStateLen\x00", 0, "header"},
		"a key twice":         {"\x06\x83\xa4Join\xc3\xa5Nodes\x01\xa5Nodes\xd2\x00\x10\x00\x00      ", 0, "header"},
		"an array":            {"\x06\x93\xc3\x01\x00", 0, "header"},
	} {
		got, err := announced([]byte(c.front))
		if c.fault == "" && (err != nil || got != c.want) {
			t.Errorf("%s: %d, %v, want %d", name, got, err, c.want)
		}
		if c.fault != "" && (!errors.Is(err, errUnlike) || !strings.Contains(err.Error(), c.fault)) {
			t.Errorf("%s: %d, %v, want a fault with %q", name, got, err, c.fault)
		}
		for i := range len(c.front) - 1 {
			if _, err := announced([]byte(c.front[:i])); c.fault == "" && !strings.HasPrefix(name, "ping") && err != errShort {
				t.Errorf("%s, first %d bytes: %v", name, i, err)
			}
		}
	}
}

func TestPacked(t *testing.T) {
	for name, c := range map[string]struct {
		packet string
		want   bool
	}{
		"ping":                         {"\x00\x82", false},
		"ping, labelled":               {labelled + "\x00\x82", false},
		"two messages":                 {"\x07\x02\x00\x01\x00\x02\x00\x04x", false},
		"compressed":                   {"\x09\x82", true},
		"compressed behind a label":    {labelled + "\x09\x82", true},
		"compressed behind a checksum": {labelled + "\x0c1234\x09\x82", true},
		"compressed among messages":    {"\x07\x02\x00\x01\x00\x02\x00\x09x", true},
		"messages in messages":         {"\x07\x01\x00\x02\x07\x00", true},
		"cut off":                      {"\x07\x02\x00\x01", true},
		"label alone":                  {"\xf4\xff", false},
		"nothing":                      {"", false},
	} {
		if got := packed([]byte(c.packet)); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func FuzzOpening(f *testing.F) {
	f.Add([]byte(labelled + "\x08\x81\xaaUserMsgLen\x05hello"))
	f.Add([]byte("\x06\x83\xa4Join\xc3\xa5Nodes\x01\xacUserStateLen\xcd\x01\x00"))
	f.Add([]byte("\x07\x02\x00\x01\x00\x02\x00\x04x"))
	f.Fuzz(func(t *testing.T, b []byte) {
		packed(b)
		if n, err := announced(b); err == nil && (n < 0 || n > 2*maxStreamBytes) {
			t.Errorf("stream of %d bytes", n)
		}
	})
}

// A fakeTransport has streams of chosen addresses and no packets.
type fakeTransport struct {
	memberlist.Transport
	streams chan net.Conn
	packets chan *memberlist.Packet
}

func (f fakeTransport) StreamCh() <-chan net.Conn           { return f.streams }
func (f fakeTransport) PacketCh() <-chan *memberlist.Packet { return f.packets }
func (f fakeTransport) Shutdown() error                     { return nil }

type fromAddr struct {
	net.Conn
	addr string
}

func (c fromAddr) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(c.addr))
}

// Large streams are read one per address and few at a time; small ones pass.
func TestLargeStreamsTakeTurns(t *testing.T) {
	in := fakeTransport{streams: make(chan net.Conn), packets: make(chan *memberlist.Packet)}
	m := newMux(in, true, nil)
	defer m.Shutdown()
	const large, small = "\x0a\x00\x10\x00\x00", "\x0a\x00\x00\x10\x00"
	// open sends the front of a stream and tells when memberlist gets it.
	open := func(from, front string) (conn net.Conn, read chan error) {
		here, there := net.Pipe()
		t.Cleanup(func() { there.Close() })
		in.streams <- fromAddr{here, from}
		read = make(chan error, 1)
		go there.Write([]byte(front))
		conn = <-m.streams
		go func() {
			_, err := io.ReadFull(conn, make([]byte, len(front)))
			read <- err
		}()
		return conn, read
	}
	first, read := open("10.0.0.1:1", large)
	if err := <-read; err != nil {
		t.Fatal(err)
	}
	_, second := open("10.0.0.1:2", large)
	for _, from := range []string{"10.0.0.2:1", "10.0.0.3:1"} {
		if _, read = open(from, large); <-read != nil {
			t.Fatal("no turn for another address")
		}
	}
	if _, read = open("10.0.0.1:3", small); <-read != nil {
		t.Fatal("a small stream waits for large ones")
	}
	select {
	case err := <-second:
		t.Fatalf("a second large stream of one address was read: %v", err)
	default:
	}
	first.Close()
	if err := <-second; err != nil {
		t.Errorf("the second stream did not get its turn: %v", err)
	}
}

// What follows the announced length is not read.
func TestStreamsEndWhereTheySaid(t *testing.T) {
	in := fakeTransport{streams: make(chan net.Conn), packets: make(chan *memberlist.Packet)}
	m := newMux(in, false, nil)
	defer m.Shutdown()
	here, there := net.Pipe()
	defer there.Close()
	in.streams <- here
	message := []byte("\x08\x81\xaaUserMsgLen\x05hello")
	go there.Write(append(bytes.Clone(message), strings.Repeat("x", 1000)...))
	conn := <-m.streams
	conn.SetDeadline(time.Now().Add(10 * time.Second))
	got, err := io.ReadAll(conn)
	if err != io.ErrUnexpectedEOF || !bytes.HasPrefix(got, message) || len(got) > maxOpening {
		t.Errorf("%d bytes read, %v", len(got), err)
	}
}

// A stream that ends in its front is a cut one, not one of another cluster.
func TestStreamsCutInTheirFront(t *testing.T) {
	in := fakeTransport{streams: make(chan net.Conn), packets: make(chan *memberlist.Packet)}
	m := newMux(in, true, nil)
	defer m.Shutdown()
	here, there := net.Pipe()
	in.streams <- here
	go func() {
		there.Write([]byte(labelled))
		there.Close()
	}()
	if _, label, err := memberlist.RemoveLabelHeaderFromStream(<-m.streams); err == nil {
		t.Errorf("taken for a stream with label %q", label)
	}
}

package engine

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/util/fileutil"
)

// serveFile sends head and a file with content to a new client, and returns that client's conn as well.
func serveFile(t *testing.T, e *Engine, head, content []byte) (server *Conn, read func()) {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(name, content, 0o600); err != nil {
		t.Fatal(err)
	}
	f := testkit.Must(os.Open(name))
	t.Cleanup(func() { f.Close() })
	return serveDescriptor(t, e, int(f.Fd()), head, content, func(*Conn) {})
}

// serveDescriptor is serveFile for an open file. It calls prepare on the loop before it sends.
func serveDescriptor(t *testing.T, e *Engine, fd int, head, content []byte, prepare func(*Conn)) (server *Conn, read func()) {
	t.Helper()
	offset, began := 0, make(chan *Conn, 1)
	send := func(c *Conn) {
		n, err := c.SendFile(fd, int64(offset), len(content)-offset)
		if offset += n; err != nil || offset < len(content) && !c.Congested() {
			t.Errorf("at byte %d: %v, and Congested is %v", offset, err, c.Congested())
		}
	}
	h := &funcs{drained: send, data: func(c *Conn, _ []byte) {
		prepare(c)
		c.Write(head)
		send(c)
		began <- c
	}}
	client := dial(t, listen(t, e, h.on).Addr())
	_, _ = client.Write([]byte("?"))
	return receive(t, "the request", began), func() {
		wantRead(t, client, head)
		wantRead(t, client, content)
	}
}

func TestSendFileFromMemory(t *testing.T) {
	for name, tt := range map[string]struct{ size, sendBuffer, unsent int }{
		"the socket has room":            {100_001, 200_000, 1 << 20},
		"the socket has too little room": {300_001, 64 << 10, 1 << 20},
		"the socket takes only a part":   {390_001, 200_000, 1000},
		"the file exceeds the pipe":      {largePipe + 1, 200_000, 1 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			content := noise(tt.size)
			file := testkit.Must(fileutil.NewMemFile(content))
			t.Cleanup(func() { file.Close() })
			e := start(t, Options{Loops: 1, KernelBuffer: 32 << 20}) // so large that SendFile leaves tt.unsent alone
			prepare := func(c *Conn) {
				_ = unix.SetsockoptInt(int(c.fd), unix.SOL_SOCKET, unix.SO_SNDBUF, tt.sendBuffer)
				_ = limitUnsent(int(c.fd), tt.unsent)
			}
			// Both clients share the pipe of the loop.
			_, readFirst := serveDescriptor(t, e, int(file), []byte("first"), content, prepare)
			_, readSecond := serveDescriptor(t, e, int(file), []byte("second"), content, prepare)
			readSecond()
			readFirst()
			if s := exactStats(e); s.ZeroCopyBytes != int64(2*tt.size) {
				t.Errorf("%d bytes were sent without a copy, want %d", s.ZeroCopyBytes, 2*tt.size)
			}
		})
	}
}

func TestSendFileOutlivesItsMemoryFile(t *testing.T) {
	content := noise(minSplice)
	file := testkit.Must(fileutil.NewMemFile(content))
	_, read := serveDescriptor(t, start(t, Options{Loops: 1}), int(file), []byte("head"), content, func(c *Conn) {
		_ = unix.SetsockoptInt(int(c.fd), unix.SOL_SOCKET, unix.SO_SNDBUF, 4*len(content)) // one call sends it all
	})
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
	defer testkit.Must(fileutil.NewMemFile(make([]byte, len(content)))).Close()
	read()
}

func TestHeadSharesItsPacketWithTheFile(t *testing.T) {
	c, read := serveFile(t, start(t, Options{Loops: 1}), []byte("head"), noise(500))
	read()
	onLoop(t, c.Loop(), func() {
		if info := testkit.Must(unix.GetsockoptTCPInfo(int(c.fd), unix.IPPROTO_TCP, unix.TCP_INFO)); info.Data_segs_out-info.Total_retrans != 1 {
			t.Errorf("%d packets have data", info.Data_segs_out)
		}
	})
}

func TestFileMayFillTheKernelBufferButLaterWritesMayNot(t *testing.T) {
	const bound = 256 << 10
	e := start(t, Options{Loops: 1, KernelBuffer: bound})
	c, read := serveFile(t, e, []byte("head"), noise(bulkBytes))
	onLoop(t, c.Loop(), func() {
		if n := sysUnsent(int(c.fd)); n > bound+64<<10 { // the kernel checks once for each packet
			t.Errorf("%d bytes are unsent", n)
		}
		if n, _ := unix.GetsockoptInt(int(c.fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT); n != bound/unsentPart {
			t.Errorf("the limit on unsent bytes stays at %d", n)
		}
	})
	read()
	if s := exactStats(e); s.ZeroCopyBytes != bulkBytes || s.Pending != 0 {
		t.Errorf("%d bytes have left by sendfile, and %d are queued", s.ZeroCopyBytes, s.Pending)
	}
}

// The test has given the socket a limit of its own, which raising and restoring the bound would overwrite.
func TestFileThatFitsLeavesTheBoundAlone(t *testing.T) {
	const ownLimit = 999_999
	content := noise(100_000)
	file := testkit.Must(fileutil.NewMemFile(content))
	defer file.Close()
	e := start(t, Options{Loops: 1, KernelBuffer: 1 << 20})
	c, read := serveDescriptor(t, e, int(file), []byte("head"), content, func(c *Conn) {
		_ = unix.SetsockoptInt(int(c.fd), unix.SOL_SOCKET, unix.SO_SNDBUF, 2*len(content))
		_ = limitUnsent(int(c.fd), ownLimit)
	})
	read()
	onLoop(t, c.Loop(), func() {
		if n, _ := unix.GetsockoptInt(int(c.fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT); n != ownLimit {
			t.Errorf("the limit on unsent bytes was set to %d", n)
		}
	})
}

func TestFileThatDoesNotFitGoesOnUnderTheRaisedBound(t *testing.T) {
	content := noise(390_001)
	file := testkit.Must(fileutil.NewMemFile(content))
	defer file.Close()
	e := start(t, Options{Loops: 1, KernelBuffer: 1 << 20})
	_, read := serveDescriptor(t, e, int(file), []byte("head"), content, func(c *Conn) {
		_ = unix.SetsockoptInt(int(c.fd), unix.SOL_SOCKET, unix.SO_SNDBUF, 200_000)
		_ = limitUnsent(int(c.fd), 1000)
	})
	if sent := exactStats(e).ZeroCopyBytes; sent < 300_000 {
		t.Errorf("the socket has taken %d bytes before the client reads", sent)
	}
	read()
}

package engine

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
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
	offset, began := 0, make(chan *Conn, 1)
	send := func(c *Conn) {
		n, err := c.SendFile(int(f.Fd()), int64(offset), len(content)-offset)
		if offset += n; err != nil || offset < len(content) && !c.Over() {
			t.Errorf("at byte %d: %v, and Over is %v", offset, err, c.Over())
		}
	}
	h := &funcs{drained: send, data: func(c *Conn, _ []byte) {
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
	file := testkit.Must(unix.MemfdCreate("test", unix.MFD_CLOEXEC))
	defer unix.Close(file)
	pair := testkit.Must(unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0))
	defer unix.Close(pair[0])
	defer unix.Close(pair[1])
	if !isMemoryFile(file) {
		t.Error("a memfd is not recognized as a memory file")
	}
	const offset, content = 5 << 30, "beyond 32 bits"
	testkit.Must(unix.Pwrite(file, []byte(content), offset))
	got := make([]byte, 100)
	if n, errno := sysSendFile(pair[0], file, offset, len(got)); n != len(content) || errno != 0 {
		t.Fatalf("sent %d bytes with errno %d, want %d bytes", n, errno, len(content))
	}
	if got = got[:testkit.Must(unix.Read(pair[1], got))]; string(got) != content {
		t.Errorf("got %q, want %q", got, content)
	}
}

func TestFileOnDiskIsNotAMemoryFile(t *testing.T) {
	f := testkit.Must(os.Create(filepath.Join(t.TempDir(), "file")))
	defer f.Close()
	var fs unix.Statfs_t
	if err := unix.Fstatfs(int(f.Fd()), &fs); err != nil {
		t.Fatal(err)
	}
	if fs.Type != unix.TMPFS_MAGIC && isMemoryFile(int(f.Fd())) {
		t.Errorf("a file on a file system of type %#x counts as a memory file", fs.Type)
	}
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

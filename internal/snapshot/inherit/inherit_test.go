package inherit

import (
	"errors"
	"net"
	"path/filepath"
	"strings"
	"testing"
)

var errTaken = errors.New("taken")

// A client that comes while nobody listens is served by the new process.
func TestListenersGoOn(t *testing.T) {
	for _, at := range [][2]string{{"tcp", "127.0.0.1:0"}, {"tcp", "0.0.0.0:0"}, {"unix", filepath.Join(t.TempDir(), "s")}} {
		network, addr := at[0], at[1]
		var before, after Listeners
		l, err := before.Listen(network, addr, func() (net.Listener, error) { return net.Listen(network, addr) })
		if err != nil {
			t.Fatal(err)
		}
		if u, ok := l.(*net.UnixListener); ok {
			u.SetUnlinkOnClose(false) // as when the process is replaced
		}
		kept := before.Keep()
		l.Close()
		if len(before.Keep()) != 0 {
			t.Error("a closed listener was kept")
		}
		client, err := net.Dial(network, l.Addr().String())
		if err != nil {
			t.Fatalf("%s: %v", network, err)
		}
		defer client.Close()
		after.Resume(kept)
		asked := strings.Replace(l.Addr().String(), "[::]", "0.0.0.0", 1)
		same, err := after.Listen(network, asked, func() (net.Listener, error) { return nil, errTaken })
		if err != nil {
			t.Fatal(err)
		}
		after.Disown()
		c, err := same.Accept()
		if err != nil {
			t.Fatal(err)
		}
		c.Close()
		same.Close()
		if c, err := net.Dial(network, l.Addr().String()); err == nil {
			c.Close()
			t.Errorf("%s: somebody still listens", network)
		}
	}
}

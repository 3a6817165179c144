//go:build linux

package backend

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// An App is such a server.
type App struct {
	*harness.Process
	t          *testing.T
	Dir        string
	Host, Port string // of the server
	Public     string // host of the gateway
	authority  string // file with who has signed the gateway's certificate
	clients    int    // so far
}

func NewApp(t *testing.T) *App {
	t.Helper()
	network := harness.FreeNetwork(t)
	return &App{t: t, Dir: harness.TestFolder(t), Host: network + ".2", Port: harness.Itoa(harness.FreePort()), Public: network + ".1"}
}

// Serve starts the server and waits until it listens.
func (a *App) Serve(env []string, argv ...string) {
	a.t.Helper()
	a.Process = harness.Start(a.t, a.Dir, "server", env, argv...)
	harness.Eventually(a.t, 2*harness.Patience, func() bool {
		c, err := net.Dial("tcp4", a.Host+":"+a.Port)
		return err == nil && c.Close() == nil || a.Ended()
	}, "the server does not listen")
	a.t.Cleanup(func() {
		if a.t.Failed() {
			a.t.Logf("the server said:\n%s", a.Tail(20))
		}
	})
}

// ServeSignalR starts the chat, or skips the test without it.
func (a *App) ServeSignalR() {
	a.t.Helper()
	dir, err := harness.Chat()
	if err != nil {
		a.t.Skip(err)
	}
	a.Serve([]string{"LD_LIBRARY_PATH=" + dir + "/lib", "ASPNETCORE_FORWARDEDHEADERS_ENABLED=true"},
		dir+"/lib/dotnet/dotnet", dir+"/chat/hub.dll", "--urls", "http://"+a.Host+":"+a.Port)
}

// Behind starts a gateway with what 'kzfast new' writes for the server, and answers its address. Schemes
// are those of the server and of the gateway.
func (a *App) Behind(scheme, front string) string {
	a.t.Helper()
	address := fmt.Sprintf("%s://%s:%d/", front, a.Public, harness.FreePort())
	file := front + "-" + scheme + ".xml"
	made := exec.Command(harness.Kzfast(a.t), "new", "--behind", scheme+"://"+a.Host+":"+a.Port+"/", "--front", address, file)
	made.Dir = a.Dir
	harness.Output(a.t, made)
	gateway := harness.Start(a.t, a.Dir, strings.TrimSuffix(file, ".xml"), nil, harness.Kzfast(a.t), "-config", file)
	gateway.WaitFor(harness.Started, 0, harness.Patience)
	a.authority = filepath.Join(a.Dir, a.Public+"-ca.pem")
	a.t.Cleanup(func() {
		if a.t.Failed() {
			text, _ := os.ReadFile(filepath.Join(a.Dir, file))
			a.t.Logf("kzfast said:\n%s\nwith\n%s", gateway.Tail(20), text)
		}
	})
	return address
}

// Client runs a program in Node and compares what it says.
func (a *App) Client(want string, argv ...string) {
	a.t.Helper()
	a.clients++
	var env []string
	if _, err := os.Stat(a.authority); err == nil {
		env = []string{"NODE_EXTRA_CA_CERTS=" + a.authority}
	}
	p := harness.Start(a.t, a.Dir, "client-"+harness.Itoa(a.clients), env, append([]string{"node"}, argv...)...)
	if !harness.Holds(harness.Patience, p.Ended) || p.Text(0) != want {
		a.t.Errorf("%s:\n%s\nwant\n%s", strings.Join(argv[1:], " "), p.Text(0), want)
	}
}

func AppFile(t *testing.T, name string) string {
	return harness.Absolute(t, filepath.Join("apps", name))
}

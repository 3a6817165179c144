package cli

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/util/fileutil"
)

// where says which gateway is asked.
type where struct {
	socket, config, url, tokenFile, cacert string
	socketOf                               func(config string) (string, error)
	probes                                 bool // the question is for /health or /ready
}

func (w *where) add(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&w.socket, "socket", "", "connect to the gateway at this admin socket `file`")
	f.StringVar(&w.config, "config", "", "connect to the gateway that runs this configuration `file`")
	f.StringVar(&w.url, "url", "", "connect to a gateway at its admin `address`, such as https://gw1:9443")
	f.StringVar(&w.tokenFile, "token-file", "", "`file` with the bearer token for --url")
	AddCACertFlag(c, &w.cacert)
	c.MarkFlagsMutuallyExclusive("socket", "config", "url")
}

// socketVariable is the environment's word for --socket.
const socketVariable = "KZFAST_SOCKET"

// find connects to the gateway that is meant: the only one that runs here unless flags
// name another.
func (w *where) find(ctx context.Context) (*gateway, error) {
	if w.url != "" {
		return w.remote(ctx)
	}
	socket, err := w.local()
	if err == nil {
		if fault := knock(socket); fault != nil {
			err = closed(socket, fault)
		}
	}
	if err != nil {
		var f *Failure
		probes := ""
		if errors.As(err, &f) && f.Status == Unreached {
			probes = access.FindProbes(socket)
		}
		switch {
		case probes == "":
			return nil, err
		case !w.probes:
			return nil, fail(Unreached, "the gateway on this machine found no writable directory, so it has no admin socket: "+
				"provide one, such as --tmpfs /tmp or an emptyDir at /run, or set a path in <kz:admin.socket>; only kzfast healthcheck works without the socket")
		}
		socket = probes
	}
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}
	transport := &http.Transport{DialContext: dial, DisableKeepAlives: true} // a reload closes idle connections, and queues new ones
	return &gateway{name: socket, socket: socket, base: "http://localhost/", ctx: ctx, http: &http.Client{Transport: transport}}, nil
}

// local is the socket of a gateway of this machine. Nobody need listen there.
func (w *where) local() (string, error) {
	socket := cmp.Or(w.socket, os.Getenv(socketVariable))
	if w.config != "" {
		socket, err := w.socketOf(w.config)
		if err != nil {
			return "", fail(Usage, "%v", err)
		}
		return socket, nil
	}
	if socket != "" {
		return socket, nil
	}
	running, err := sockets()
	if err != nil {
		return "", err
	}
	if len(running) > 1 {
		return "", fail(Usage, "%d gateways are running here; choose one with --config FILE or\n  --socket %s\nor, for all commands of this shell, with export %s=%s",
			len(running), strings.Join(running, "\n  --socket "), socketVariable, running[0])
	}
	return running[0], nil
}

// remote is a gateway that listens for operators on the network.
func (w *where) remote(ctx context.Context) (*gateway, error) {
	u, err := url.Parse(w.url)
	if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" {
		return nil, fail(Usage, "--url %s: want https://HOST:PORT", w.url)
	}
	if ip, err := netip.ParseAddr(u.Hostname()); u.Scheme == "http" && u.Hostname() != "localhost" && (err != nil || !ip.IsLoopback()) {
		return nil, fail(Usage, "--url %s: the token would be sent in clear text; use https", w.url)
	}
	if w.tokenFile == "" {
		return nil, fail(Usage, "--url needs --token-file FILE: one of the tokens in the gateway's kz:admin.token-file")
	}
	text, err := fileutil.ReadText(w.tokenFile, 64<<10)
	if err != nil {
		return nil, fail(Usage, "--token-file: %v", err)
	}
	token := strings.TrimSpace(string(text))
	if token == "" || strings.ContainsAny(token, " \t\r\n") {
		return nil, fail(Usage, "--token-file %s: want a single token", w.tokenFile)
	}
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.DisableKeepAlives = true // as in find
	if w.cacert != "" {
		transport.TLSClientConfig, err = Trusting(w.cacert)
		if err != nil {
			return nil, err
		}
	}
	return &gateway{name: u.Host, base: strings.TrimSuffix(u.String(), "/") + "/", token: token, ctx: ctx, http: &http.Client{Transport: transport, CheckRedirect: stay}}, nil
}

// errNoGateway says that none runs here, and that the command names none.
var errNoGateway = &Failure{Unreached, noGateway}

// sockets lists those that somebody answers at: in this user's folder or, when nobody
// does there, in all others that he may open. A service manager and a login shell do not
// have the same folder, even of one user.
func sockets() ([]string, error) {
	own := access.SocketFolder()
	var closedTo []string
	for _, folders := range [][]string{{own}, socketFolders()} {
		var open []string
		for _, dir := range folders {
			live, denied := answering(dir)
			if open = append(open, live...); denied {
				closedTo = append(closedTo, dir)
			}
		}
		if len(open) > 0 {
			return open, nil
		}
	}
	if len(closedTo) > 0 {
		return nil, fail(Unreached, "the gateways on this machine belong to another user: run this as the owner of %s (sudo -u), or as root", closedTo[0])
	}
	return nil, errNoGateway
}

// socketFolders are those where gateways of any user have their sockets.
func socketFolders() (list []string) {
	for _, pattern := range []string{"/run/kzfast", "/run/user/*/kzfast", filepath.Join(os.TempDir(), "kzfast-[0-9]*")} {
		found, _ := filepath.Glob(pattern)
		list = append(list, found...)
	}
	return list
}

// answering lists the sockets of a folder that somebody answers at, and tells whether
// there may be some that this user may not open.
func answering(dir string) (live []string, denied bool) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrPermission) {
		return nil, true
	}
	for _, e := range entries {
		if filepath.Ext(e.Name()) != ".sock" {
			continue
		}
		socket := filepath.Join(dir, e.Name())
		switch err := knock(socket); {
		case err == nil:
			if info, err := e.Info(); err == nil && trusts(os.Getuid(), ownerOf(info).uid) {
				live = append(live, socket)
			}
		case errors.Is(err, fs.ErrPermission):
			denied = true
		}
	}
	return live, denied
}

// trusts tells whether a user asks the gateway of an owner without naming it. A gateway opens
// its socket for its own user and root alone: one that anybody else may open is a trap.
func trusts(user, owner int) bool { return user == 0 || owner == 0 || owner == user }

// knock tries whether somebody listens at a socket.
func knock(socket string) error {
	c, err := net.DialTimeout("unix", socket, time.Second)
	if err == nil {
		c.Close()
	}
	return err
}

// closed says in plain words why nobody is reached at a socket.
func closed(socket string, err error) error {
	switch {
	case errors.Is(err, fs.ErrPermission):
		return fail(Unreached, "%s belongs to another user: run this as the gateway's user, or as root", socket)
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ECONNREFUSED):
		return fail(Unreached, "%s: no gateway is running there", socket)
	}
	return fail(Unreached, "%v", err)
}

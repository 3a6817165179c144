package explain_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/command/cli"
	"github.com/kzfast/kzfast/internal/gateway"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A rig is a directory with testdata/gateway.xml, and the server that stands for all of its backends and login servers.
type rig struct {
	t           *testing.T
	dir, socket string
	expand      func(string) string // replaces the placeholders of that file
	dials       atomic.Int32
	log         testkit.Log
}

const adminToken, viewerToken = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", "vvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvv"

func newRig(t *testing.T) *rig {
	r := &rig{t: t, dir: t.TempDir(), socket: testkit.SocketPath(t)}
	server := freeport.NewUnstartedServer(t, http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) { io.WriteString(w, req.URL.Path) }))
	server.Config.ConnState = func(_ net.Conn, s http.ConnState) {
		if s == http.StateNew {
			r.dials.Add(1)
		}
	}
	server.Start()
	t.Cleanup(server.Close)
	address := func() string { return freeport.At(t, "127.0.0.1") }
	r.expand = strings.NewReplacer("@GW", address(), "@TCP", address(), "@ADMIN", address(), "@APP", server.Listener.Addr().String(), "@DIR", r.dir, "@SOCKET", r.socket).Replace
	for name, text := range map[string]string{
		"gateway.xml": string(testkit.Must(os.ReadFile("testdata/gateway.xml"))), "elsewhere.xml": string(testkit.Must(os.ReadFile("testdata/elsewhere.xml"))),
		"ca.pem": "not read", "web/index.html": "page", "web/.env": "hidden", "web/empty/x": "", "admin.token": adminToken, "viewer.token": viewerToken,
		"tokens": "a administrator " + adminToken + "\nv viewer " + viewerToken + "\n",
		"users.xml": `<jaas-config xmlns="http://xmlns.kaazing.com/jaas-config/centurion"><role><name>staff</name></role>` +
			`<user><name>joe</name><password>welcome</password><role-name>staff</role-name></user></jaas-config>`,
	} {
		file := filepath.Join(r.dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(r.expand(text)), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

func (r *rig) start() {
	cfg := testkit.Must(check.LoadAnywhere(filepath.Join(r.dir, "gateway.xml"), conf.Options{}))
	g := testkit.Must(gateway.New(cfg, gateway.Options{Logger: slog.New(slog.NewTextHandler(&r.log, &slog.HandlerOptions{Level: slog.LevelDebug}))}))
	if err := g.Start(context.Background()); err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), testkit.Patience)
		defer cancel()
		g.Stop(ctx)
	})
}

// explain runs the command, and checks its exit status and that its output has each of want, with single spaces.
// In args, ~ is a space within an argument.
func (r *rig) explain(args string, status int, want ...string) string {
	r.t.Helper()
	cmd := cli.NewExplain(cli.Options{}, func(file string, q api.Inquiry) (*api.Explanation, error) {
		explain, discard, err := gateway.Offline(testkit.Must(check.LoadAnywhere(file, conf.Options{})))
		if err != nil {
			r.t.Fatal(err)
		}
		defer discard()
		q.IsLocal = true
		return explain(q)
	})
	var list []string
	for arg := range strings.SplitSeq(args, " ") {
		list = append(list, r.expand(strings.ReplaceAll(arg, "~", " ")))
	}
	var out strings.Builder
	cmd.SetArgs(list)
	cmd.SetOut(&out)
	cmd.SetErr(&out)
	cmd.SilenceUsage = true
	got, err := 0, cmd.Execute()
	if f, ok := errors.AsType[*cli.Failure](err); ok {
		got = f.Status
	} else if err != nil {
		got = cli.Usage
	}
	if got != status {
		r.t.Errorf("%q: exit status %d, want %d\n%s", args, got, status, &out)
	}
	for _, text := range want {
		if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), r.expand(text)) {
			r.t.Errorf("%q: no %q in\n%s", args, text, &out)
		}
	}
	return out.String()
}

// request sends a real request, and returns its status and body.
func (r *rig) request(method, url, authorization, body string) string {
	req := testkit.Must(http.NewRequest(method, r.expand(url), strings.NewReader(r.expand(body))))
	req.Close = true
	req.Header.Set("Authorization", authorization)
	res := testkit.Must(http.DefaultClient.Do(req))
	defer res.Body.Close()
	return fmt.Sprintf("%d %s", res.StatusCode, testkit.Must(io.ReadAll(res.Body)))
}

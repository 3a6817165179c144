package gateway

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	// A query to the machine's name server can outlive its test by seconds, even if it is canceled.
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("the tests have no name server")
	}}
	goleak.VerifyTestMain(apart{m}, lastProbe, lastLock)
}

// apart runs the tests with a runtime folder of their own: operators' commands look for the gateways of this
// machine there, and would ask one that a test has started. Parallel tests mostly wait, so eight run at a
// time; those that a busy machine could fail run alone.
type apart struct{ *testing.M }

func (a apart) Run() int {
	dir, err := os.MkdirTemp("", "kzfast-test-")
	if err == nil {
		defer os.RemoveAll(dir)
		err = errors.Join(os.Setenv("XDG_RUNTIME_DIR", dir), flag.Set("test.parallel", "8")) // go test -parallel comes later
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return a.M.Run()
}

//go:build linux

package grpc

import (
	"context"
	"io"
	"net"
	"net/http"
	"os/exec"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/interop"
	pb "google.golang.org/grpc/interop/grpc_testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// interopCases are all of grpc-go's cases but those for Google's credentials and for client-side load balancing.
var interopCases = map[string]func(context.Context, pb.TestServiceClient, ...grpc.CallOption){
	"empty_unary":                 interop.DoEmptyUnaryCall,
	"large_unary":                 interop.DoLargeUnaryCall,
	"client_streaming":            interop.DoClientStreaming,
	"server_streaming":            interop.DoServerStreaming,
	"ping_pong":                   interop.DoPingPong,
	"empty_stream":                interop.DoEmptyStream,
	"timeout_on_sleeping_server":  interop.DoTimeoutOnSleepingServer,
	"cancel_after_begin":          interop.DoCancelAfterBegin,
	"cancel_after_first_response": interop.DoCancelAfterFirstResponse,
	"custom_metadata":             interop.DoCustomMetadata,
	"status_code_and_message":     interop.DoStatusCodeAndMessage,
	"special_status_message":      interop.DoSpecialStatusMessage,
}

func runCase(t *testing.T, name string, run func()) {
	defer func() {
		if failure := recover(); failure != nil {
			t.Errorf("%s: %v", name, failure)
		}
	}()
	run()
}

//ci:must-run // grpc-go and another implementation make every kind of call through the gateway
func TestInteroperability(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ front, back string }{{"https", "grpc"}, {"http", "grpc"}, {"https", "grpcs"}} {
		t.Run(tt.front+"-to-"+tt.back, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, 1)
			m := r.Run(0, r.config(tt.front, "", r.newBackend(tt.back)))
			conn := r.dial(tt.front, m.Addr())
			for range 2 { // the second time over connections that the other cases have used
				for name, run := range interopCases {
					runCase(t, name, func() { run(r.Ctx, pb.NewTestServiceClient(conn)) })
				}
				runCase(t, "unimplemented_method", func() { interop.DoUnimplementedMethod(r.Ctx, conn) })
				runCase(t, "unimplemented_service", func() { interop.DoUnimplementedService(r.Ctx, pb.NewUnimplementedServiceClient(conn)) })
			}
			r.wantSite(tt.front, m)
		})
	}
}

// wantSite checks that the port of the gRPC service also serves the site over HTTP/1.1.
func (r *rig) wantSite(scheme string, m *harness.Member) {
	transport := new(http.Transport)
	defer transport.CloseIdleConnections()
	transport.DialTLSContext = func(_ context.Context, _, addr string) (net.Conn, error) {
		return harness.DialerOverTLS(r.T, r.authority)(addr)
	}
	resp, err := (&http.Client{Transport: transport}).Get(scheme + "://" + m.Addr() + "/")
	if err != nil {
		r.T.Fatal(err)
	}
	defer resp.Body.Close()
	if body, _ := io.ReadAll(resp.Body); string(body) != "the site" {
		r.T.Errorf("the site responds with %s %q", resp.Status, body)
	}
}

//ci:must-run
func TestWithGRPCForPython(t *testing.T) {
	t.Parallel()
	packages, err := harness.GRPCPackage()
	if err != nil {
		t.Skip(err)
	}
	for _, scheme := range []string{"https", "http"} {
		r := newRig(t, 1)
		m := r.Run(0, r.config(scheme, "", r.newBackend("grpc")))
		cmd := exec.Command("python3", "grpc/client_test.py", m.Addr())
		if scheme == "https" {
			cmd.Args = append(cmd.Args, r.authority)
		}
		cmd.Env = append(cmd.Environ(), "PYTHONPATH="+packages, "no_grpc_proxy="+m.IP, "PYTHONSAFEPATH=1")
		if out, err := cmd.CombinedOutput(); err != nil || string(out) != "passed\n" {
			t.Errorf("%s: %v\n%s", scheme, err, out)
		}
	}
}

//go:build linux

package grpc

import (
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	pb "google.golang.org/grpc/interop/grpc_testing"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestCommonMistakes(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	m, c := r.client("https", harness.Props("kz:grpc.ping.interval", "100 ms", "kz:grpc.ping.timeout", "1 hour"), r.newBackend("grpc"))

	_, err := c.EmptyCall(metadata.AppendToOutgoingContext(r.Ctx, "note", "ends in a space "), new(pb.Empty))
	wantCode(t, "padded metadata", err, codes.OK)

	_, err = pb.NewTestServiceClient(r.dial("https", m.Addr(), grpc.WithAuthority(m.IP))).EmptyCall(r.Ctx, new(pb.Empty))
	if !strings.Contains(status.Convert(err).Message(), ":authority has no port") {
		t.Errorf("an authority without its port: got %v", err)
	}

	_, err = openDuplex(r.Ctx, t, c).Recv()
	wantCode(t, "more pings than the server permits", err, codes.Unavailable)
	m.WaitFor("raise kz:grpc.ping.interval", 0, harness.Patience)
}

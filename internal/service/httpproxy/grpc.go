package httpproxy

import (
	"net/http"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

const grpcMessage = "this backend is reached over HTTP/1.1, and gRPC needs HTTP/2: write its connect URI with grpc:// or grpcs://"

// isGRPC reports whether r is a gRPC call. gRPC-Web works over HTTP/1.1, and is not one.
func isGRPC(r *http1.Request) bool {
	contentType, _ := r.Header("Content-Type")
	return http1.HasPrefix(contentType, "application/grpc") && !http1.HasPrefix(contentType, "application/grpc-web")
}

// rejectGRPC fills in the response to a gRPC call that the backend has not understood. It is a trailers-only response
// with the status UNIMPLEMENTED, whose message gRPC clients show.
func (h *Handler) rejectGRPC(r *http1.Reply, b *backend) {
	if h.logs.First("grpc", time.Now()) {
		h.o.Logger.Warn("gRPC is not supported", "backend", b.upstream.Summary().URI, "remedy", grpcMessage)
	}
	r.Status = http.StatusOK
	r.Add([]byte("Content-Type"), []byte("application/grpc"))
	r.Add([]byte("Grpc-Status"), []byte("12"))
	r.Add([]byte("Grpc-Message"), []byte(grpcMessage))
}

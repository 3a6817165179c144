package headers

import "github.com/kzfast/kzfast/internal/httpproto/http1"

// IsFromGateway reports whether the Server field of a response names kzfast or KAAZING Gateway.
func IsFromGateway(fields []http1.Field) bool {
	server, _ := http1.Find(fields, "Server")
	return http1.HasPrefix(server, "kzfast") || http1.HasPrefix(server, "Kaazing")
}

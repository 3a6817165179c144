package http1

import "testing"

// The accept's path may stand in a request with escapes and more slashes. What follows passes as it was sent.
func TestBelow(t *testing.T) {
	for _, tt := range []struct{ sent, accept, want string }{
		{"/chat", "/chat", ""}, {"/chat/", "/chat", "/"}, {"/chat/a%2Fb", "/chat", "/a%2Fb"}, {"/socket.io/", "/socket.io/", ""}, {"/a/b//c", "/a/", "b//c"},
		{"//%63hat/x", "/chat/", "x"}, {"/a//b/c", "/a/b", "/c"}, {"/x%20y", "/", "x%20y"}, {"/a%25b/c", "/a%b/", "c"},
	} {
		if got := string(Below([]byte(tt.sent), tt.accept)); got != tt.want {
			t.Errorf("%s below %s: %q, want %q", tt.sent, tt.accept, got, tt.want)
		}
	}
}

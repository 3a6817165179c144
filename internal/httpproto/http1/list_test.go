package http1

import "testing"

func TestConnectionOptions(t *testing.T) {
	for _, c := range []struct {
		name  string
		lines []string
		want  string
	}{
		{"none", nil, ""},
		{"whether it lasts", []string{"keep-alive", "close"}, ""},
		{"one line", []string{"close, X-Own"}, "close, X-Own"},
		{"behind another", []string{"keep-alive", "X-Own", "TE"}, "X-Own,TE"},
	} {
		var h []Field
		for _, l := range c.lines {
			h = append(h, Field{[]byte("Host"), []byte("a")}, Field{[]byte("connection"), []byte(l)})
		}
		if got := ConnectionOptions(h); string(got) != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

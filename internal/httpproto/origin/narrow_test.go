package origin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

func lines(text string) (fields []http1.Field) {
	for line := range strings.SplitSeq(text, "\n") {
		if name, value, ok := strings.Cut(line, ": "); ok {
			fields = append(fields, http1.Field{Name: []byte(name), Value: []byte(value)})
		}
	}
	return fields
}

func text(fields []http1.Field) string {
	var s strings.Builder
	for _, f := range fields {
		fmt.Fprintf(&s, "%s: %s\n", f.Name, f.Value)
	}
	return s.String()
}

// TestTheNarrowerOfBothHolds: a page that the policy lets in may do no more than the back end says.
func TestTheNarrowerOfBothHolds(t *testing.T) {
	p := &Policy{Accept: "http://gw:80", Constraints: []Constraint{{Origin: "*", Methods: []string{"GET", "POST", "PUT"}, Headers: []string{"x-one"}, MaxAge: 60, HasMaxAge: true}}}
	const page = "https://page.example"
	ours := "Access-Control-Allow-Credentials: true\n" + block + "Access-Control-Allow-Origin: " + page + "\n"
	for _, tt := range []struct {
		name, method string
		status       int
		back, want   string
		wantStatus   int
	}{
		{"a back end without CORS", "GET", 200, "Vary: Accept\nETag: x\n", "Vary: Accept\nETag: x\n" + ours, 200},
		{"and its errors", "GET", 404, "", ours, 404},
		{"it grants everybody, without credentials", "GET", 200, "Access-Control-Allow-Origin: *\n", "Access-Control-Allow-Origin: *\n", 200},
		{"it grants another page", "GET", 200, "Access-Control-Allow-Origin: https://other\n", "Access-Control-Allow-Origin: https://other\n", 200},
		{"it has looked at the page and grants nothing", "GET", 200, "Vary: Accept, origin\n", "Vary: Accept, origin\n", 200},

		{"preflight, without CORS", "OPTIONS", 405, "Allow: GET\n", "Allow: GET\nAccess-Control-Allow-Methods: GET,POST,PUT\nAccess-Control-Allow-Headers: x-one\n" +
			"Access-Control-Max-Age: 60\nMax-Age: 60\n" + ours, 200},
		{"preflight, no content", "OPTIONS", 204, "Vary: Origin\n", "Vary: Origin\n", 204},
		{"preflight, another page", "OPTIONS", 204, "Access-Control-Allow-Origin: https://other\nAccess-Control-Allow-Methods: PUT\n",
			"Access-Control-Allow-Origin: https://other\nAccess-Control-Allow-Methods: PUT\n", 204},
		{"preflight, both", "OPTIONS", 204, "Access-Control-Allow-Origin: " + page + "\nAccess-Control-Allow-Credentials: true\nAccess-Control-Allow-Methods: PUT, DELETE\n" +
			"Access-Control-Allow-Headers: Content-Type,X-One\nAccess-Control-Allow-Headers: x-two\nAccess-Control-Max-Age: 5\nVary: Origin\n",
			"Access-Control-Allow-Origin: " + page + "\nAccess-Control-Allow-Credentials: true\nAccess-Control-Allow-Methods: PUT\n" +
				"Access-Control-Allow-Headers: x-one,content-type\nAccess-Control-Max-Age: 5\nVary: Origin\n", 204},
		{"preflight, all without credentials", "OPTIONS", 200, "Access-Control-Allow-Origin: *\nAccess-Control-Allow-Methods: *\n",
			"Access-Control-Allow-Origin: " + page + "\nAccess-Control-Allow-Methods: GET,POST,PUT\n", 200},
		{"preflight, an asterisk that means none", "OPTIONS", 200, "Access-Control-Allow-Origin: " + page + "\nAccess-Control-Allow-Credentials: true\nAccess-Control-Allow-Headers: *\n",
			"Access-Control-Allow-Origin: " + page + "\nAccess-Control-Allow-Credentials: true\n", 200},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d := Decide(p, &Request{Method: []byte(tt.method), Origin: []byte(page), Host: []byte("gw"), ControlRequest: tt.method == "OPTIONS"})
			status, got := Narrow(tt.status, lines(tt.back), d.Fields(nil))
			if status != tt.wantStatus || text(got) != tt.want {
				t.Errorf("got %d\n%swant %d\n%s", status, text(got), tt.wantStatus, tt.want)
			}
		})
	}
	if _, got := Narrow(200, lines("Access-Control-Allow-Origin: *\n"), nil); text(got) != "Access-Control-Allow-Origin: *\n" {
		t.Errorf("without rules: %s", text(got))
	}
}

// TestOpenPolicy: a back end that decides about pages itself gets all of them.
func TestOpenPolicy(t *testing.T) {
	p := &Policy{Accept: "http://gw:80", Open: true}
	for _, o := range []string{"null", "https://evil.example", "http://gw", "", "garbage"} {
		for _, method := range []string{"GET", "POST", "OPTIONS", "PROPFIND"} {
			d := Decide(p, &Request{Method: []byte(method), Origin: []byte(o), Host: []byte("gw"), ControlRequest: method == "OPTIONS", AlwaysCORS: true})
			if d.Verdict != Allow || len(d.Fields(nil)) > 0 {
				t.Errorf("%s from %q: %+v", method, o, d)
			}
		}
	}
	p.Bridged = true
	for page, want := range map[string]Verdict{"https://evil.example": Refuse, "http://gw": Allow} {
		for _, own := range []string{"", "http://gw"} { // browsers name it for a POST
			r := &Request{Method: []byte("POST"), XOrigin: []byte(page), Host: []byte("gw")}
			if own != "" {
				r.Origin = []byte(own)
			}
			if d := Decide(p, r); d.Verdict != want {
				t.Errorf("from %s by way of a bridge at %q: %v, want %v", page, own, d.Verdict, want)
			}
		}
	}
}

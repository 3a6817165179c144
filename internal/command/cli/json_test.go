package cli

import (
	"strings"
	"testing"
)

func TestJSONEscapesControlCharacters(t *testing.T) {
	var out strings.Builder
	if err := (&talk{out: &out}).printJSON("é\u009b\x7f\u202e"); err != nil {
		t.Fatal(err)
	}
	if want := `"é\u009b\u007f\u202e"` + "\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

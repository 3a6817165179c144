package access

import (
	"crypto/sha256"
	"strings"
	"testing"
)

// FuzzTokens requires that each token of a file was written there, with its name and a role that
// exists, and that comments and blank lines around it change nothing.
func FuzzTokens(f *testing.F) {
	token := strings.Repeat("t", minTokenBytes)
	f.Add("# deploys\r\nci administrator " + token + "\r\n\r\n")
	f.Add("a viewer " + token + "\n\tb\tviewer\t" + token + " #")
	f.Add("a owner x")
	f.Fuzz(func(t *testing.T, text string) {
		tokens, err := parseTokens(text)
		if err != nil {
			if tokens != nil {
				t.Errorf("tokens beside %v", err)
			}
			return
		}
		words := strings.Fields(text)
		for _, k := range tokens {
			found := false
			for i := range len(words) - 2 {
				found = found || words[i] == k.name && words[i+1] == string(k.role) && sha256.Sum256([]byte(words[i+2])) == k.hash
			}
			if !found || !k.role.Known() {
				t.Errorf("%q has no %s %s", text, k.name, k.role)
			}
		}
		if again, err := parseTokens("#\n" + text + "\n\n# end"); err != nil || len(again) != len(tokens) {
			t.Errorf("%d tokens, and %d between comments, %v", len(tokens), len(again), err)
		}
	})
}

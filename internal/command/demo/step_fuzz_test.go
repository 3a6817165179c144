package demo

import (
	"strings"
	"testing"
)

// FuzzScript requires that the steps of a script, written one after the other, are that script.
func FuzzScript(f *testing.F) {
	f.Add("2s, d1 ,r,,500ms,q")
	f.Add("d3")
	f.Fuzz(func(t *testing.T, text string) {
		steps, err := ParseScript(text)
		if err != nil {
			return
		}
		var words []string
		for _, s := range steps {
			words = append(words, s.text)
		}
		again, err := ParseScript(strings.Join(words, ","))
		if err != nil || len(again) != len(steps) {
			t.Fatalf("%q has %d steps, and then %d, %v", text, len(steps), len(again), err)
		}
		for i := range steps {
			if again[i] != steps[i] {
				t.Errorf("step %q becomes %+v", steps[i].text, again[i])
			}
		}
	})
}

// Sample prints the steps of one operation of each kind on 16,000 bytes.
package main

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/testutil/cost/steps"
)

func main() {
	fmt.Println("enabled:", steps.Enabled)
	text := strings.Repeat("a", 16000)
	data, spaced, set := []byte(text), strings.Repeat(" ", 8000)+text[:8000], map[string]bool{}
	for name, operation := range map[string]func(){
		"loop": func() {
			for range data {
			}
		},
		"copy":          func() { copy(data, text) },
		"append":        func() { _ = append(data[:0], text...) },
		"compare":       func() { _ = string(data) == text },
		"compare short": func() { _ = text == spaced[:1] },
		"map":           func() { _ = set[string(data)] },
		"fold":          func() { _ = strings.EqualFold(text, text) },
		"search":        func() { _ = bytes.IndexByte(data, 'b') },
		"search early":  func() { _ = bytes.IndexByte(data, 'a') },
		"cut":           func() { _, _, _ = strings.Cut(spaced, "a") },
		"trim":          func() { _ = strings.TrimSpace(spaced) },
		"lower":         func() { _ = bytes.ToLower(data) },
		"delete":        func() { _ = slices.Delete(make([]int64, 2000), 0, 1) },
	} {
		before := steps.Count()
		operation()
		fmt.Printf("%s: %d\n", name, steps.Count()-before)
	}
}

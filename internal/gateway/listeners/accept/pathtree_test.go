package accept

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// serverSteps are what servers do to a decoded path. Each server does some of them, in an order of its own.
var serverSteps = []func(string) string{
	strings.NewReplacer("%2F", "/", "%5C", `\`, "%3B", ";", "%3F", "?", "%61", "a").Replace,
	strings.NewReplacer("%2F", "/").Replace,
	strings.NewReplacer(`\`, "/").Replace,
	strings.ToLower,
	replacingInPath(`;[^/]*`, ""),
	replacingInPath(`[?#].*`, ""),
	replacingInPath(`[. ]+(/|$)`, "$1"),
	replacingInPath(`//+`, "/"),
}

func replacingInPath(pattern, with string) func(string) string {
	r := regexp.MustCompile(pattern)
	return func(s string) string { return r.ReplaceAllString(s, with) }
}

func TestTreeFollowsEveryOrderOfSteps(t *testing.T) {
	t.Parallel()
	accepts := []string{"/a", "/b", "/a/a", "/a/b", "/b/a/b"}
	var tree PathTree[string]
	for _, a := range accepts {
		tree.Add(a, a)
	}
	rng, matches := rand.New(rand.NewPCG(78, 0)), 0
	for range 20000 {
		path := "/"
		for range rng.IntN(9) {
			path += oneOfReadings(rng, "a", "b", "A", "%61", "/", "/", "/", "%2F", `\`, "%5C", ";", ";", "%3B", "?", "%3F", "#", "a.")
		}
		var found []string
		tree.Walk([]byte(path), func(values []string, _ PathSegment, _ []byte) bool {
			found = append(found, values...)
			return true
		})
		read := path
		for range rng.IntN(8) {
			read = oneOfReadings(rng, serverSteps...)(read)
		}
		for _, a := range accepts {
			if !strings.HasPrefix(read+"/", a+"/") {
				continue
			}
			if matches++; !slices.Contains(found, a) {
				t.Fatalf("a server may read %s as %s, but the tree finds only %v", path, read, found)
			}
		}
		front := string(AppendLoosest(nil, []byte(path))) + "/"
		if slices.ContainsFunc(found, func(a string) bool { return !strings.HasPrefix(a+"/", front) && !strings.HasPrefix(front, a+"/") }) {
			t.Fatalf("%s has the readings %v, which are not all at or below %s", path, found, front)
		}
	}
	if matches < 1000 {
		t.Errorf("only %d readings have led to an accept", matches)
	}
}

func TestTreeRefusesTooManyReadings(t *testing.T) {
	var tree PathTree[int]
	path := "/;"
	for _, name := range strings.Split("abcdefghij", "") {
		tree.Add("/"+name+"/x", 0)
		path += "%2F" + name + ";"
	}
	if tree.Walk([]byte(path), func([]int, PathSegment, []byte) bool { return true }) {
		t.Errorf("%s has been followed to its end", path)
	}
}

func oneOfReadings[T any](rng *rand.Rand, list ...T) T { return list[rng.IntN(len(list))] }

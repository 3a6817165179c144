//go:build linux

package storm

import (
	"encoding/json"
	"log"
	"os"
	"testing"
)

const childFlag = "-child"

// A child is a job for another process of the test binary. One process would not have enough file descriptors for all
// the storms that run at a time. Exactly one field is set.
type child struct {
	Backend *poolServer
	Clients *wave
}

func childCommand(t *testing.T, c child) []string {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return []string{self, childFlag, toJSON(t, c)}
}

func toJSON(t *testing.T, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// runIfChild does not return in a process that was started by a childCommand.
func runIfChild() {
	if len(os.Args) != 3 || os.Args[1] != childFlag {
		return
	}
	var c child
	if err := json.Unmarshal([]byte(os.Args[2]), &c); err != nil {
		log.Fatal(err)
	}
	if c.Backend != nil {
		log.Fatal(c.Backend.serve())
	}
	c.Clients.run()
	os.Exit(0)
}

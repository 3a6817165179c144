//go:build linux

package clients

import (
	"bufio"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A played role is what K3PO says of it.
type played struct {
	Name               string
	Expected, Observed string // the script, and as far as it came true
	Error              string
}

func (p played) passed() bool { return p.Error == "" && p.Expected != "" && p.Expected == p.Observed }

// play plays the trials, dozens at once, and answers the wanted roles by name.
func play(t *testing.T, dir, jars string, trials []trial, asked expectations) map[string]played {
	t.Helper()
	results := map[string]played{}
	if len(trials) == 0 {
		return results
	}
	var list strings.Builder
	for _, s := range trials {
		var fields []string
		for _, r := range s.roles {
			name := ""
			if asked.wants(r) {
				name = r.name
				results[name] = played{Name: name, Error: "K3PO ended without a result"}
			}
			fields = append(fields, name, r.script, r.address, harness.Itoa(r.ports))
		}
		list.WriteString(strings.Join(fields, "\t") + "\n")
	}
	file := filepath.Join(dir, "trials")
	if err := os.WriteFile(file, []byte(list.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	const together, seconds = "40", "40"
	p := harness.Start(t, dir, "play", nil, "java", "-cp", jars+"/*", harness.Absolute(t, "predecessor/Play.java"), file, together, seconds)
	select {
	case <-p.Done:
	case <-time.After(5 * time.Minute): // threads of K3PO can wait for each other for ever; what is left is played again
		p.Kill()
	}
	lines := bufio.NewScanner(strings.NewReader(p.Text(0)))
	lines.Buffer(nil, 16<<20)
	for lines.Scan() {
		var r played
		if json.Unmarshal(lines.Bytes(), &r) == nil { // else it is a warning
			results[r.Name] = r
		}
	}
	return results
}

// freeOffset is a number that makes the ports of the scripts free ones, which
// have four digits too.
func freeOffset(t *testing.T) int {
	t.Helper()
	free := func(port int) bool {
		l, err := net.Listen("tcp4", fmt.Sprintf(":%d", port))
		if err == nil {
			l.Close()
		}
		return err == nil
	}
	for range 100 {
		offset := 3 + 10*rand.N(90)
		inUse := func(port int) bool {
			return !free(port+offset+proxyPorts) || !free(port+offset+backEndPorts) || !free(port+offset+echoPorts)
		}
		if !slices.ContainsFunc([]int{8000, 8002, 8080, 8081, 8090}, inUse) {
			return offset
		}
	}
	t.Fatal("no free ports between 8003 and 9500")
	return 0
}

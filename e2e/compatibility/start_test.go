//go:build linux

package compatibility

import (
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// homeFiles are the configurations of 'kzfast init'.
var homeFiles = []string{"conf/gateway-config.xml", "conf/cluster-member-1-config.xml", "conf/cluster-member-2-config.xml"}

// drafts are answers to 'kzfast new'. Their gateways run at the same time.
var drafts = []string{
	"--behind echo --front ws://localhost:8100/echo",
	"--behind mqtt --front ws://localhost:8101/ --pages https://www.example.com",
	"--behind tcp://127.0.0.1:7000 --front wss://localhost:8102/",
	"--behind http://127.0.0.1:7001/ --front http://localhost:8103/",
}

// What 'kzfast init' and 'kzfast new' of the latest release have written starts with this tree and gives
// the same services, on a machine of its own.
func TestReleasesStart(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, 2)
	old, home := harness.Latest.Program(t), filepath.Join(harness.TestFolder(t), "home")
	harness.Output(t, exec.Command(old, "init", home))
	files := homeFiles
	for i, answers := range drafts {
		file := "conf/draft-" + harness.Itoa(i) + ".xml"
		cmd := exec.Command(old, append([]string{"new", file}, strings.Fields(answers)...)...)
		cmd.Dir = home
		harness.Output(t, cmd)
		files = append(files, file)
	}
	var found [2]map[string][]api.Service
	for i, program := range []string{old, harness.Kzfast(t)} {
		there := filepath.Join(harness.TestFolder(t), "home")
		harness.Output(t, exec.Command("cp", "-a", home, there))
		link := filepath.Join(there, "bin/kzfast") // the program that bin/gateway.start runs
		if err := os.Remove(link); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(program, link); err != nil {
			t.Fatal(err)
		}
		found[i] = l.StartHome(i, there, files)
	}
	for _, file := range files {
		was, is := found[0][file], found[1][file]
		if len(was) == 0 || !reflect.DeepEqual(was, is) {
			t.Errorf("%s: the services were\n%+v\nand are\n%+v", file, was, is)
		}
	}
}

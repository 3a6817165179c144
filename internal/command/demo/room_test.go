package demo

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/command/setup"
)

func TestRoom(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	left, err := newRoom("/bin/kzfast", placesAt(1))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"cluster-member-1.xml", "cluster-member-2.xml", "web/extras/index.html", "web/extras/kzfast.js"} {
		if _, err := os.Stat(left.path(name)); err != nil {
			t.Error(err)
		}
	}
	page, err := os.ReadFile(left.path("web/extras/index.html"))
	if s := string(page); err != nil || !strings.Contains(s, "ws://127.0.0.5:8002") || strings.Contains(s, ":8001") {
		t.Errorf("the page does not follow to port 8002: %v", err)
	}
	r, err := newRoom("/bin/kzfast", placesAt(1))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(left.dir); err != nil {
		t.Errorf("a room in use was swept: %v", err)
	}
	left.lock.Close() // as the end of its process does
	sweep()
	if _, err := os.Stat(left.dir); !os.IsNotExist(err) {
		t.Errorf("a room nobody is in was left: %v", err)
	}
	if err := r.remove(); err != nil {
		t.Fatal(err)
	}
	if rest, _ := filepath.Glob(filepath.Join(os.TempDir(), "*")); len(rest) > 0 {
		t.Errorf("left behind: %v", rest)
	}
}

// TestPlaces holds what this package knows of the members' configurations to them.
func TestPlaces(t *testing.T) {
	dir := t.TempDir()
	if _, err := setup.Make(dir, "/bin/kzfast"); err != nil {
		t.Fatal(err)
	}
	for i := range places {
		p := &places[i]
		b, err := os.ReadFile(filepath.Join(dir, "conf", "cluster-"+p.Name+"-config.xml"))
		if err != nil {
			t.Fatal(err)
		}
		values := regexp.MustCompile(`<value>(.*?)</value>`).FindAllStringSubmatch(string(b), -1)
		var got []string
		for _, v := range values {
			got = append(got, v[1])
		}
		want := strings.Join([]string{publicHost, p.Host.String(), p.Host.String(), itoa(p.Gossip), itoa(groupPort), itoa(publicPort), itoa(publicPort)}, " ")
		if s := strings.Join(got, " "); s != want {
			t.Errorf("%s: got %s, want %s", p.Name, s, want)
		}
		if !strings.Contains(string(b), "<kz:name>"+p.Name+"</kz:name>") {
			t.Errorf("%s has another name", p.Name)
		}
	}
}

// TestBackEndPlace holds it to the members' own configuration.
func TestBackEndPlace(t *testing.T) {
	member, err := files.ReadFile("member.xml")
	if at := "<value>" + places[0].backEnd().String() + "</value>"; err != nil || !strings.Contains(string(member), at) {
		t.Errorf("member.xml does not have %s, %v", at, err)
	}
}

func itoa(n uint16) string { return strconv.Itoa(int(n)) }

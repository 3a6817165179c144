package setup

import (
	"bytes"
	"crypto/rand"
	"embed"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"text/template"
	"time"

	"github.com/kzfast/kzfast/client/js"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs"
)

// Files are copied, templates are filled in.
//
//go:embed files templates
var embedded embed.FS

var templates = template.Must(template.ParseFS(embedded, "templates/*"))

// A file is what is written under one name.
type file struct {
	text []byte
	mode fs.FileMode
}

const (
	forAll  fs.FileMode = 0o644
	secret  fs.FileMode = 0o600
	program fs.FileMode = 0o755
)

// Passwords are those of the users in conf/jaas-config.xml.
type Passwords struct{ Admin, Joe string }

// newPassword makes up one that a person can type and nobody guesses.
func newPassword() string { return strings.ToLower(rand.Text()[:12]) }

// contents are the files of a home by name.
func contents(p Passwords) (map[string]file, error) {
	files := make(map[string]file)
	tree, err := fs.Sub(embedded, "files")
	if err != nil {
		return nil, err
	}
	err = fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		mode := forAll
		if path.Dir(name) == "bin" {
			mode = program
		}
		text, err := fs.ReadFile(tree, name)
		files[name] = file{text, mode}
		return err
	})
	if err != nil {
		return nil, err
	}
	files["web/extras/demo/kzfast.js"] = file{js.Source, forAll}
	if err := addKeys(files); err != nil {
		return nil, err
	}
	return files, fillIn(files, p)
}

func addKeys(files map[string]file) error {
	store, authority, err := certs.Make(time.Now().AddDate(certs.DevelopmentYears, 0, 0), "localhost", "127.0.0.1", "::1")
	files["conf/keystore.pem"] = file{store, secret}
	files["conf/authority.pem"] = file{authority, forAll}
	files["conf/cluster.key"] = file{conf.NewKeyFile(), secret}
	return err
}

func fillIn(files map[string]file, p Passwords) error {
	add := func(name, from string, mode fs.FileMode, data any) error {
		var b bytes.Buffer
		err := templates.ExecuteTemplate(&b, from, data)
		files[name] = file{b.Bytes(), mode}
		return err
	}
	for n := 1; n <= 2; n++ {
		name := fmt.Sprintf("cluster-member-%d-config.xml", n)
		if err := add("conf/"+name, "cluster-member.xml", forAll, local(n)); err != nil {
			return err
		}
		if err := add("web/extras/samples/cluster/"+name, "cluster-member.xml", forAll, sample(n)); err != nil {
			return err
		}
	}
	return add("conf/jaas-config.xml", "jaas-config.xml", secret, p)
}

package migrate

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// sameMeaning compares what two texts mean to the gateway.
func sameMeaning(t *testing.T, old, now *conf.Config) {
	t.Helper()
	if now == nil {
		t.Fatal("the new text is refused")
	}
	// These do nothing, and are made comments.
	old.Services = slices.DeleteFunc(old.Services, func(s *conf.Service) bool { return s.Type == "session" })
	a, b := reflect.ValueOf(old).Elem(), reflect.ValueOf(now).Elem()
	blank(a, make(map[uintptr]bool))
	blank(b, make(map[uintptr]bool))
	for i := range a.NumField() {
		if f := a.Type().Field(i); f.IsExported() && !reflect.DeepEqual(a.Field(i).Interface(), b.Field(i).Interface()) {
			t.Errorf("%s was\n%+v\nand is\n%+v", f.Name, a.Field(i), b.Field(i))
		}
	}
}

// texts are fields that say where and how something is written, and not what it means: the name of a
// realm may have no force.
var texts = map[reflect.Type][]string{
	reflect.TypeFor[conf.Config]():  {"File", "Namespace", "Settings", "Skipped"},
	reflect.TypeFor[conf.Service](): {"RealmName"},
}

// blank takes out what may differ.
func blank(v reflect.Value, seen map[uintptr]bool) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() && !seen[v.Pointer()] {
			seen[v.Pointer()] = true
			blank(v.Elem(), seen)
		}
	case reflect.Slice:
		for i := range v.Len() {
			blank(v.Index(i), seen)
		}
	case reflect.Struct:
		if _, place := v.Interface().(conf.Pos); place && v.CanSet() {
			v.SetZero()
			return
		}
		for i := range v.NumField() {
			switch f := v.Type().Field(i); {
			case !f.IsExported():
			case slices.Contains(texts[v.Type()], f.Name):
				v.Field(i).SetZero()
			default:
				blank(v.Field(i), seen)
			}
		}
	}
}

// keepsMeaning migrates a text. What the loader takes it takes again, and it means the same.
func keepsMeaning(t *testing.T, text []byte) {
	t.Helper()
	const file = "../../conf/testdata/any.xml" // beside the files that the texts name
	o := conf.Options{Hostname: "here"}
	old, _ := conf.Parse(file, text, o)
	p := run([]Source{{Name: file, Text: text}}, o, nil)
	if old == nil {
		return
	}
	if doc, err := parse(string(text)); err == nil && doc.space == "" { // only kzfast reads such a file
		if f := p.Files[0]; f.Target != "" || f.New != "" {
			t.Fatalf("a file without a namespace is migrated to %q:\n%s", f.Target, f.New)
		}
		return
	}
	now, found := conf.Parse(file, []byte(p.Files[0].New), o)
	if now == nil {
		t.Fatalf("refused:\n%s\n%s", found, p.Files[0].New)
	}
	sameMeaning(t, old, now)
}

// examples are the configurations in files of those names.
func examples(t testing.TB, patterns ...string) (texts [][]byte) {
	for _, pattern := range patterns {
		files, err := filepath.Glob(pattern)
		if err != nil || len(files) == 0 {
			t.Fatal(pattern, err)
		}
		for _, name := range files {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			texts = append(texts, text)
		}
	}
	return texts
}

func TestMeaningOfEachNamespace(t *testing.T) {
	testkit.Slow(t)
	current := []byte(conf.NS201606.URI())
	for ns := conf.NS201203; ns < conf.NS201606; ns++ {
		for _, text := range examples(t, "../../../conf/testdata/good-*.xml") {
			if bytes.Contains(text, current) {
				keepsMeaning(t, bytes.ReplaceAll(text, current, []byte(ns.URI())))
			}
		}
	}
}

func FuzzMigrate(f *testing.F) {
	testkit.Slow(f)
	for _, text := range examples(f, "testdata/*.xml", "../../../conf/testdata/*.xml", legacy+"*.xml") {
		f.Add(text)
	}
	f.Fuzz(keepsMeaning)
}

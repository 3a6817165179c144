package main

import (
	"archive/zip"
	"fmt"
	"os"
	"path/filepath"
)

// archive writes what runs without being installed, in a folder of its own name.
func (r *release) archive(p platform) error {
	name := fmt.Sprintf("kzfast-%s-%v", r.version, p)
	var t tree
	for _, f := range []struct {
		name, from string
		mode       os.FileMode
	}{
		{p.program(), filepath.Join(r.folder(p), p.program()), 0o755},
		{"LICENSE", filepath.Join(r.source, "LICENSE"), 0o644},
		{licenceFile, filepath.Join(r.work, licenceFile), 0o644},
		{"README.md", filepath.Join(r.source, "README.md"), 0o644},
		{"member.xml", "package/member.xml", 0o644},
	} {
		if err := t.add(name+"/"+f.name, f.from, f.mode); err != nil {
			return err
		}
	}
	if err := t.addAll(name+"/schema", filepath.Join(r.work, "schema")); err != nil {
		return err
	}
	if p.system == "windows" {
		return r.zip(name, t)
	}
	if p.system == "linux" {
		if err := t.add(name+"/kzfast.service", filepath.Join(r.source, "deploy/kzfast.service"), 0o644); err != nil {
			return err
		}
	}
	for _, folder := range []string{"completions", "man"} {
		if err := t.addAll(name+"/"+folder, filepath.Join(r.work, folder)); err != nil {
			return err
		}
	}
	text, err := t.tar(r.time)
	if err != nil {
		return err
	}
	if text, err = compressed(text); err != nil {
		return err
	}
	return os.WriteFile(r.file("%s.tar.gz", name), text, 0o644)
}

func (r *release) zip(name string, t tree) error {
	f, err := os.Create(r.file("%s.zip", name))
	if err != nil {
		return err
	}
	defer f.Close()
	w := zip.NewWriter(f)
	for _, e := range t {
		h := &zip.FileHeader{Name: e.name, Method: zip.Deflate, Modified: r.time}
		h.SetMode(e.mode)
		to, err := w.CreateHeader(h)
		if err != nil {
			return err
		}
		if _, err := to.Write(e.text); err != nil {
			return err
		}
	}
	if err := w.Close(); err != nil {
		return err
	}
	return f.Close()
}

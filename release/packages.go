package main

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	"github.com/goreleaser/nfpm/v2/rpm"
)

const (
	homepage = "https://github.com/kzfast/kzfast"
	summary  = "WebSocket gateway whose members look like one always-available address"
)

// packages writes a package for Debian and one for Red Hat, for systems that are like them too.
func (r *release) packages(p platform) error {
	unit, err := os.ReadFile(filepath.Join(r.source, "deploy/kzfast.service"))
	if err != nil {
		return err
	}
	unit = bytes.ReplaceAll(unit, []byte("/usr/local/bin/"), []byte("/usr/bin/"))
	if err := os.WriteFile(filepath.Join(r.work, "kzfast.service"), unit, 0o644); err != nil {
		return err
	}
	for _, f := range []struct {
		format string
		write  interface {
			Package(*nfpm.Info, io.Writer) error
			ConventionalFileName(*nfpm.Info) string
		}
		zsh string
	}{
		{"deb", deb.Default, "usr/share/zsh/vendor-completions"},
		{"rpm", rpm.DefaultRPM, "usr/share/zsh/site-functions"},
	} {
		info, err := r.info(p, f.format, f.zsh)
		if err != nil {
			return err
		}
		if err := nfpm.PrepareForPackager(info, f.format); err != nil {
			return fmt.Errorf("%s: %w", f.format, err)
		}
		var b bytes.Buffer
		if err := f.write.Package(info, &b); err != nil {
			return fmt.Errorf("%s: %w", f.format, err)
		}
		if err := os.WriteFile(r.file("%s", f.write.ConventionalFileName(info)), b.Bytes(), 0o644); err != nil {
			return err
		}
	}
	return nil
}

func (r *release) info(p platform, format, zsh string) (*nfpm.Info, error) {
	contents, err := r.contents(p, zsh)
	if err != nil {
		return nil, err
	}
	script := func(name string) string { return filepath.Join("package", format, name) }
	info := &nfpm.Info{
		Name: "kzfast", Arch: p.processor, Version: r.version, Release: "1", MTime: r.time,
		Section: "net", Priority: "optional", Maintainer: "The kzfast authors <kzfast@users.noreply.github.com>",
		Description: summary + "\nMembers find each other, and send each client to one that lives.",
		Homepage:    homepage, License: "Apache-2.0",
	}
	info.Contents = contents
	info.Recommends = []string{"ca-certificates"}
	info.Scripts = nfpm.Scripts{
		PreInstall: "package/user", PostInstall: script("installed"), PreRemove: script("remove"), PostRemove: script("removed"),
	}
	info.Deb.Predepends = []string{"passwd"} // for package/user
	if format == "rpm" {
		info.Depends = []string{"/usr/sbin/useradd"}
	}
	info.RPM.Compression = "gzip:6" // 9 takes three times as long for 1% less
	info.RPM.Summary, info.RPM.BuildHost = summary, "kzfast"
	return nfpm.WithDefaults(info), nil
}

// contents are the files of a package. The configuration may hold passwords.
func (r *release) contents(p platform, zsh string) (files.Contents, error) {
	list := files.Contents{
		{Destination: "/etc/kzfast", Type: files.TypeDir, FileInfo: &files.ContentFileInfo{Group: "kzfast", Mode: 0o750}},
		{Destination: "/etc/kzfast/member.xml", Source: "package/member.xml", Type: files.TypeConfigNoReplace, FileInfo: &files.ContentFileInfo{Group: "kzfast", Mode: 0o640}},
	}
	add := func(name, from string, mode fs.FileMode) {
		list = append(list, &files.Content{Destination: "/" + name, Source: from, FileInfo: &files.ContentFileInfo{Mode: mode}})
	}
	add("usr/bin/kzfast", filepath.Join(r.folder(p), p.program()), 0o755)
	add("usr/lib/systemd/system/kzfast.service", filepath.Join(r.work, "kzfast.service"), 0o644)
	add("usr/share/bash-completion/completions/kzfast", filepath.Join(r.work, "completions/kzfast"), 0o644)
	add(zsh+"/_kzfast", filepath.Join(r.work, "completions/_kzfast"), 0o644)
	add("usr/share/fish/vendor_completions.d/kzfast.fish", filepath.Join(r.work, "completions/kzfast.fish"), 0o644)
	add("usr/share/doc/kzfast/copyright", filepath.Join(r.source, "LICENSE"), 0o644)
	add("usr/share/doc/kzfast/"+licenceFile, filepath.Join(r.work, licenceFile), 0o644)
	schema, err := os.ReadDir(filepath.Join(r.work, "schema"))
	if err != nil {
		return nil, err
	}
	for _, f := range schema {
		add("usr/share/kzfast/"+f.Name(), filepath.Join(r.work, "schema", f.Name()), 0o644)
	}
	pages, err := os.ReadDir(filepath.Join(r.work, "man"))
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(filepath.Join(r.work, "man.gz"), 0o755); err != nil {
		return nil, err
	}
	for _, page := range pages {
		text, err := os.ReadFile(filepath.Join(r.work, "man", page.Name()))
		if err != nil {
			return nil, err
		}
		if text, err = compressed(text); err != nil {
			return nil, err
		}
		file := filepath.Join(r.work, "man.gz", page.Name()+".gz")
		if err := os.WriteFile(file, text, 0o644); err != nil {
			return nil, err
		}
		add("usr/share/man/man1/"+page.Name()+".gz", file, 0o644)
	}
	return list, nil
}

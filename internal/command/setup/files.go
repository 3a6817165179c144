package setup

import (
	"cmp"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Files sets a directory to serve at all paths that are not routed to a backend. It ignores an empty name, and must be
// called after Behind if there is a backend.
func (p *Plan) Files(dir string) error {
	if dir == "" {
		return nil
	}
	info, err := os.Stat(dir)
	switch {
	case err != nil:
		return fmt.Errorf("%w; name the directory that has index.html", err)
	case !info.IsDir():
		return correct(filepath.Dir(dir), "%s is not a directory", dir)
	}
	if i := slices.IndexFunc(p.routes, func(b backEnd) bool { return b.Route == "" && b.HTTP() }); i >= 0 {
		return fmt.Errorf("the files and %s would both take every path; say which paths go to the backend, as in --behind /api,/ws=%s",
			p.routes[i].Connect, strings.TrimSuffix(p.routes[i].Connect, "/"))
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return fmt.Errorf("the working directory cannot be found (%w); name the files by an absolute path", err)
	}
	return p.setRoutes(append([]backEnd{{Name: "files", Type: "directory", Path: "/", Directory: dir}}, p.routes...))
}

// DirectoryURI returns the directory as a file URI for <directory>, where a plain path would be relative to the web
// root.
func (b backEnd) DirectoryURI() string {
	u := url.URL{Scheme: "file", Path: "/" + strings.TrimPrefix(filepath.ToSlash(b.Directory), "/")}
	return u.String()
}

// CheckSecrets returns an error if the served directory contains a private key: one that the user has named, or one
// that will be stored in dir. The gateway would refuse requests for that key, but not for the copies and earlier keys
// that are often kept beside it.
func (p *Plan) CheckSecrets(dir string) error {
	var secrets []string
	for _, files := range p.certificate.Pairs {
		secrets = append(secrets, cmp.Or(files.Key, files.File))
	}
	if p.NeedsKeyFile() || p.Secure() && !p.HasCertificate() {
		secrets = append(secrets, dir)
	}
	if i := slices.IndexFunc(secrets, p.serves); i >= 0 {
		return fmt.Errorf("clients could download the private keys in %s; keep them outside of %s", resolved(secrets[i]), p.back.Directory)
	}
	return nil
}

// serves reports whether clients could download path, because it is in the served directory and not hidden.
func (p *Plan) serves(path string) bool {
	if p.back.Directory == "" {
		return false
	}
	below, err := filepath.Rel(resolved(p.back.Directory), resolved(path))
	return err == nil && (below == "." || !strings.Contains("/"+filepath.ToSlash(below), "/."))
}

// resolved returns the absolute form of path, with symbolic links resolved if the path exists.
func resolved(path string) string {
	if full, err := filepath.Abs(path); err == nil {
		path = full
	}
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	return path
}

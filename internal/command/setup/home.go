package setup

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// [Make] makes the folder that a gateway lives in, as users of
// KAAZING Gateway know it:
//
//	bin/gateway.start                  starts a gateway
//	conf/gateway-config.xml            one gateway
//	conf/cluster-member-1-config.xml   a cluster of two on this machine; there is a second one
//	conf/jaas-config.xml               users, with passwords made for this home
//	log/                               access logs
//	web/extras/                        pages: a start page, demos, samples of configurations
//	web/bridge/                        for KAAZING Gateway's JavaScript client where WebSockets are blocked
//
// All of it runs as it is, without root and without a hosts file. The samples are
// members with a name and addresses of their own.

// Make makes a home in a folder, which may exist, for a kzfast whose path is
// absolute. Where files are in the way it writes nothing and names them all.
func Make(dir, kzfast string) (Passwords, error) {
	p := Passwords{newPassword(), newPassword()}
	files, err := contents(p)
	if err != nil {
		return p, err
	}
	names := slices.Sorted(maps.Keys(files))
	const link = "bin/kzfast"
	var taken []string
	for _, name := range append(names, link) {
		if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
			taken = append(taken, filepath.Join(dir, name))
		}
	}
	if len(taken) > 0 {
		return p, fmt.Errorf("nothing was written, because these files exist:\n  %s", strings.Join(taken, "\n  "))
	}
	for _, name := range names {
		if err := write(filepath.Join(dir, name), files[name]); err != nil {
			return p, err
		}
	}
	return p, errors.Join(
		os.MkdirAll(filepath.Join(dir, "log"), 0o755),
		os.Symlink(kzfast, filepath.Join(dir, link)))
}

func write(path string, f file) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, f.text, f.mode)
}

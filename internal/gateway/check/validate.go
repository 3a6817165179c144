package check

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

// Starting a gateway takes three steps: validating the configuration, building the gateway, and opening its sockets and
// access log. 'kzfast check' runs the first two, and predicts the result of the third. New rules belong in validate,
// which reports line numbers and finds all errors at once.

// A Builder builds the gateway of a configuration as a start does, and discards it.
type Builder func(*conf.Config) error

// validate loads and checks a configuration. own has the diagnostics that apply on any host, and host those that apply
// only on this one. cfg is nil if the file itself is invalid.
func validate(file string, o conf.Options) (cfg *conf.Config, own, host conf.Diagnostics) {
	if cfg, own = conf.Load(file, o); cfg == nil {
		return nil, own, nil
	}
	resolver.Default.Prepare(cfg.HostNames()...)
	if cfg.Inherited() {
		return cfg, own, nil
	}
	names := conf.Remembered(conf.SystemResolver{})
	anywhere, here := cfg.CheckListeners(names)
	own = slices.Concat(own, anywhere, filesAsDirectories(cfg), SecretWarnings(cfg))
	return cfg, own.Distinct(), append(cfg.CheckHost(names), here...).Distinct()
}

// forBuild returns a copy of cfg from which to build a gateway. The copy omits the truststore if its file is missing.
func forBuild(cfg *conf.Config) *conf.Config {
	built := *cfg
	if st := cfg.TrustStore; st != nil && !st.Present {
		built.TrustStore = nil // Validation has already rejected any use that requires it. Relays use the system's roots.
	}
	return &built
}

// filesAsDirectories reports the configured directories that are files, or lie below one.
func filesAsDirectories(cfg *conf.Config) (found conf.Diagnostics) {
	for _, s := range cfg.Services {
		if s.Directory != nil && s.Tolerated == "" && isNoDirectory(s.Directory.Directory) {
			found = append(found, conf.Diagnostic{Pos: s.Pos, Rule: "S-10", Severity: conf.Error, Text: fmt.Sprintf(
				"service %q: <directory> %s is not a directory; name a directory whose files are all public, or serve a single file with an http.response and <kz:body.file>", s.Name, s.Directory.Directory)})
		}
	}
	if dir := cfg.Gateway.BridgeDirectory; dir != "" && isNoDirectory(dir) {
		found = append(found, conf.Diagnostic{Pos: conf.Pos{File: cfg.File}, Rule: "S-10", Severity: conf.Error, Text: fmt.Sprintf(
			"<kz:bridge.directory> %s is not a directory; name web/bridge of 'kzfast init'", dir)})
	}
	if a := cfg.ACME; a != nil && isNoDirectory(a.Storage) {
		if o, _ := Obtaining(cfg); len(o.Hosts) > 0 {
			found = append(found, conf.Diagnostic{Pos: a.Pos, Rule: "T-2", Severity: conf.Error, Text: fmt.Sprintf(
				"<kz:storage> %s is not a directory; name a directory for the certificates", a.Storage)})
		}
	}
	return found
}

// isNoDirectory reports whether path is a file, or lies below one. It is false for a path that merely does not exist.
func isNoDirectory(path string) bool {
	info, err := os.Stat(path)
	return errors.Is(err, syscall.ENOTDIR) || err == nil && !info.IsDir()
}

// predictOpening reports the admin addresses and the access log that a gateway could not open on this host. It does not
// check file permissions, since the gateway may run as another user.
func predictOpening(file string, cfg *conf.Config) conf.Diagnostics {
	found, log := cfg.CheckOperatorAddresses(conf.SystemResolver{}), cfg.Gateway.AccessLog
	if log == "" || log == "stdout" {
		return found
	}
	fault := ""
	if info, err := os.Stat(log); err == nil && info.IsDir() {
		fault = "is a directory; name a file in it"
	} else if logs.IsSocket(log) {
		fault = "is a socket; to reach syslog, log to stdout under systemd, or to a named pipe that 'logger' reads"
	} else if _, err := os.Stat(filepath.Dir(log)); errors.Is(err, fs.ErrNotExist) || isNoDirectory(filepath.Dir(log)) {
		fault = "is in a directory that does not exist; create that"
	}
	if fault != "" {
		found = append(found, conf.Diagnostic{Pos: conf.Pos{File: file}, Rule: "KZ-16", Severity: conf.Error, Text: "<kz:access.log> " + log + " " + fault})
	}
	return found
}

// predictWarnings returns the warnings that a gateway would log when it starts on this host. It skips the directories
// that already have a diagnostic in explained.
func predictWarnings(cfg *conf.Config, explained conf.Diagnostics) (found conf.Diagnostics) {
	for _, s := range cfg.Services {
		if s.Directory == nil || s.Tolerated != "" {
			continue
		}
		if isCommandCenter(cfg, s) && cfg.Gateway.Operators.Realm != nil { // The gateway serves its built-in files.
			continue
		}
		subject := fmt.Sprintf("service %q: <directory> ", s.Name)
		isExplained := slices.ContainsFunc(explained, func(d conf.Diagnostic) bool { return strings.HasPrefix(d.Text, subject) })
		if _, err := os.Stat(s.Directory.Directory); errors.Is(err, fs.ErrNotExist) && !isExplained {
			found = append(found, conf.Diagnostic{Pos: s.Pos, Rule: "S-10", Severity: conf.Warning,
				Text: subject + s.Directory.Directory + " does not exist; requests get 404 until you create it"})
		}
	}
	if err := access.CheckSocketPath(cfg.Gateway.Operators.Socket); err != nil {
		found = append(found, conf.Diagnostic{Pos: conf.Pos{File: cfg.File}, Rule: "KZ-19", Severity: conf.Warning,
			Text: "the gateway would have no admin socket: " + err.Error()})
	}
	return found.OnThisHost(conf.Warning)
}

// isCommandCenter reports whether the directory service s names the Command Center's folder.
func isCommandCenter(cfg *conf.Config, s *conf.Service) bool {
	return s.Directory.Directory == filepath.Join(cfg.WebDir, "commandcenter")
}

// tryBuild reports why build fails. The cause may lie in the files, names or environment of this host.
func tryBuild(file string, cfg *conf.Config, build Builder) conf.Diagnostics {
	err := build(forBuild(cfg))
	if err == nil {
		return nil
	}
	return conf.Diagnostics{{Pos: conf.Pos{File: file}, Rule: "KZ-16", Severity: conf.Error, Text: "the gateway would not start: " + err.Error()}}
}

package gateway

import (
	"errors"
	"io/fs"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/service/httpadapter"
	"github.com/kzfast/kzfast/internal/session/loophttp"
)

// centerFolder is the folder below the web root from which KAAZING Gateway configurations serve the Command Center, the
// admin web UI.
const centerFolder = "commandcenter"

// hasCenter reports whether the directory service c should serve the built-in Command Center, because it names
// KAAZING's commandcenter folder. If that folder exists on disk, its files are served instead.
func (l *services) hasCenter(c *conf.Service) bool {
	dir := c.Directory.Directory
	if dir != filepath.Join(l.cfg.WebDir, centerFolder) {
		return false
	}
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	if l.cfg.Gateway.Operators.Realm == nil {
		l.log.Warn("no command center", "service", c.Name, "reason", "nobody could log in", "remedy", "name the operators' realm in <kz:admin.realm>")
		return false
	}
	return true
}

// proxiesCenter reports whether c forwards its clients to the Command Center at kz:admin.listen.
func (l *services) proxiesCenter(c *conf.Service) bool {
	listen := l.cfg.Gateway.Operators.Listen
	return listen.Port != 0 && slices.ContainsFunc(c.Connects, func(u conf.URI) bool {
		ip, _ := netip.ParseAddr(u.Host)
		return u.Port == listen.Port && (u.Host == listen.Host || u.Host == "localhost" || ip.IsLoopback())
	})
}

// makeCenter makes the directory service s serve the Command Center.
func (l *services) makeCenter(s *service) {
	s.isCenter = true
	s.newHandler = func(a *conf.Accept) (loophttp.Handler, error) {
		c := l.management.NewCommandCenter(a.URI)
		l.centers = append(l.centers, c)
		return httpadapter.New(c, httpadapter.Options{Layout: http1.LayoutDateLast}), nil
	}
}

// openCenters starts serving the Command Centers, and warns of insecure setups.
func (l *services) openCenters() {
	for _, c := range l.centers {
		u := c.URI
		if !u.Secure() && u.Host != "localhost" && u.Host != "127.0.0.1" {
			l.report.Log.Warn("command center without TLS", "uri", u.String(), "reason", "passwords can be read on the way", "remedy", "use an https accept")
		}
		if others, level := sameOrigin(l.list, u); len(others) > 0 {
			l.report.Log.Log(l.lifetime.Ctx, level, "command center beside other pages", "uri", u.String(), "services", strings.Join(others, ", "),
				"reason", "a script on their pages can act as a logged-in operator", "remedy", "give the Command Center its own port")
		}
		l.management.OpenCommandCenter(c)
	}
}

// sameOrigin returns the services that share a web origin with the Command Center at u. Their scripts can act as a
// logged-in operator. level is the log level for reporting them: Info if they only serve files, which are probably the
// operator's own, and otherwise Warn.
func sameOrigin(all []*service, u conf.URI) (names []string, level slog.Level) {
	for _, s := range all {
		if s.newHandler != nil && !s.isCenter && slices.ContainsFunc(s.conf.Accepts, func(a *conf.Accept) bool {
			return a.URI.Scheme == u.Scheme && a.URI.Authority() == u.Authority()
		}) {
			names = append(names, s.conf.Name)
			if s.conf.Type != "directory" {
				level = slog.LevelWarn
			}
		}
	}
	return names, level
}

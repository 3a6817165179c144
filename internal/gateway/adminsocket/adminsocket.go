package gateway

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/util/coalesce"
	"github.com/kzfast/kzfast/internal/util/missing"
)

// An adminSocket keeps the unix socket for the commands of kzfast open. A gateway serves its clients without one, and keeps
// trying: another gateway may give the path up, and a cleaner may remove the file at any time.
type adminSocket struct {
	m    *management
	path string

	socket    *access.Socket // nil until it has been opened
	expected  bool           // this process or the previous one has had the socket, so its lack is an alarm
	taken     bool           // the latest attempt has found another gateway there
	hasProbes bool           // serveWithoutFiles has run
}

// startSocket opens the admin socket. It does not keep the services of an upgrade waiting for a file server.
func (m *management) startSocket() {
	a := &adminSocket{m: m, path: cmp.Or(m.cfg.Gateway.Operators.Socket, access.SocketPath(m.cfg.File)), expected: m.hadSocket}
	if m.upgraded {
		missing.Await(missing.Go(a.start))
	} else {
		a.start()
	}
}

func (a *adminSocket) start() {
	err := a.open()
	if err != nil {
		a.m.log.Warn("no admin socket", "err", err, "remedy", "for the commands of kzfast, give the gateway a folder to write to, or name a path in <kz:admin.socket>")
	}
	a.m.tasks.Go(func() { a.watch(err) })
}

// watch repeats open once a second, until the process stops. err is the result of the first attempt.
func (a *adminSocket) watch(err error) {
	for ; ; err = a.open() {
		if err != nil && a.expected && !a.awaitReturn() {
			return
		}
		select {
		case <-coalesce.After(time.Second):
		case <-a.m.tasks.Ctx.Done():
			return
		}
	}
}

// awaitReturn raises an alarm until open succeeds. It reports false if the process stops first.
func (a *adminSocket) awaitReturn() bool {
	returned := make(chan struct{})
	a.m.missing.Open(a.m.tasks.Ctx, missing.Resource{
		Name: "the admin socket", Remedy: "give the gateway a folder there that only it can write to",
		Open: func() error {
			err := a.open()
			if err == nil {
				close(returned)
			}
			return err
		},
	})
	select {
	case <-returned:
		return true
	case <-a.m.tasks.Ctx.Done():
		return false
	}
}

// open makes sure that the socket is in place. It is no error if another gateway has it.
func (a *adminSocket) open() error {
	opened, err := a.listen()
	wasTaken := a.taken
	a.taken = errors.Is(err, access.ErrBusy)
	switch {
	case opened:
		a.expected = true
		a.m.log.Info("admin socket", "path", a.path)
	case a.taken:
		if !wasTaken {
			a.logTaken()
		}
		return nil
	case err != nil && !a.hasProbes:
		a.hasProbes = true
		a.serveWithoutFiles()
	}
	return err
}

func (a *adminSocket) listen() (opened bool, err error) {
	if a.socket == nil {
		if a.socket, err = a.m.server.ServeSocket(a.m.tasks.Ctx, a.path); err != nil {
			return false, err
		}
		a.m.tasks.Go(a.socket.Wait)
		opened = true
	}
	reopened, err := a.socket.Restore() // also at once, for an inherited socket whose file is gone
	return err == nil && (opened || reopened), err
}

// logTaken reports that another gateway has the socket. The default path derives from the configuration's, so members
// that run one file on one machine share it. With a key, they pass commands on to each other.
func (a *adminSocket) logTaken() {
	level, remedy := slog.LevelInfo, "none if another member runs this file: commands go to that one, and reach this one with --member"
	if c := a.m.cfg.Cluster; c == nil || a.m.cfg.Gateway.Operators.Socket != "" {
		level, remedy = slog.LevelWarn, "if both gateways are meant to run, give each its own path in <kz:admin.socket>; otherwise stop the other one"
	} else if len(c.Keys) == 0 {
		remedy += " if the cluster has a key"
	}
	a.m.log.Log(context.Background(), level, "admin socket taken", "path", a.path, "remedy", remedy)
}

// serveWithoutFiles answers 'kzfast healthcheck' while there can be no socket at the path.
func (a *adminSocket) serveWithoutFiles() {
	l, err := access.ListenForProbes(a.path)
	if err != nil {
		a.m.log.Debug("no socket for probes", "err", err)
		return
	}
	a.m.tasks.Go(a.m.server.ServeProbes(a.m.tasks.Ctx, l, false))
}

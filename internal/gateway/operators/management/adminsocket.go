package management

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin"
	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/util/missing"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// This file keeps the Unix socket for the kzfast command open. If the socket cannot be opened, the gateway
// still serves its clients and keeps retrying: another gateway may release the path, and a tmp cleaner may remove the
// file at any time.

// SocketOptions is what [StartSocket] needs.
type SocketOptions struct {
	Config    *conf.Config
	Server    *admin.Server
	Log       *slog.Logger
	Tasks     *tasks.Group       // the socket closes when this group stops
	Missing   *missing.Resources // raises the alarm for a lost socket
	Inherited bool               // the previous process had a socket
}

// A watcher opens the admin socket and reopens it when it is lost. Its attempts never overlap.
type watcher struct {
	SocketOptions
	path string

	socket    *access.Socket // nil until it has been opened
	expected  bool           // this process or the previous one has had the socket, so its absence raises an alarm
	taken     bool           // the latest attempt found another gateway listening at the path
	hasProbes bool           // serveWithoutFiles has run
}

// StartSocket returns after the first attempt to open the socket, and watches it from then on.
func StartSocket(o SocketOptions) {
	k := &watcher{SocketOptions: o, path: cmp.Or(o.Config.Gateway.Operators.Socket, access.SocketPath(o.Config.File)), expected: o.Inherited}
	err := k.open()
	if err != nil {
		k.Log.Warn("no admin socket", "err", err, "remedy", "for the commands of kzfast, give the gateway a folder to write to, or name a path in <kz:admin.socket>")
	}
	k.Tasks.Go(func() { k.watch(err) })
}

// watch repeats open once a second, until the process stops. err is the result of the first attempt.
func (k *watcher) watch(err error) {
	for ; ; err = k.open() {
		if err != nil && k.expected && !k.awaitRecovery() {
			return
		}
		select {
		case <-tasks.AfterAligned(time.Second):
		case <-k.Tasks.Ctx.Done():
			return
		}
	}
}

// awaitRecovery raises an alarm until open succeeds. It reports false if the process stops first.
func (k *watcher) awaitRecovery() bool {
	returned := make(chan struct{})
	k.Missing.Open(k.Tasks.Ctx, missing.Resource{
		Name: "the admin socket", Remedy: "give the gateway a folder there that only it can write to",
		Open: func() error {
			err := k.open()
			if err == nil {
				close(returned)
			}
			return err
		},
	})
	select {
	case <-returned:
		return true
	case <-k.Tasks.Ctx.Done():
		return false
	}
}

// open makes sure that the admin socket exists. It returns nil if another gateway is listening at the path.
func (k *watcher) open() error {
	opened, err := k.listen()
	wasTaken := k.taken
	k.taken = errors.Is(err, access.ErrBusy)
	switch {
	case opened:
		k.expected = true
		k.Log.Info("admin socket", "path", k.path)
	case k.taken:
		if !wasTaken {
			k.logTaken()
		}
		return nil
	case err != nil && !k.hasProbes:
		k.hasProbes = true
		k.serveWithoutFiles()
	}
	return err
}

func (k *watcher) listen() (opened bool, err error) {
	if k.socket == nil {
		if k.socket, err = k.Server.ServeSocket(k.Tasks.Ctx, k.path); err != nil {
			return false, err
		}
		k.Tasks.Go(k.socket.Wait)
		opened = true
	}
	reopened, err := k.socket.Restore() // also right after opening, since an inherited socket's file may be gone
	return err == nil && (opened || reopened), err
}

// logTaken logs that another gateway is listening at the admin socket's path. The default path derives from the
// configuration file's path, so members that run the same file on one machine share it. With a cluster key, they
// forward commands to each other.
func (k *watcher) logTaken() {
	level, remedy := slog.LevelInfo, "none if another member runs this file: commands go to that one, and reach this one with --member"
	if c := k.Config.Cluster; c == nil || k.Config.Gateway.Operators.Socket != "" {
		level, remedy = slog.LevelWarn, "if both gateways are meant to run, give each its own path in <kz:admin.socket>; otherwise stop the other one"
	} else if len(c.Keys) == 0 {
		remedy += " if the cluster has a key"
	}
	k.Log.Log(context.Background(), level, "admin socket taken", "path", k.path, "remedy", remedy)
}

// serveWithoutFiles serves 'kzfast healthcheck' on a fallback socket when none can be created at the path.
func (k *watcher) serveWithoutFiles() {
	l, err := access.ListenForProbes(k.path)
	if err != nil {
		k.Log.Debug("no socket for probes", "err", err)
		return
	}
	k.Tasks.Go(k.Server.ServeProbes(k.Tasks.Ctx, l, false))
}

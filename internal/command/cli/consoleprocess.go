package cli

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// A link opens the Command Center.
type link struct {
	api.Invitation
	PID int `json:"pid,omitempty"` // of the background process that serves it; 0 if the member does
}

// startConsole starts the background process that serves the Command Center, and returns its link. The process has
// none of this command's standard streams, so a pipe or an SSH session ends with the command.
func startConsole(socket string, own bool) (l link, err error) {
	program, err := os.Executable()
	if err != nil {
		return l, err
	}
	if socket, err = filepath.Abs(socket); err != nil {
		return l, err
	}
	cmd := exec.Command(program, "commandcenter", "--socket", socket, "--serve")
	if !own {
		cmd.Args = append(cmd.Args, "--print")
	}
	cmd.Dir = "/"
	detach(cmd)
	out, err := cmd.StdoutPipe()
	if err != nil {
		return l, err
	}
	if err := cmd.Start(); err != nil {
		return l, err
	}
	var started consoleStart
	if err = json.NewDecoder(out).Decode(&started); err == nil && started.Error != "" {
		err = errors.New(started.Error)
	}
	if err != nil {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		return l, err
	}
	return link{started.Invitation, cmd.Process.Pid}, nil
}

// A consoleStart is all that the background process writes: its link, or why it has none.
type consoleStart struct {
	Invitation api.Invitation
	Error      string
}

// serveConsole is the background process.
func serveConsole(t *talk, own bool) error {
	console, err := access.OpenConsole(t.ctx, access.ConsoleOptions{Socket: t.socket, Own: own, Sockets: func() (list []string) {
		for _, dir := range append(socketFolders(), access.SocketFolder(), filepath.Dir(t.socket)) {
			live, _ := answering(dir)
			list = append(list, live...)
		}
		return list
	}})
	if err != nil {
		return t.printJSON(consoleStart{Error: err.Error()})
	}
	if err := t.printJSON(consoleStart{Invitation: *console.Invitation}); err != nil {
		return err
	}
	console.Wait()
	return nil
}

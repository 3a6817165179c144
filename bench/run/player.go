package run

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"

	"github.com/kzfast/kzfast/bench/load"
)

// A player is a load generator that keeps its connections and plays a round on request.
type player struct {
	cmd     *exec.Cmd
	next    io.Writer
	results *json.Decoder
	err     error // the first; no round follows it
}

// startPlayer returns after the warm-up round. An error is reported by play.
func (b *Bench) startPlayer(ctx context.Context, o load.Options) *player {
	cmd := b.loadCommand(ctx, o, "-rounds")
	cmd.Stderr = b.Log
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := cmp.Or(inErr, outErr); err != nil {
		return &player{err: err}
	}
	if err := cmd.Start(); err != nil {
		return &player{err: err}
	}
	p := &player{cmd: cmd, next: in, results: json.NewDecoder(out)}
	_, p.err = p.result()
	return p
}

func (p *player) play() (*load.Result, error) { return p.playWith("") }

// playWith requests a round with a line of input for the generator.
func (p *player) playWith(line string) (r *load.Result, err error) {
	if p.err == nil {
		_, p.err = io.WriteString(p.next, line+"\n")
	}
	if p.err == nil {
		r, p.err = p.result()
	}
	return r, p.err
}

func (p *player) result() (*load.Result, error) {
	r := new(load.Result)
	if err := p.results.Decode(r); err != nil {
		return nil, fmt.Errorf("load: %w", err)
	}
	switch {
	case r.Error != "":
		return r, errors.New(r.Error)
	case r.Options.Flood > 0 && r.Handshakes == 0:
		return r, errors.New("the server answered no handshake of the storm")
	case r.Options.Mode != load.Hold && (r.Messages == 0 || r.ServerCPU == 0):
		return r, errors.New("no response, or none from the process that was measured")
	}
	return r, nil
}

func (p *player) stop() {
	if p.cmd != nil {
		_ = p.cmd.Process.Kill()
		_ = p.cmd.Wait()
	}
}

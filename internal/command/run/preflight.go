package run

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/gateway/reload/dryrun"
	"github.com/kzfast/kzfast/internal/snapshot/formats"
	"github.com/kzfast/kzfast/internal/util/panics"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

// preflightTimeout is the timeout for loading and checking a configuration, in a preflight or an in-place reload.
const preflightTimeout = 30 * time.Second

// PreflightFlag is the command-line flag that makes kzfast call [Preflight]. Its value is the snapshot format of the
// running process, or 1 from release 1.9.0, which writes version 5.
const PreflightFlag = "rehearse"

// A configError is the error for an invalid configuration. Its text is the output of 'kzfast check'.
type configError string

func (f configError) Error() string { return strings.TrimSpace(string(f)) }

// runPreflight runs the preflight of a binary upgrade: program builds a gateway from the configuration, in a separate
// process. With a [configError] error, the plan is returned too, and holds the files that were read. o are the options
// of this process.
func runPreflight(ctx context.Context, program string, o Options) (*dryrun.Plan, error) {
	if err := resolver.Default.Export(); err != nil { // the upgrade that may follow relies on this export too
		return nil, err
	}
	o.reenterWorkDir()
	within, cancel := context.WithTimeout(ctx, preflightTimeout)
	defer cancel()
	cmd := exec.CommandContext(within, program, append(os.Args[1:], fmt.Sprintf("--%s=%d", PreflightFlag, formats.State.Writes))...)
	cmd.WaitDelay = time.Second // a child of the program may keep its output open
	if conf.IsStream(o.Config) {
		cmd.Stdin = bytes.NewReader(o.Reading.Text)
	}
	var out, problem bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &problem
	err := cmd.Run()
	next := new(dryrun.Plan)
	hasPlan := json.Unmarshal(out.Bytes(), next) == nil && next.Release != ""
	var failed *exec.ExitError
	switch {
	case ctx.Err() != nil:
		return nil, errStopping
	case within.Err() != nil:
		return nil, fmt.Errorf("%s did not check the configuration within %v", program, preflightTimeout)
	case hasPlan && next.Faults != "":
		return next, configError(next.Faults)
	case errors.As(err, &failed):
		return nil, fmt.Errorf("%s cannot take over from release %s (%w): %s", program, o.Version, err, reasonIn(problem.Bytes()))
	case err != nil:
		return nil, fmt.Errorf("%s cannot be started: %w", program, err)
	case !hasPlan:
		return nil, fmt.Errorf("%s is not a kzfast binary that can take over", program)
	}
	return next, nil
}

// reasonIn returns the line of a program's error output that says why it failed: the first line, or the last if the
// output begins with a usage message.
func reasonIn(output []byte) string {
	text := strings.TrimSpace(string(output))
	if strings.HasPrefix(text, "Usage:") {
		return text[strings.LastIndexByte(text, '\n')+1:]
	}
	line, _, _ := strings.Cut(text, "\n")
	return line
}

// Preflight is the child's side of the preflight. It checks the snapshot format and the configuration, and writes the
// plan to standard output as JSON.
func Preflight(format int, o Options) error {
	if err := formats.State.Known(byte(format)); err != nil {
		// Keep the message on one line, because the parent process reports only the first.
		lastWords(fmt.Sprintf("release %s cannot take over: %v; upgrade through an intermediate release, or drain the member and restart it with the new binary\n", o.Version, err))
		return ErrReported
	}
	if err := o.locate(nil); err != nil {
		return err
	}
	if conf.IsStream(o.Config) { // the running gateway has consumed the stream, and pipes its text to us
		o.Config = "/dev/stdin"
	}
	o.Reading.Files = make(conf.Files)
	resolver.Default.Import()
	cfg, loaded := check.Load(o.Config, o.Reading)
	var next *dryrun.Plan
	var err error
	if cfg != nil {
		review(context.Background(), new(panics.Catcher), cfg, loaded)
		next, err = gateway.PlanUpgrade(cfg, o.Version)
	}
	if next == nil {
		next = &dryrun.Plan{Release: o.Version, Config: o.Reading.Files, Faults: faultsOf(o.Config, o.Reading, err)}
	}
	return json.NewEncoder(os.Stdout).Encode(next)
}

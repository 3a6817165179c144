package run

import (
	"context"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/bench/conf"
)

// membersWarmup is the least that three members get: their clients have taken turns a few times by then. The first
// messages of a connection cost more than others.
const membersWarmup = time.Second

// threeMembers turns the command of one member into that of three, which are measured together: they are the
// children of a shell.
func (b *Bench) threeMembers(args []string) ([]string, error) {
	for i := range conf.Members {
		if err := b.renewCopy(fmt.Sprint("member", i+1), args[0], ""); err != nil {
			return nil, err
		}
	}
	return append([]string{"sh", "-c", `for member in 1 2 3; do "$0$member" -D member=$member "$@" & done; wait`, b.copyOf("member")}, args[1:]...), nil
}

// killMembers ends three members at once, as those that end in order take leave of one another for seconds. Only their
// shell is waited for, so their addresses tell when they are gone.
func (p *process) killMembers() { p.killAndRelease(conf.Members...) }

// killAndRelease kills the process group, and waits until nothing accepts on addrs.
func (p *process) killAndRelease(addrs ...string) {
	p.signal(syscall.SIGKILL)
	p.stop()
	end := time.Now().Add(10 * time.Second)
	for _, addr := range addrs {
		for time.Now().Before(end) {
			c, err := net.Dial("tcp", addr)
			if err != nil {
				break
			}
			c.Close()
			time.Sleep(10 * time.Millisecond)
		}
	}
}

// formed waits until each member knows the services of all, by their common log.
func (p *process) formed(ctx context.Context) error {
	var targets []string
	for _, m := range conf.Members {
		targets = append(targets, "ws://"+m+"/echo")
	}
	if err := p.awaitLog(ctx, "target list: ["+strings.Join(targets, ", ")+"]", len(conf.Members)); err != nil {
		return fmt.Errorf("the members do not find one another: %w", err)
	}
	return nil
}

// awaitLog waits until the process has logged want at least n times.
func (p *process) awaitLog(ctx context.Context, want string, n int) error {
	for end := time.Now().Add(time.Minute); ctx.Err() == nil && time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		text, err := os.ReadFile(p.log)
		if err != nil {
			return err
		}
		if strings.Count(string(text), want) >= n {
			return nil
		}
	}
	return fmt.Errorf("%s lacks %q", p.log, want)
}

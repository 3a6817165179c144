// Command crowd is clients of a cluster that stay and return when they lose their member. It
// prints a [load.Census] as JSON when all are in, and again each time all have returned, until
// it is ended.
//
//	crowd -doors 127.0.1.1:8000,127.0.1.2:8000 -host example.com:8000 -path /echo -clients 18000
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/bench/load"
)

func main() {
	o := load.SwarmOptions{Cookies: true, AtOnce: 250, DoorTime: time.Minute, MemberTime: time.Minute}
	flag.Func("doors", "`addresses` of the balancer, separated by commas", func(s string) error {
		for at := range strings.SplitSeq(s, ",") {
			door, err := netip.ParseAddrPort(at)
			if err != nil {
				return err
			}
			o.Doors = append(o.Doors, door)
		}
		return nil
	})
	flag.StringVar(&o.Host, "host", "", "Host header for the balancer")
	flag.StringVar(&o.Path, "path", "/", "path of the balancer URI")
	flag.IntVar(&o.Clients, "clients", 100, "clients")
	rate := flag.Int("rate", 0, "clients that arrive each second; 0 is as fast as they get in")
	flag.Parse()
	if err := stay(o, *rate); err != nil {
		fmt.Fprintln(os.Stderr, "crowd:", err)
		os.Exit(1)
	}
}

func stay(o load.SwarmOptions, rate int) error {
	s, err := load.NewSwarm(o)
	if err != nil {
		return err
	}
	defer s.Close()
	// Clients elsewhere would not wait for the members' processor time. Only root may say so.
	_ = syscall.Setpriority(syscall.PRIO_PROCESS, syscall.Gettid(), -15)
	if rate > 0 {
		err = s.Arrive(o.Clients, rate, time.Hour)
	} else {
		err = s.Enter(o.Clients, time.Hour)
	}
	if err != nil {
		return err
	}
	out := json.NewEncoder(os.Stdout)
	for {
		if err := out.Encode(s.Census()); err != nil {
			return err
		}
		for _, all := range []bool{false, true} { // somebody has lost his member, then all are back
			if _, err := s.Until(24*time.Hour, func() bool { return (s.Inside() == o.Clients) == all }); err != nil {
				return err
			}
		}
	}
}

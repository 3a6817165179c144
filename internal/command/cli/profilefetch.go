package cli

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/google/pprof/profile"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/util/profiles"
)

const (
	// memberLabel is the pprof label that names the member of each sample.
	memberLabel = "member"
	// memberComment is the prefix of the profile comment that holds a member's total.
	memberComment = "Member "
	// maxProfileBytes bounds what is held in memory. Only a long trace of a busy member comes near it.
	maxProfileBytes = 256 << 20
)

// fetch takes the profile of one member.
func (p *profileRequest) fetch(g *gateway, member string) ([]byte, error) {
	ctx, watchdog := profiles.Watch(g.ctx, time.Duration(p.seconds)*time.Second+patience)
	defer watchdog.Stop()
	q := url.Values{"member": {member}}
	if p.seconds > 0 {
		q.Set("seconds", strconv.Itoa(p.seconds))
	}
	r, err := g.open(ctx, http.MethodGet, apiPath+"profiles/"+p.kind.Name, q, nil)
	if f, ok := errors.AsType[*Failure](err); ok && f.Status == Unreached && ctx.Err() == nil {
		return nil, fail(Unreached, "%v; a profile ends if the gateway is stopped or upgraded meanwhile", err)
	}
	if err != nil {
		return nil, err
	}
	defer r.Body.Close()
	data, err := io.ReadAll(io.LimitReader(watchdog.Reader(r.Body), maxProfileBytes+1))
	switch {
	case err != nil:
		return nil, fail(Unreached, "%s: the profile was cut off: %v", g.name, err)
	case len(data) > maxProfileBytes:
		return nil, fail(No, "the profile is larger than %d MiB; record fewer --seconds", maxProfileBytes>>20)
	}
	return data, nil
}

func (p *profileRequest) fetchParsed(g *gateway, member string) (*profile.Profile, error) {
	data, err := p.fetch(g, member)
	if err != nil {
		return nil, err
	}
	parsed, err := profile.ParseData(data)
	if err != nil {
		return nil, fail(No, "the profile is invalid: %s", clean(err.Error()))
	}
	return parsed, nil
}

// fetchAll profiles the members over the same period. With --member all, it merges the profiles that arrive.
func (p *profileRequest) fetchAll(t *talk, members []api.Member) (_ *profile.Profile, missing []api.Missing, _ error) {
	if p.member != "all" {
		one, err := p.fetchParsed(t.gateway, members[0].ID)
		return one, nil, err
	}
	parts, errs := make([]*profile.Profile, len(members)), make([]error, len(members))
	var all sync.WaitGroup
	for i, m := range members {
		all.Go(func() { parts[i], errs[i] = p.fetchParsed(t.gateway, m.ID) })
	}
	all.Wait()
	status := No
	for i, m := range members {
		if errs[i] == nil {
			labelMember(parts[i], clean(t.called(m.ID)))
			continue
		}
		missing = append(missing, api.Missing{Member: m.ID, Reason: errs[i].Error()})
		if f, ok := errors.AsType[*Failure](errs[i]); ok {
			status = f.Status
		}
	}
	if parts = slices.DeleteFunc(parts, func(p *profile.Profile) bool { return p == nil }); len(parts) == 0 {
		return nil, missing, fail(status, "no member sent a profile")
	}
	merged, err := mergeProfiles(parts)
	return merged, missing, err
}

// labelMember marks every sample with the member's name, and adds the member's total as a comment, which pprof prints.
func labelMember(p *profile.Profile, name string) {
	p.SetLabel(memberLabel, []string{name})
	shown, err := p.SampleIndexByName("")
	if err != nil || shown < 0 {
		return
	}
	var total int64
	for _, s := range p.Sample {
		total += s.Value[shown]
	}
	text := strconv.FormatInt(total, 10)
	switch p.SampleType[shown].Unit {
	case "nanoseconds":
		text = time.Duration(total).Round(time.Millisecond).String()
	case "bytes":
		text = fmt.Sprintf("%.2fMB", float64(total)/(1<<20)) // pprof's "MB" means MiB
	}
	p.Comments = append(p.Comments, memberComment+name+": "+text)
}

// mergeProfiles merges profiles that were taken concurrently. The duration of the result is the longest one, not the
// sum.
func mergeProfiles(parts []*profile.Profile) (*profile.Profile, error) {
	merged, err := profile.Merge(parts)
	if err != nil {
		return nil, fail(No, "the profiles cannot be merged: %v", err)
	}
	merged.DurationNanos = 0
	for _, p := range parts {
		merged.DurationNanos = max(merged.DurationNanos, p.DurationNanos)
	}
	return merged, nil
}

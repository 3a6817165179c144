package reverse

import (
	"bytes"
	"slices"
	"strings"
)

// These limits bound the work that one bind request can cause.
const (
	maxNames      = 1000
	maxProofs     = 8 * maxNames
	maxCandidates = 1000 // the most names searched for a "closest match" hint; later names in a request get fewer
)

// applyBind authorizes the last bind request, replies to it, and resets the streams of names that the peer may not
// bind.
func (k *outerLink) applyBind(logNew bool) error {
	if k.lastBind == nil {
		return nil
	}
	req, err := k.parseBind()
	if err != nil {
		return err
	}
	o, before := k.shard.outer, k.bound
	k.bound, k.results, k.proofs = make(map[*OuterName]bool), nil, nil
	refusals, allowed := k.authorizeAll(req.Proofs)
	for i, want := range req.Names {
		n, refusal := o.names[want.Name], UnknownName
		if n != nil {
			refusal = refusals[n.index]
		}
		result := bindResult{Name: want.Name}
		switch {
		case refusal == authorized:
			k.bound[n] = !want.Closed
		case n == nil && slices.ContainsFunc(allowed, func(parent string) bool { return req.covers(parent, want.Name) }):
			continue // no refusal: clients of this path are served through its bound parent name
		default:
			result.Refused = refusal.explain(truncate(want.Name), allowed[:min(len(allowed), maxCandidates/(i+1))])
			o.recordRefusal(want.Name, &k.peer, refusal, result.Refused)
		}
		k.results = append(k.results, result)
	}
	if logNew {
		k.logNewNames(before)
	}
	k.resetUnauthorized(refusals)
	k.sendBindReply()
	if len(k.bound) == 0 && len(k.streams) == 0 {
		return errNoName
	}
	k.stateChanged()
	return nil
}

func (k *outerLink) parseBind() (req bindRequest, err error) {
	err = frame{typ: typeBind, payload: k.lastBind}.decode(typeBind, &req)
	req.Proofs, req.Names = req.Proofs[:min(len(req.Proofs), maxProofs)], req.Names[:min(len(req.Names), maxNames)]
	return req, err
}

// covers reports whether the request contains parent, and name is a path below it.
func (r *bindRequest) covers(parent, name string) bool {
	return strings.HasPrefix(name, parent+"/") && slices.ContainsFunc(r.Names, func(other bindName) bool { return other.Name == parent })
}

// authorizeAll returns the decision for each name of the gateway, by index, and the URIs that the peer may bind. For
// each key that the peer has proved, it adds this gateway's own proof to k.proofs.
func (k *outerLink) authorizeAll(proofs [][]byte) (refusals []Refusal, allowed []string) {
	for _, n := range k.shard.outer.opts.Names {
		keys := k.provenKeys(n, proofs)
		for _, key := range keys {
			k.proofs = key.appendProof(k.proofs, roleOuter, k.peerNonce)
		}
		refusals = append(refusals, n.authorize(&k.peer, keys))
		if refusals[n.index] == authorized {
			allowed = append(allowed, n.URI)
		}
	}
	return refusals, allowed
}

func (k *outerLink) provenKeys(n *OuterName, proofs [][]byte) []Key {
	return slices.DeleteFunc(slices.Clone(n.Keys), func(key Key) bool { return !key.verify(proofs, roleInner, k.nonce) })
}

func (k *outerLink) logNewNames(before map[*OuterName]bool) {
	log := &k.shard.outer.log
	if len(before) == 0 && len(k.bound) > 0 && log.allow("opened", k.inner.Instance) {
		log.reset("closed", k.inner.Instance)
		log.Info("tunnel opened", "member", k.inner.Member, "addr", k.peer.Addr.String(), "release", k.inner.Release)
	}
	for n := range k.bound {
		if _, was := before[n]; !was && log.allow("bound", k.inner.Instance, n.URI) {
			log.Info("name bound", "name", n.Label, "member", k.inner.Member, "addr", k.peer.Addr.String())
		}
	}
}

func (k *outerLink) resetUnauthorized(refusals []Refusal) {
	for _, n := range k.shard.outer.opts.Names {
		if refusals[n.index] == authorized || k.clients[&n.Name] == 0 {
			continue
		}
		for _, s := range k.streams {
			if s.name == &n.Name && s.waiter != nil {
				s.waiter.requeue()
			} else if s.name == &n.Name {
				s.conn.Fail(errTunnelLost)
			}
		}
	}
}

// sendBindReply sends the reply to the last bind request, unless the peer has the same one already.
func (k *outerLink) sendBindReply() {
	if k.lastBind == nil {
		return
	}
	o := k.shard.outer
	reply := bindReply{Loop: k.loop.Index(), Loops: len(o.shards), Proofs: k.proofs, Names: k.results}
	if len(k.bound) > 0 {
		reply.Members = *o.members.Load()
	}
	for i, r := range reply.Names {
		reply.Names[i].Others = r.isBound() && k.hasOthers(o.names[r.Name])
	}
	if f := jsonFrame(typeBindReply, reply); !bytes.Equal(f.payload, k.lastReply) {
		k.lastReply = f.payload
		k.send(f)
	}
}

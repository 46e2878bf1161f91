package owner

import (
	"errors"

	"gregor/internal/base/health"
)

// refusal is a reason why this cluster does not own its prefix in the remote store, with the health
// problem to report for it. The zero value means no refusal.
type refusal struct {
	cause   error
	problem health.Kind
}

// refusals lists specific errors before the general errors that they wrap, because the first match
// wins.
var refusals = []refusal{
	{ErrCopiedFiles, health.RemoteClusterBehind},
	{ErrElsewhere, health.RemoteClusterBehind},
	{errNoToken, health.RemoteClusterBehind},
	{errNotAdmitted, health.RemoteClusterBehind},
	{ErrBehind, health.RemoteClusterBehind},
	{ErrNotOwner, health.RemotePrefixNotOwned},
	{ErrUnreadable, health.RemotePrefixNotOwned},
	{ErrOtherStore, health.RemotePrefixNotOwned},
}

func refusalOf(err error) refusal {
	for _, r := range refusals {
		if errors.Is(err, r.cause) {
			return r
		}
	}
	return refusal{}
}

func isForeign(err error) bool { return refusalOf(err) != refusal{} }

// IsRefusal reports whether an error of Allow means that this cluster does not own its prefix in
// the remote store. It returns false if the store has merely failed.
func IsRefusal(err error) bool {
	return isForeign(err) || errors.Is(err, ErrNotYet) || errors.Is(err, ErrClusterUnknown)
}

// report updates the node's health problems with err, the result of Allow. It also logs each change
// in the reason why this cluster does not own its prefix in the remote store. Failures of the store
// itself are ignored, because they say nothing about ownership.
func (g *Guard) report(err error) {
	if err != nil && !isForeign(err) {
		return
	}
	before := g.reported
	now := refusalOf(err)
	g.reported = now
	if err != nil {
		g.Board.Set(now.problem, "", err.Error())
	}
	if now == before {
		return
	}
	if before.problem != "" && before.problem != now.problem {
		g.Board.Clear(before.problem, "")
	}
	switch now.problem {
	case health.RemoteClusterBehind:
		g.Log.Error("this cluster is behind its remote store and does not own it, so it only reads there; "+
			"if it is not a copy of a cluster that is still in use, run gregor tiered claim", "error", err)
	case health.RemotePrefixNotOwned:
		g.Log.Error("this cluster does not own its place in the remote store, so it neither copies nor deletes there; "+
			"correct the address, or take the place over with gregor tiered restore or gregor tiered claim", "error", err)
	default:
		g.Log.Info("this cluster now owns its place in the remote store", "store", g.Store.String(), "prefix", g.Prefix)
	}
}

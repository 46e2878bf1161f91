package server

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/words"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Clients choose their ids, so the list of old clients has limits.
const (
	maxOldUses  = 1000
	maxOldHosts = 5 // for each OldUse
	maxIDBytes  = 100
	// otherClients replaces the client id once the list is full.
	otherClients = "(others)"
)

// An entry leaves the list of old clients this long after its last request.
const (
	servedLasts  = time.Hour
	refusedLasts = 5 * time.Minute
)

// ServesOld reports whether old.clients.enable is true.
func (s *Server) ServesOld() bool { return s.limits.Load().servesOld }

// admitOld handles a request outside its API's usual versions. It returns nil if the request has an
// old version that is served. api is nil if the key is unknown.
func (c *Conn) admitOld(api *API, h wire.RequestHeader, size int) error {
	refusal := &unsupportedError{key: h.Key, version: h.Version, size: size, clientID: h.ClientID}
	if api == nil || !api.IsOld(h.Version) || refusal.isZooKeeper() {
		return refusal
	}
	refusal.old = !c.server.ServesOld()
	// A client that has not logged in must not be able to fill the list, or to raise an alert.
	if !c.mustLogIn() {
		use := OldUse{ClientID: printableID(h.ClientID), Key: h.Key, Version: h.Version, Refused: refusal.old}
		c.server.oldClients.note(use, strings.TrimPrefix(c.host, "/"), time.Now())
	}
	if refusal.old {
		return refusal
	}
	if api.Key == kmsg.Produce {
		c.budget.isOldProducer = true
	}
	return nil
}

func printableID(id string) string { return words.Printable(id, maxIDBytes) }

// OldUse says that a client id has sent an old version of a request.
type OldUse struct {
	ClientID     string
	Key, Version int16
	Refused      bool
}

type oldActivity struct {
	requests int64
	last     time.Time
	hosts    []string // the most recent hosts
}

// oldClients lists the recent uses of old request versions. It takes no other lock under its own.
type oldClients struct {
	mu     sync.Mutex
	uses   map[OldUse]*oldActivity
	pruned time.Time
}

func (o *oldClients) note(use OldUse, host string, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.prune(now)
	if len(o.uses) >= maxOldUses && o.uses[use] == nil {
		use.ClientID = otherClients
	}
	a := o.uses[use]
	if a == nil {
		if o.uses == nil {
			o.uses = map[OldUse]*oldActivity{}
		}
		use.ClientID = strings.Clone(use.ClientID) // it may share the memory of a request
		a = new(oldActivity)
		o.uses[use] = a
	}
	a.requests++
	a.last = now
	if !slices.Contains(a.hosts, host) {
		a.hosts = append(a.hosts[max(len(a.hosts)+1-maxOldHosts, 0):], host)
	}
}

// prune removes the expired entries, at most once a second. o.mu is held.
func (o *oldClients) prune(now time.Time) {
	if now.Sub(o.pruned) < time.Second {
		return
	}
	o.pruned = now
	maps.DeleteFunc(o.uses, func(use OldUse, a *oldActivity) bool {
		idle := now.Sub(a.last)
		return idle > servedLasts || use.Refused && idle > refusedLasts
	})
}

// recent returns a copy of the list.
func (o *oldClients) recent(now time.Time) map[OldUse]oldActivity {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.prune(now)
	all := make(map[OldUse]oldActivity, len(o.uses))
	for use, a := range o.uses {
		all[use] = oldActivity{a.requests, a.last, slices.Clone(a.hosts)}
	}
	return all
}

// CountOldRequests adds the number of requests of each recent use of an old version to counts.
func (s *Server) CountOldRequests(counts map[OldUse]int64) {
	for use, a := range s.oldClients.recent(time.Now()) {
		counts[use] += a.requests
	}
}

// report reports one problem for each client id that was served, and for each that was refused.
func (o *oldClients) report(report health.Report) {
	requests := map[health.Problem][]string{}
	hosts := map[health.Problem][]string{}
	for use, a := range o.recent(time.Now()) {
		p := health.Problem{Kind: health.OldClient, Subject: "client " + cmp.Or(use.ClientID, "without an id")}
		if use.Refused {
			p.Kind = health.OldClientRefused
		}
		requests[p] = append(requests[p], fmt.Sprintf("%s version %d", kmsg.NameForKey(use.Key), use.Version))
		hosts[p] = append(hosts[p], a.hosts...)
	}
	list := func(items []string) string {
		slices.Sort(items)
		return strings.Join(slices.Compact(items), ", ")
	}
	for p := range requests {
		p.Detail = list(requests[p]) + " from " + list(hosts[p])
		report(p)
	}
}

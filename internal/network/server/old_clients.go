package server

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/network/refusal"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ServesOld reports whether old.clients.enable is true.
func (s *Server) ServesOld() bool { return s.limits.Load().servesOld }

// admitOld handles a request outside its API's usual versions. It returns nil if the request has an
// old version that is served. api is nil if the key is unknown.
func (c *Conn) admitOld(api *API, h wire.RequestHeader, size int) error {
	unsupported := &unsupportedError{key: h.Key, version: h.Version, size: size, clientID: h.ClientID}
	if api == nil || !api.IsOld(h.Version) || unsupported.isZooKeeper() {
		return unsupported
	}
	if !c.server.ServesOld() {
		unsupported.old = true
		return unsupported
	}
	// A client that has not logged in must not be able to raise an alert.
	if !c.mustLogIn() {
		c.server.servedOld.Note(c.oldRequest(h.Key, h.Version, ""), time.Now())
	}
	if api.Key == kmsg.Produce {
		c.budget.isOldProducer = true
	}
	return nil
}

func (c *Conn) oldRequest(key, version int16, message string) refusal.Event {
	k := refusal.Key{Reason: refusal.OldClient, ClientID: c.clientID, User: c.principal, Request: kmsg.NameForKey(key), Version: version}
	return refusal.Event{Key: k, Host: c.host, Message: message}
}

// OldRequests returns the uses of old request versions that were served in the last hour, and those
// that were refused in the last minutes.
func (s *Server) OldRequests() (served, refused []refusal.Row) {
	now := time.Now()
	refused = slices.DeleteFunc(s.refusals.Rows(now), func(r refusal.Row) bool {
		return r.Reason != refusal.OldClient || now.Sub(r.Last) > refusal.Recent
	})
	return s.servedOld.Rows(now), refused
}

// reportOldClients reports one problem for each client id in rows.
func reportOldClients(report health.Report, kind health.Kind, rows []refusal.Row) {
	requests := map[string][]string{}
	hosts := map[string][]string{}
	for _, r := range rows {
		client := "client " + cmp.Or(r.ClientID, "without an id")
		requests[client] = append(requests[client], fmt.Sprintf("%s version %d", r.Request, r.Version))
		hosts[client] = append(hosts[client], r.Hosts...)
	}
	list := func(items []string) string {
		slices.Sort(items)
		return strings.Join(slices.Compact(items), ", ")
	}
	for client := range requests {
		report(health.Problem{Kind: kind, Subject: client, Detail: list(requests[client]) + " from " + list(hosts[client])})
	}
}

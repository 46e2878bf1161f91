package server

import (
	"maps"
	"net"

	"gregor/internal/base/health"
)

// SetIPQuotas sets how many connections an address may open per second (connection_creation_rate of
// --entity-type ips). The keys are addresses or host names; "" is the default for all other
// addresses.
func (s *Server) SetIPQuotas(limits map[string]int) {
	known, named := map[string]int{}, map[string]int{}
	for host, limit := range limits {
		if ip := net.ParseIP(host); ip != nil {
			known[ip.String()] = limit
		} else if host == "" {
			known[""] = limit
		} else {
			named[host] = limit
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.quotas.ipLimits = known
	s.ipQuotaVersion++
	s.problems.Clear(health.SettingNotApplied, hostQuotas)
	set := s.ipQuotaVersion
	if len(named) > 0 && !s.closing {
		s.wg.Go(func() { s.addHostQuotas(set, named) }) // in the background: name resolution can take long
	}
}

// hostQuotas is the subject of the health problem that is raised if a connection quota names an
// unresolvable host.
const hostQuotas = "connection_creation_rate"

// addHostQuotas resolves host names and adds their quotas. It drops them if SetIPQuotas was called
// again in the meantime.
func (s *Server) addHostQuotas(set int, named map[string]int) {
	found := map[string]int{}
	var unresolved error
	for host, limit := range named {
		addrs, err := net.DefaultResolver.LookupHost(s.ctx, host)
		if err != nil {
			unresolved = err
			s.log.Warn("cannot resolve a host name, so its connection rate is not limited: fix DNS or set the quota by address",
				"host", host, "error", err.Error())
		}
		for _, a := range addrs {
			found[a] = limit
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if set != s.ipQuotaVersion {
		return
	}
	s.problems.Track(health.SettingNotApplied, hostQuotas, unresolved)
	maps.Copy(found, s.quotas.ipLimits) // a quota for an address overrides the quota of a host name
	s.quotas.ipLimits = found
}

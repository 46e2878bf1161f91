package config

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// AllowFallback is the setting by which an operator lets a node serve with its previous security
// settings, although stored ones have replaced them. It exists to correct a stored setting.
const AllowFallback = "security.allow.fallback"

// decidesAdmission reports whether a setting, which may have a listener prefix, helps to decide
// which clients can connect and log in.
func decidesAdmission(name string) bool {
	k := keyOf(name)
	if k == nil {
		return false
	}
	return DefinesPorts(name) || k.isOfListeners() || strings.HasPrefix(k.Name, "max.connection")
}

// DefinesPorts reports whether a setting says which listeners a node has.
func DefinesPorts(name string) bool {
	return name == "listeners" || name == "listener.security.protocol.map"
}

// WithoutPorts returns a broker's settings without those that define its ports, for a controller to
// validate. They must match that broker's properties file, which the controller cannot read.
func WithoutPorts(props map[string]string) map[string]string {
	rest := maps.Clone(props)
	maps.DeleteFunc(rest, func(name, _ string) bool { return DefinesPorts(name) })
	return rest
}

// limitsAddresses reports whether a setting limits the connections of single addresses.
func limitsAddresses(name string) bool { return strings.HasPrefix(name, "max.connections.per.ip") }

// lacksPortsOrBans reports whether l must refuse all connections, because the ports or the limits
// of addresses in wanted cannot be resolved.
func (v *Values) lacksPortsOrBans(wanted *overrides, l Listener) bool {
	// Missing ports or bans concern every Kafka listener, so a way to correct them must remain.
	if v.Bool(AllowFallback) || v.IsOfControllers(l.Name) || len(v.ListenersNamed(l.Name)) == 0 {
		return false
	}
	return slices.ContainsFunc(unresolvedIn(wanted.references), func(u Unresolved) bool {
		_, brokerHasValue := wanted.values[SourceBroker][u.Key]
		return !u.InForce && !brokerHasValue && (DefinesPorts(u.Key) || limitsAddresses(u.Key))
	})
}

// listenersOutdatedBy returns the names of v's listeners that may admit a client whom the valid
// parts of wanted refuse.
func (v *Values) listenersOutdatedBy(wanted *overrides) []string {
	names := slices.DeleteFunc(v.changedBy(wanted), func(name string) bool { return !decidesAdmission(name) })
	// Try each setting alone, and also the two pairs that may be valid only together.
	changes := []func(name string) bool{DefinesPorts, limitsAddresses}
	for _, name := range names {
		changes = append(changes, func(other string) bool { return other == name })
	}
	// Some changes have an effect only together, such as a new general value and the deletion of a
	// listener's own value. So also try as many as fit together.
	together := v
	var outdated []string
	for _, isSelected := range changes {
		if alone, err := v.with(wanted, isSelected); err == nil {
			outdated = append(outdated, v.listenersAffected(alone, names)...)
		}
		if next, err := together.with(wanted, isSelected); err == nil {
			together = next
		}
	}
	// A missing list of allowed addresses makes max.connections.per.ip=0 invalid in every attempt.
	for _, l := range v.listenersInUse() {
		if v.lacksPortsOrBans(wanted, l) {
			outdated = append(outdated, l.Name)
		}
	}
	return sortedSet(append(outdated, v.listenersAffected(together, names)...))
}

// listenersAffected returns the names of v's listeners that may admit a client whom next refuses.
// next differs from v at most in the named settings.
func (v *Values) listenersAffected(next *Values, names []string) []string {
	var affected []string
	for _, l := range v.listenersInUse() {
		ports := v.ListenersNamed(l.Name) // The HTTP listeners have none.
		switch {
		case !slices.Equal(ports, next.ListenersNamed(l.Name)),
			next.Blocked(l) != nil && v.Blocked(l) == nil,
			len(ports) > 0 && (next.bansMoreThan(v) || next.allowsNoConnections(l)),
			slices.ContainsFunc(names, func(name string) bool { return v.checksDifferently(next, name, l) }):
			affected = append(affected, l.Name)
		}
	}
	return affected
}

// checksDifferently reports whether next changes a TLS or SASL setting by which l checks clients.
func (v *Values) checksDifferently(next *Values, name string, l Listener) bool {
	if !v.usedAt(name, l) {
		return false
	}
	key := keyOf(name).Name
	// These say how the node presents itself, and not whom it admits.
	for _, prefix := range [...]string{"ssl.key", "ssl.endpoint.", "sasl.login.", "sasl.kerberos.ticket."} {
		if strings.HasPrefix(key, prefix) {
			return false
		}
	}
	// A SASL listener ignores the general ssl.client.auth.
	inherits := name == l.prefix()+key && (key != "ssl.client.auth" || l.Protocol == "SSL")
	effective := func(values *Values) string {
		text, isSet := values.Text(name)
		if !isSet && inherits {
			text, _ = values.Text(key)
		}
		return text
	}
	return effective(v) != effective(next)
}

// allowsNoConnections reports whether max.connections is 0 for l. The inter-broker listener is
// exempt from the general limit, unless it is the only one.
func (v *Values) allowsNoConnections(l Listener) bool {
	text, _ := v.Text(l.prefix() + "max.connections")
	if isZeroNumber(text) {
		return true
	}
	ls, err := v.Listeners()
	isExempt := err == nil && l.Name == ls.InterBroker && len(ls.Broker) > 1
	return v.Int("max.connections") == 0 && !isExempt
}

// bansMoreThan reports whether v allows no connections to an address that old admits.
func (v *Values) bansMoreThan(old *Values) bool {
	// Invalid values were refused when v and old were parsed.
	before, _ := old.ConnectionsPerIP()
	after, _ := v.ConnectionsPerIP()
	bans := func(values *Values, overrides map[string]int, host string) bool {
		if limit, found := overrides[host]; found {
			return limit == 0
		}
		return values.Int("max.connections.per.ip") == 0
	}
	const anyOtherHost = ""
	hosts := slices.Concat([]string{anyOtherHost}, slices.Collect(maps.Keys(before)), slices.Collect(maps.Keys(after)))
	return slices.ContainsFunc(hosts, func(host string) bool { return bans(v, after, host) && !bans(old, before, host) })
}

// CheckLockout returns an error for a value that would close the controllers' listener, so that
// nobody could take the change back. Apache Kafka refuses such a value too.
func (v *Values) CheckLockout(name, text string) error {
	limitsController := name == "max.connections" || name == v.ControllerListener().prefix()+"max.connections"
	if limitsController && isZeroNumber(text) {
		return &Error{Key: name, Value: &text, Reason: "nobody could connect to take this back; use a higher value"}
	}
	return nil
}

func isZeroNumber(text string) bool {
	number, err := strconv.Atoi(trim(text))
	return err == nil && number == 0
}

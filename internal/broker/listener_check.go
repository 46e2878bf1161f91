package broker

import (
	"slices"

	"gregor/internal/config"
)

// checkListeners returns an error if the running broker cannot switch to the listeners in the given
// settings. It refuses a new address for an open listener, which Apache Kafka accepts but ignores.
func (n *node) checkListeners(next *config.Values) error {
	old, err := n.config.Load().Listeners()
	if err != nil {
		return nil // the broker runs with the listeners that it could parse at startup
	}
	want, err := next.Listeners()
	if err != nil {
		return invalidBrokerConfig(err)
	}
	if want.InterBroker != old.InterBroker {
		return invalidRequest("Listener %s is the inter-broker listener and cannot be removed while the broker runs", old.InterBroker)
	}
	if !slices.Equal(want.Controller, old.Controller) {
		return invalidRequest("Controller listeners cannot be changed while the node runs; keep them in listeners")
	}
	for _, l := range want.Broker {
		i := slices.IndexFunc(old.Broker, func(o config.Listener) bool { return o.Name == l.Name })
		switch {
		case i >= 0 && old.Broker[i].Protocol != l.Protocol:
			return invalidRequest("Security protocol cannot be updated for existing listener %s", l.Name)
		case i >= 0 && !slices.Contains(old.Broker, l):
			return invalidRequest(
				"Listener %s is open at %s and cannot change its address while the broker runs; add a listener with another name",
				l.Name, old.Broker[i].Addr())
		}
	}
	if n.checkSecurity != nil {
		if err := n.checkSecurity(next); err != nil {
			return invalidRequest("%s", err.Error())
		}
	}
	return nil
}

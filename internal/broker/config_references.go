package broker

import (
	"strconv"

	"gregor/internal/config"
	"gregor/internal/metadata"
)

// usesConfigOf reports whether the settings of a broker resource are those of a broker in this process, whose providers are known here.
func (n *node) usesConfigOf(name string) bool {
	return n.isBroker || n.config.Load().Roles().Broker && (name == "" || name == strconv.Itoa(int(n.nodeID)))
}

// checkForOtherNode checks what a controller can know of a broker's settings. A reference that the broker cannot resolve blocks the
// listeners there that use it.
func (n *node) checkForOtherNode(name string, props map[string]string, named map[string]bool) error {
	values := n.config.Load()
	if err := config.ValidateBrokerUpdate(values, config.WithoutProviders(props), name != ""); err != nil {
		return invalidBrokerConfig(err)
	}
	for _, key := range sortedKeys(named) {
		if err := values.CheckTemplate(key, props[key]); err != nil {
			return invalidBrokerConfig(err)
		}
	}
	return nil
}

// resolveChange returns the values that this broker would have after a change. Only the references that the request names must be
// resolved: one that is stored and broken must not keep the operator from changing or deleting others.
func (n *node) resolveChange(name string, props map[string]string, named map[string]bool) (*config.Values, error) {
	source, defaults, own := config.SourceBroker, n.image().Config(metadata.BrokerConfig, ""), props
	if name == "" {
		source, defaults, own = config.SourceClusterDefault, props, nil
	}
	next, err := n.config.Preview(defaults, own)
	if err != nil {
		return nil, invalidBrokerConfig(err)
	}
	for _, u := range next.Unresolved() {
		if u.Source != source || !named[u.Key] {
			continue
		}
		if err := next.CheckTemplate(u.Key, props[u.Key]); err != nil {
			return nil, invalidBrokerConfig(err)
		}
		n.log.Warn("refused a setting that cannot be resolved", "key", u.Key, "error", u.Cause.Error())
		// The cause would tell which files and variables this broker has.
		return nil, invalidRequest("%s has a ${...} that broker %d cannot resolve with the config.providers of its properties file; its log has the cause", u.Key, n.nodeID)
	}
	return next, nil
}

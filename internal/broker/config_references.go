package broker

import (
	"slices"
	"strconv"

	"gregor/internal/config"
	"gregor/internal/metadata"
)

// usesConfigOf reports whether a change to the config of the named broker applies to this process.
// name is a broker id, or "" for the cluster-wide defaults. Only then can this node resolve the
// ${...} references in the change, because that needs the broker's config providers.
func (n *node) usesConfigOf(name string) bool {
	return n.isBroker || n.config.Load().Roles().Broker && (name == "" || name == strconv.Itoa(int(n.nodeID)))
}

// checkForOtherNode validates the settings of a broker in another process, without resolving their
// ${...} references. That is safe: if the broker cannot resolve a security setting, the affected
// listeners refuse all connections.
func (n *node) checkForOtherNode(name string, props map[string]string, named map[string]bool) error {
	values := n.config.Load()
	checked := config.WithoutProviders(props)
	// The ports that a broker has stored earlier must not block the repair of another setting.
	if !slices.ContainsFunc(sortedKeys(named), config.DefinesPorts) {
		checked = config.WithoutPorts(checked)
	}
	if err := config.ValidateBrokerUpdate(values, checked, name != ""); err != nil {
		return invalidBrokerConfig(err)
	}
	for _, key := range sortedKeys(named) {
		if err := values.CheckTemplate(key, props[key]); err != nil {
			return invalidBrokerConfig(err)
		}
	}
	return nil
}

// resolveChange returns the configuration that this broker would have after a change. It fails if a
// value that the request sets has a ${...} reference that cannot be resolved. It ignores broken
// references in other values, so that they do not keep the operator from making unrelated changes.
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
		// Keep the cause out of the response, because it would tell the client which files and
		// environment variables exist.
		return nil, invalidRequest(
			"%s has a ${...} that broker %d cannot resolve with the config.providers of its properties file; its log has the cause",
			u.Key, n.nodeID)
	}
	return next, nil
}

package settings

import (
	"log/slog"
	"maps"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/metadata"
)

// WithoutEffect warns about settings of topics, groups and brokers that are stored but have no
// effect in this version. It warns when a setting is set, and once at each start.
type WithoutEffect struct{ Logger *slog.Logger }

var configScopes = map[metadata.ConfigKind]config.Scope{
	metadata.TopicConfig: config.ScopeTopic, metadata.BrokerConfig: config.ScopeBroker,
	metadata.GroupConfig: config.ScopeGroup, metadata.ClientMetricsConfig: config.ScopeClientMetrics,
}

// Publish implements metadata.Publisher.
func (p WithoutEffect) Publish(delta *metadata.Delta, image *metadata.Image) {
	keys := map[string]map[string]bool{} // the names of the settings, grouped by warning text
	for resource := range delta.Configs() {
		scope, ok := configScopes[resource.Kind]
		if !ok {
			continue
		}
		before := delta.Base().Config(resource.Kind, resource.Name)
		for name := range image.Config(resource.Kind, resource.Name) {
			k := config.Lookup(scope, name)
			if _, had := before[name]; had || k == nil || k.Status != config.Later {
				continue
			}
			if keys[k.Effect()] == nil {
				keys[k.Effect()] = map[string]bool{}
			}
			keys[k.Effect()][name] = true
		}
	}
	for _, effect := range slices.Sorted(maps.Keys(keys)) {
		p.Logger.Warn(effect, "keys", strings.Join(slices.Sorted(maps.Keys(keys[effect])), ","))
	}
}

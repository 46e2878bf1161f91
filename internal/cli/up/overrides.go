package up

import (
	"fmt"
	"maps"
	"os"
	"slices"

	"gregor/internal/base/properties"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/config/jvm"
)

// optionFor maps the settings that cannot be overridden to the options that decide them. What
// gregor up prints and checks, and what server-stop finds, rests on these options.
var optionFor = map[string]string{
	"log.dir": "--data", "log.dirs": "--data", "metadata.log.dir": "--data", "schema.registry.listener": "--registry-port",
}

// nodeKeys are the settings that give each broker its place in a cluster.
var nodeKeys = []string{
	"node.id", "broker.id", "process.roles", "listeners", "advertised.listeners", "web.listener",
	"controller.quorum.voters", "controller.quorum.bootstrap.servers", "controller.listener.names",
}

func parseOverrides(pairs []string) (map[string]string, error) {
	overrides := map[string]string{}
	if err := config.Override(overrides, pairs); err != nil {
		return nil, tool.Usagef("%v", err)
	}
	for _, key := range slices.Sorted(maps.Keys(overrides)) {
		if option := optionFor[key]; option != "" {
			return nil, tool.Usagef("%s cannot be overridden; use %s", key, option)
		}
	}
	return overrides, nil
}

// brokerSettings applies the overrides to props and checks the result. It warns of overrides that
// have no effect.
func (s *start) brokerSettings(props map[string]string) (*config.Values, error) {
	maps.Copy(props, s.overrides)
	config.AddJava(props, jvm.Read(jvm.Broker, os.Getenv))
	values, warnings, err := config.ParseBroker(props)
	for _, w := range warnings {
		if _, isOverride := s.overrides[w.Key]; isOverride {
			fmt.Fprintf(s.io.Err, "gregor up: %s: %s\n", w.Key, w.Message)
		}
	}
	return values, err
}

// overrideCluster puts the overrides into the brokers' files, so that a broker which is restarted
// by hand has them too.
func (s *start) overrideCluster(l *layout) error {
	if len(s.overrides) == 0 {
		return nil
	}
	for _, key := range nodeKeys {
		if _, isSet := s.overrides[key]; isSet {
			return tool.Usagef("%s cannot be overridden in a cluster, because --brokers and --port decide it", key)
		}
	}
	props, err := properties.Parse(l.Nodes[0].Text())
	if err != nil {
		return err
	}
	if _, err := s.brokerSettings(props); err != nil {
		return err
	}
	for _, n := range l.Nodes {
		if err := n.OverrideForStart(s.overrides); err != nil {
			return err
		}
	}
	return nil
}

package tocontrollers

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/base/properties"
	"gregor/internal/config"
	"gregor/internal/network/listeners"
)

const (
	protocolMapKey = "listener.security.protocol.map"
	authorizerKey  = "authorizer.class.name"
)

// isOnlyForZooKeeper reports whether a setting is obsolete after the migration to KRaft.
func isOnlyForZooKeeper(key string) bool {
	others := []string{
		"broker.id", "broker.id.generation.enable", "reserved.broker.max.id", "control.plane.listener.name",
		"controller.quorum.bootstrap.servers", // A leftover that is ignored on ZooKeeper must not come into force.
	}
	return strings.HasPrefix(key, "zookeeper.") || slices.Contains(others, key)
}

// newText returns the content of the node's new properties file: the old file with its comments,
// followed by the changed settings.
func (n *node) newText(quorum voters) (string, error) {
	changes, err := n.changes(quorum)
	if err != nil {
		return "", err
	}
	kept, err := properties.Without(n.text, func(key string) bool {
		_, isChanged := changes[key]
		return isChanged || isOnlyForZooKeeper(key)
	})
	if err != nil {
		return "", err
	}
	text := "# gregor migrate to-controllers has made this file from the one for ZooKeeper. Its changes are at the end.\n\n" +
		kept + "# The controllers\n"
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		text += properties.Line(key, changes[key])
	}
	return text, nil
}

// changes returns the settings to add or replace when this node migrates from ZooKeeper to a
// controller quorum.
//
// On ZooKeeper, brokers reach the controller on one of the broker listeners. The new controller
// listener copies that listener's interface, protocol, certificates and logins, so it admits
// exactly the same clients. References to config providers are copied unresolved, so that no
// password from a provider ends up in the file.
func (n *node) changes(quorum voters) (map[string]string, error) {
	all, err := n.settings.Listeners()
	if err != nil {
		return nil, err
	}
	model := n.settings.ControllerListener()
	name := n.freeListenerName()
	set := maps.Clone(n.overrides)
	maps.DeleteFunc(set, func(key, _ string) bool { return isOnlyForZooKeeper(key) })
	set["node.id"] = fmt.Sprint(n.id)
	set["process.roles"] = "broker"
	set["controller.quorum.voters"] = quorum.String()
	set["controller.listener.names"] = name
	set[protocolMapKey] = n.list(protocolMapKey) + "," + name + ":" + model.Protocol
	if self, votes := quorum.find(n.id); votes {
		set["process.roles"] = "broker,controller"
		set["listeners"] = n.list("listeners")
		for _, l := range all.Broker { // Two listeners may share a name, for IPv4 and IPv6.
			if l.Name == model.Name {
				set["listeners"] += "," + config.Listener{Name: name, Host: l.Host, Port: self.Port}.String()
			}
		}
	}
	for key, value := range n.written {
		if rest, ok := strings.CutPrefix(key, config.ListenerPrefix(model.Name)); ok {
			set[config.ListenerPrefix(name)+rest] = value
		}
	}
	if listeners.UsesSASL(model) {
		set["sasl.mechanism.controller.protocol"] = n.settings.String("sasl.mechanism.inter.broker.protocol")
	}
	if n.settings.HasAuthorizer() {
		set[authorizerKey] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	}
	return set, nil
}

// list returns the unresolved value of a list setting, or its default, without a trailing comma, so
// that the caller can append entries.
func (n *node) list(key string) string {
	effective, _ := n.settings.Text(key)
	return strings.TrimRight(cmp.Or(n.written[key], effective), ", \t")
}

// freeListenerName returns an unused name for the controller listener. CONTROLLER may be taken,
// because it is a common value of control.plane.listener.name.
func (n *node) freeListenerName() string {
	mapped := strings.FieldsFunc(strings.ToUpper(n.settings.String(protocolMapKey)), func(r rune) bool {
		return strings.ContainsRune(":, \t", r)
	})
	keys := slices.Collect(maps.Keys(n.written))
	name := "CONTROLLER"
	for i := 2; ; i++ {
		hasSettings := slices.ContainsFunc(keys, func(key string) bool { return strings.HasPrefix(key, config.ListenerPrefix(name)) })
		if !hasSettings && !slices.Contains(mapped, name) {
			return name
		}
		name = fmt.Sprint("CONTROLLER", i)
	}
}

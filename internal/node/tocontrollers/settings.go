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

// isOnlyForZooKeeper reports whether a setting has no meaning with controllers.
func isOnlyForZooKeeper(key string) bool {
	others := []string{"broker.id", "broker.id.generation.enable", "reserved.broker.max.id", "control.plane.listener.name"}
	return strings.HasPrefix(key, "zookeeper.") || slices.Contains(others, key)
}

// newText returns the node's properties file for the time after the move: the old one with its comments, and the changes at its end.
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
	text := "# gregor migrate to-controllers has made this file from the one for ZooKeeper. Its changes are at the end.\n\n" + kept + "# The controllers\n"
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		text += properties.Line(key, changes[key])
	}
	return text, nil
}

// changes returns the settings that the move adds or replaces.
//
// On ZooKeeper the brokers reach their controller at one of their own listeners. The controllers' listener is a copy of that one on
// another port: the same interface, protocol, certificates and logins. So exactly those get in who got in before. Values are copied as
// they are written, so a password that comes from a provider does not end up in the file.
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
		for _, l := range all.Broker { // there may be two, for IPv4 and IPv6
			if l.Name == model.Name {
				set["listeners"] += "," + config.Listener{Name: name, Host: l.Host, Port: self.Port}.String()
			}
		}
	}
	for key, value := range n.written {
		if rest, ok := strings.CutPrefix(key, prefixOf(model.Name)); ok {
			set[prefixOf(name)+rest] = value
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

// list returns a setting as it is written, or its default, so that more can be appended after a comma.
func (n *node) list(key string) string {
	effective, _ := n.settings.Text(key)
	return strings.TrimRight(cmp.Or(n.written[key], effective), ", \t")
}

// freeListenerName returns a name that no setting uses. On ZooKeeper, CONTROLLER is a usual name for control.plane.listener.name.
func (n *node) freeListenerName() string {
	mapped := strings.FieldsFunc(strings.ToUpper(n.settings.String(protocolMapKey)), func(r rune) bool { return strings.ContainsRune(":, \t", r) })
	keys := slices.Collect(maps.Keys(n.written))
	name := "CONTROLLER"
	for i := 2; ; i++ {
		hasSettings := slices.ContainsFunc(keys, func(key string) bool { return strings.HasPrefix(key, prefixOf(name)) })
		if !hasSettings && !slices.Contains(mapped, name) {
			return name
		}
		name = fmt.Sprint("CONTROLLER", i)
	}
}

// prefixOf returns how the settings of one listener begin.
func prefixOf(listener string) string { return "listener.name." + strings.ToLower(listener) + "." }

package config

import (
	"fmt"
	"strings"
)

// ControllerBalancingKey is the cluster-wide setting through which a dedicated active controller
// passes the balance.auto.* settings of its properties file to the broker that does the balancing.
// Its value is a list of NAME=VALUE. If the controller stored the settings under their own names,
// they would stay after their removal from its file, and would override the files of the brokers.
const ControllerBalancingKey = "balance.auto.controller.settings"

// BalancingForBrokers returns the value that ControllerBalancingKey must have while this node is
// the active controller. An empty result means that the setting must be absent.
func (v *Values) BalancingForBrokers() string {
	if v.Roles().Broker {
		return ""
	}
	var entries []string
	for _, name := range []string{
		"balance.auto.enable", "balance.auto.dead.broker.ms", "balance.auto.interval.ms", "balance.auto.throttle",
	} {
		if v.Source(name) == SourceStatic && v.Has(name) {
			entries = append(entries, fmt.Sprintf("%s=%v", name, v.value(name, TypeBoolean, TypeInt, TypeLong)))
		}
	}
	return strings.Join(entries, ",")
}

// Balancing returns a balance.auto.* setting as a bool or an int64, or nil if it has no value. If
// neither this broker nor the cluster sets it, the value from the active controller's file applies.
func (v *Values) Balancing(name string) any {
	fromController := v.BalancingOfController(name)
	if fromController != nil && v.Source(name) == SourceDefault {
		return fromController
	}
	return v.value(name, TypeBoolean, TypeInt, TypeLong)
}

// BalancingOfController returns the value that the active controller has published for a setting in
// ControllerBalancingKey, or nil if that value is missing or invalid.
func (v *Values) BalancingOfController(name string) any {
	for _, entry := range v.List(ControllerBalancingKey) {
		key, text, _ := strings.Cut(entry, "=")
		if key == name {
			value, _ := Lookup(ScopeBroker, name).Parse(text)
			return value
		}
	}
	return nil
}

package config

import (
	"fmt"
	"strings"
)

// ControllerBalancingKey is a cluster-wide setting whose value is a list of NAME=VALUE. A dedicated
// controller, while active, stores the balance.auto.* settings of its properties file there. The
// broker that does the balancing reads them.
//
// They are not stored under their own names, because they would then override the brokers' files,
// and would remain after their removal from the controller's file.
const ControllerBalancingKey = "balance.auto.controller.settings"

// BalancingForBrokers returns the balance.auto.* settings of a dedicated controller's properties
// file as a NAME=VALUE list. The active controller publishes this list to the brokers in
// ControllerBalancingKey. An empty result means that this setting must be absent.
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

// BalancingOfController returns the active controller's value for a balance.auto.* setting, or nil
// if it is missing or invalid. The controller publishes these values in ControllerBalancingKey.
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

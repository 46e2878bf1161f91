package config

import (
	"fmt"
	"strings"
)

// ControllerBalancingKey is a cluster-wide setting whose value is a list of NAME=VALUE. A dedicated
// controller, while active, copies the balance.auto.* settings of its properties file into this
// list. The broker that does the balancing reads the list.
//
// Storing each value as an ordinary cluster-wide setting would not work. The value would override
// the brokers' properties files, and would stay in effect after its removal from the controller's
// file.
const ControllerBalancingKey = "balance.auto.controller.settings"

// BalancingForBrokers returns the balance.auto.* settings of a dedicated controller's properties
// file as a NAME=VALUE list. The active controller passes the list to the brokers by storing it in
// the setting ControllerBalancingKey. If the list is empty, the controller must delete
// ControllerBalancingKey.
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
// neither this broker nor the cluster sets it, the value comes from the active controller's
// properties file.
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

package config

import (
	"fmt"
	"strings"
)

// ControllerBalancingKey is the cluster-wide setting in which an active controller that is no broker passes the settings balance.auto.*
// of its file on, as NAME=VALUE. A broker balances for it. They are not written under their own names, because they would then outlast
// their removal from the file, and override the files of the brokers.
const ControllerBalancingKey = "balance.auto.controller.settings"

// BalancingForBrokers returns the value that ControllerBalancingKey must have while this node is the active controller; "" for none.
func (v *Values) BalancingForBrokers() string {
	if v.Roles().Broker {
		return ""
	}
	var entries []string
	for _, name := range []string{"balance.auto.enable", "balance.auto.dead.broker.ms", "balance.auto.interval.ms", "balance.auto.throttle"} {
		if v.Source(name) == SourceStatic && v.Has(name) {
			entries = append(entries, fmt.Sprintf("%s=%v", name, v.value(name, TypeBoolean, TypeInt, TypeLong)))
		}
	}
	return strings.Join(entries, ",")
}

// Balancing returns a setting balance.auto.* as a bool, an int64, or nil if it has no value. Where neither this broker nor the cluster
// sets it, the file of the active controller does.
func (v *Values) Balancing(name string) any {
	fromController := v.BalancingOfController(name)
	if fromController != nil && v.Source(name) == SourceDefault {
		return fromController
	}
	return v.value(name, TypeBoolean, TypeInt, TypeLong)
}

// BalancingOfController returns what ControllerBalancingKey has for a setting, or nil. It ignores an invalid value.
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

package config

import (
	"maps"
	"reflect"
	"slices"
	"strings"
)

// Effect explains why the setting does not work as in Kafka. It returns "" for a supported setting.
func (k *Key) Effect() string {
	switch k.Status {
	case Refused:
		return "only the default is accepted: " + k.Why
	case Irrelevant:
		return "without effect: " + k.Why
	case Later:
		return "without effect: " + missingFeatures[k.Why] + " are not supported in this version"
	}
	return ""
}

// checkRefused refuses settings that this program does not support, if ignoring them would cost
// security, durability or data.
func checkRefused(v *Values) error {
	if _, err := CheckJava(v.staticProps(), v.javaUses()); err != nil {
		return err
	}
	if err := checkConfluent(v); err != nil {
		return err
	}
	if err := checkBrokerProtection(v.staticProps()); err != nil {
		return err
	}
	usesSASL := v.usesSASL()
	for _, name := range sortedKeys(v.texts()) {
		k := keyOf(name)
		if k == nil || k.Status != Refused || strings.HasPrefix(k.Name, "sasl.") && !usesSASL ||
			k.Name == "password.encoder.secret" && !v.OnZooKeeper() {
			continue
		}
		text, _ := v.Text(name)
		value, err := k.Parse(text)
		if err != nil {
			return err
		}
		if empty(value) || reflect.DeepEqual(value, k.parsed) || k.IsBuiltIn(text) {
			continue
		}
		if k.Sensitive() {
			text = "[hidden]"
		}
		return verbatimError(name, "%s=%s is not supported: %s", name, text, k.Why)
	}
	return nil
}

// usesSASL reports whether any listener of this node uses SASL.
func (v *Values) usesSASL() bool {
	ls, err := v.Listeners()
	return err == nil && slices.ContainsFunc(append(slices.Clone(ls.Broker), ls.Controller...), func(l Listener) bool {
		return strings.HasPrefix(l.Protocol, "SASL_")
	})
}

// texts returns the unparsed values of all settings that are explicitly set, including unknown
// settings.
func (v *Values) texts() map[string]string {
	all := map[string]string{}
	for _, l := range slices.Backward(v.layers) {
		maps.Copy(all, l.props)
	}
	return all
}

func empty(value any) bool {
	switch value := value.(type) {
	case string:
		return value == ""
	case []string:
		return len(value) == 0
	}
	return false
}

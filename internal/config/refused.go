package config

import (
	"maps"
	"reflect"
	"slices"
	"strings"
)

const ignoredPrefix = "without effect: "

// Effect explains why the setting does not work as in Kafka. It returns "" for a supported setting.
func (k *Key) Effect() string {
	switch k.Status {
	case Refused:
		return "only the default is accepted: " + k.Why
	case Irrelevant:
		return ignoredPrefix + k.Why
	case Later:
		return ignoredPrefix + missingFeatures[k.Why] + " are not supported in this version"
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
	texts := v.texts()
	for _, name := range sortedKeys(texts) {
		k, text := keyOf(name), texts[name]
		if !k.refuses(text) || v.whyDormant(name) != "" {
			continue
		}
		if k.Sensitive() {
			text = "[hidden]"
		}
		return verbatimError(name, "%s=%s is not supported: %s", name, text, k.Why)
	}
	return nil
}

// refuses reports whether text asks for a feature that this program lacks. k may be nil.
func (k *Key) refuses(text string) bool {
	if k == nil || k.Status != Refused {
		return false
	}
	value, err := k.Parse(text)
	return err != nil || !empty(value) && !reflect.DeepEqual(value, k.parsed) && !k.IsBuiltIn(text)
}

// whyDormant explains why Apache Kafka would not use an unsupported setting on this node, or
// returns "". A dormant setting stays in the properties, so that a change at run time which would
// bring it into force is refused.
func (v *Values) whyDormant(name string) string {
	k := keyOf(name)
	text, _ := v.Text(name)
	switch {
	case (strings.HasPrefix(k.Name, "sasl.") || k.Name == "delegation.token.master.key") && !v.usesSASL():
		return "no listener uses SASL"
	case k.Name == "password.encoder.secret" && !v.OnZooKeeper():
		return "the metadata is not in ZooKeeper"
	case v.staticProps()[name] != text:
		return "" // A dynamic setting may be meant for a node with other listeners and roles.
	case k.isOfListeners() && !v.uses(name):
		return "no listener uses it"
	case strings.HasPrefix(k.Name, "sasl.oauthbearer.") && v.javaUses()&UsesOAuth == 0:
		return "no listener uses OAUTHBEARER"
	case k.Name == "security.providers" && v.javaUses()&usesSecurity == 0:
		return "this node uses neither TLS nor SASL"
	case strings.HasSuffix(k.Name, ".policy.class.name") && !v.Roles().Controller:
		return "only controllers apply policies"
	case strings.HasPrefix(k.Name, storagePrefix) && !v.usesStore():
		return "tiered storage is off"
	}
	return ""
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

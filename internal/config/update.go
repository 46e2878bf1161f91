package config

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"strings"
)

// ErrNotDynamic is returned for a broker setting that cannot be changed at run time. It is also
// returned for a change in the wrong scope, such as a cluster-wide value for a per-broker setting.
var ErrNotDynamic = errors.New("not a dynamic configuration")

// listenerPrefix matches a key for a single listener, such as
// listener.name.internal.ssl.keystore.location.
var listenerPrefix = regexp.MustCompile(`^listener\.name\.([^.]+)\.(.+)$`)

// listenerOverride returns the setting that a per-listener name refers to, or nil. For example,
// listener.name.internal.ssl.client.auth refers to ssl.client.auth.
func listenerOverride(name string) *Key {
	m := listenerPrefix.FindStringSubmatch(name)
	if m == nil {
		return nil
	}
	if k := Lookup(ScopeBroker, m[2]); k != nil {
		return k
	}
	_, base, ok := strings.Cut(m[2], ".") // SASL settings have the mechanism before the key
	if !ok {
		return nil
	}
	return Lookup(ScopeBroker, base)
}

// clusterLevelListenerKeys can be set per listener for the whole cluster.
var clusterLevelListenerKeys = map[string]bool{"max.connections": true, "max.connection.creation.rate": true, "num.network.threads": true}

// ValidateBrokerUpdate validates dynamic broker settings before they are stored. props contains all
// dynamic settings of one broker if perBroker is set, and otherwise all cluster-wide ones. The
// static argument is the configuration that they override.
//
// A config provider reference, ${...}, is validated as literal text. So it is refused in numeric
// and boolean settings, and the controller can parse those straight from the metadata.
func ValidateBrokerUpdate(static *Values, props map[string]string, perBroker bool) error {
	if err := checkJavaUpdate(props); err != nil {
		return err
	}
	if err := checkBrokerProtection(props); err != nil {
		return err
	}
	var readOnly, onlyBroker, onlyListener []string
	for _, name := range sortedKeys(props) {
		if IsProviderKey(name) {
			if static == nil || !repeatsProvider(static.staticProps(), name, props[name]) {
				return fmt.Errorf("%w: %s works only in properties files; define the provider there, and refer to it here",
					ErrNotDynamic, name)
			}
			continue
		}
		k := Lookup(ScopeBroker, name)
		if k == nil {
			if base := listenerOverride(name); base != nil {
				if !perBroker && !clusterLevelListenerKeys[base.Name] {
					onlyBroker = append(onlyBroker, name)
				}
				if _, err := base.Parse(props[name]); err != nil {
					return err
				}
			}
			continue // unknown properties are kept for plug-ins, as in Kafka
		}
		switch {
		case k.Update == ReadOnly:
			readOnly = append(readOnly, name)
		case strings.HasPrefix(name, "ssl.") && k.Update == PerBroker && name != "ssl.client.auth":
			onlyListener = append(onlyListener, name)
		case k.Update == PerBroker && !perBroker:
			onlyBroker = append(onlyBroker, name)
		}
	}
	switch {
	case len(readOnly) > 0:
		return fmt.Errorf("%w: Cannot update these configs dynamically: [%s]", ErrNotDynamic, strings.Join(readOnly, ", "))
	case len(onlyListener) > 0:
		return fmt.Errorf("%w: These security configs can be dynamically updated only per-listener using the listener prefix: [%s]",
			ErrNotDynamic, strings.Join(onlyListener, ", "))
	case len(onlyBroker) > 0:
		return fmt.Errorf("%w: Cannot update these configs at default cluster level, broker id must be specified: [%s]",
			ErrNotDynamic, strings.Join(onlyBroker, ", "))
	}
	source := SourceClusterDefault
	if perBroker {
		source = SourceBroker
	}
	layers := []layer{{source, props}}
	if static != nil {
		layers = append(layers, static.layers[len(static.layers)-1])
	}
	v, err := newValues(ScopeBroker, nil, layers...)
	if err != nil {
		return err
	}
	if err := checkBroker(v); err != nil {
		return err
	}
	if err := checkProtection(v); err != nil {
		return err
	}
	return checkRefused(v)
}

// WithoutProviders returns a copy of props without the definitions of config providers. A node uses
// it to validate the settings of another broker, whose properties file it does not know.
func WithoutProviders(props map[string]string) map[string]string {
	rest := maps.Clone(props)
	maps.DeleteFunc(rest, func(name, _ string) bool { return IsProviderKey(name) })
	return rest
}

// Op is an operation of IncrementalAlterConfigs (KIP-339). The constants have the numbers that the
// request uses.
type Op int8

const (
	OpSet      Op = 0
	OpDelete   Op = 1
	OpAppend   Op = 2
	OpSubtract Op = 3
)

// maxValue is the maximum length of a setting's value in bytes. DescribeConfigs responses before
// version 4 cannot encode longer strings.
const maxValue = 1<<15 - 1

// Apply performs one operation on props. It does not change props if it returns an error. APPEND
// and SUBTRACT work on lists. If the key is not set, they start with its default.
func Apply(scope Scope, props map[string]string, op Op, name, value string) error {
	switch op {
	case OpSet:
		props[name] = value
	case OpDelete:
		delete(props, name)
	case OpAppend, OpSubtract:
		k := Lookup(scope, name)
		if k == nil {
			return fmt.Errorf("%w: Unknown config name: %s", ErrUnknownKey, name)
		}
		if k.Type != TypeList {
			what := map[Op]string{OpAppend: "APPEND", OpSubtract: "SUBTRACT"}[op]
			return verbatimError(name, "Can't %s to key %s because its type is not LIST.", what, name)
		}
		text, ok := props[name]
		if !ok && k.Default != nil {
			text = *k.Default
		}
		list := splitList(text)
		for _, element := range splitList(value) {
			at := -1
			for i := range list {
				if list[i] == element {
					at = i
				}
			}
			switch {
			case op == OpAppend && at < 0:
				list = append(list, element)
			case op == OpSubtract && at >= 0:
				list = append(list[:at], list[at+1:]...)
			}
		}
		joined := strings.Join(list, ",")
		if len(joined) > maxValue {
			return verbatimError(name, "The value of %s would become %d bytes long, more than the %d that a reply can hold.",
				name, len(joined), maxValue)
		}
		props[name] = joined
	default:
		return verbatimError(name, "Unknown operations type %d", op)
	}
	return nil
}

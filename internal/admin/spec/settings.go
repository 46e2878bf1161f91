package spec

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"gregor/internal/admin/balance/run"
	"gregor/internal/config"
	"gregor/internal/metadata"
)

// scope returns where the keys of a part's settings are defined.
func (p Part) scope() config.Scope {
	switch p {
	case Topics:
		return config.ScopeTopic
	case Groups:
		return config.ScopeGroup
	}
	return config.ScopeBroker
}

// isState reports whether a setting has the state of an operation, such as a reassignment, a
// restore or a mirror. It means nothing in another cluster, and removing it would disturb the
// operation.
func isState(part Part, key string) bool {
	if k := config.Lookup(part.scope(), key); k != nil && k.Internal {
		return true
	}
	switch key {
	case metadata.RemoteNameKey, config.MinISROfFileKey, config.ControllerBalancingKey, "balance.auto.replaced.brokers":
		return true
	}
	return strings.HasSuffix(key, ".throttled.replicas") || run.IsMark(key) || config.IsMirrorSetting(key)
}

// CheckKey returns an error for a setting that no description may have.
func CheckKey(part Part, key string) error {
	if isState(part, key) {
		return fmt.Errorf("%s is internal, or belongs to an operation such as a reassignment; remove it", key)
	}
	if k := config.Lookup(part.scope(), key); k != nil && k.Sensitive() {
		return fmt.Errorf("%s is a secret, which does not belong into this file; set it with gregor configs", key)
	}
	return nil
}

// CheckSetting returns an error if gregor does not know a setting, or does not accept its value.
// Other brokers may.
func CheckSetting(part Part, key, value string) error {
	k := config.Lookup(part.scope(), key)
	if k == nil {
		if similar := config.Nearest(part.scope(), key); similar != "" {
			return fmt.Errorf("there is no setting %s; did you mean %s?", key, similar)
		}
		return errors.New("there is no setting " + key)
	}
	_, err := k.Parse(value)
	return err
}

// meanTheSame reports whether two values of a setting differ at most in their spelling.
func meanTheSame(part Part, key, a, b string) bool {
	k := config.Lookup(part.scope(), key)
	if a == b || k == nil {
		return a == b
	}
	first, firstErr := k.Parse(a)
	second, secondErr := k.Parse(b)
	if firstErr != nil || secondErr != nil {
		return strings.TrimSpace(a) == strings.TrimSpace(b)
	}
	if strings.HasSuffix(key, "cleanup.policy") {
		slices.Sort(first.([]string))
		slices.Sort(second.([]string))
	}
	return reflect.DeepEqual(first, second)
}

package config

// MayBeSecret reports whether the value of a key must not be shown: it is a password, or nobody knows what it is.
func MayBeSecret(scope Scope, name string) bool {
	k := Lookup(scope, name)
	if k == nil && scope == ScopeBroker {
		k = listenerOverride(name)
	}
	return k == nil || k.Sensitive()
}

package config

// MayBeSecret reports whether the value of a setting must be hidden, because the key is a password
// or is unknown.
func MayBeSecret(scope Scope, name string) bool {
	if scope == ScopeBroker && isPublicMirrorSetting(name) {
		return false
	}
	k := Lookup(scope, name)
	if k == nil && scope == ScopeBroker {
		k = listenerOverride(name)
	}
	return k == nil || k.Sensitive()
}

package config

import "strings"

// Origin says where the value of a listener's setting comes from. A higher origin overrides a lower
// one.
type Origin int

// The origins of a listener's setting.
const (
	ForAllListeners   Origin = iota // a default, or a setting without a listener's prefix
	ForListener                     // a file names the listener
	StoredForListener               // a dynamic setting names the listener
)

// Origin returns the origin of the setting with this full name.
func (v *Values) Origin(name string) Origin {
	if _, isSet := v.Text(name); !isSet || !strings.HasPrefix(name, "listener.name.") {
		return ForAllListeners
	}
	for _, source := range runTimeSources {
		if _, isStored := v.layer(source)[name]; isStored {
			return StoredForListener
		}
	}
	return ForListener
}

// StoredForListener returns the dynamic settings that name a listener, without that prefix.
func (v *Values) StoredForListener(listener string) map[string]string {
	stored := map[string]string{}
	for name, text := range v.texts() {
		if key, ok := strings.CutPrefix(name, ListenerPrefix(listener)); ok && v.Origin(name) == StoredForListener {
			stored[key] = text
		}
	}
	return stored
}

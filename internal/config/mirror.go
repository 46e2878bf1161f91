package config

import (
	"fmt"
	"maps"
	"strings"
)

const (
	// MirrorKey is the topic setting that has the state of a mirrored topic.
	MirrorKey = "gregor.mirror"
	// MirrorPrefix begins the cluster-wide settings that store the mirrors.
	MirrorPrefix = "gregor.mirror."
	// MirrorClientField begins the last part of the settings that have a mirror's secrets.
	MirrorClientField = "client."
)

// IsMirrorSetting reports whether a broker setting belongs to a mirror.
func IsMirrorSetting(name string) bool { return strings.HasPrefix(name, MirrorPrefix) }

// isPublicMirrorSetting reports whether a broker setting belongs to a mirror, and has no secret.
func isPublicMirrorSetting(name string) bool {
	_, field, _ := strings.Cut(strings.TrimPrefix(name, MirrorPrefix), ".")
	switch field {
	case "state", "source", "cluster.id", "topics", "groups", "rate", "revision":
		return IsMirrorSetting(name)
	}
	return false
}

// WithoutMirrors returns the cluster-wide settings without those of mirrors. A node does not apply
// these as settings, and does not describe them: the tools of Kafka 3 refuse to change any default
// of a cluster that has a value which they cannot read.
func WithoutMirrors(props map[string]string) map[string]string {
	rest := maps.Clone(props)
	maps.DeleteFunc(rest, func(name, _ string) bool { return IsMirrorSetting(name) })
	return rest
}

// ForMirror returns the properties with which this node logs in at the source of a mirror. It
// replaces their references with the providers of the node's properties file, and adds the node's
// Java options, which the stored properties therefore cannot override.
func (v *Values) ForMirror(stored map[string]string) (map[string]string, error) {
	static := v.staticProps()
	r := newResolver(static)
	// Without a list, whoever may create a mirror could have any token on this machine sent to an
	// address of their choice. A list of the node replaces this empty one.
	props := map[string]string{"org.apache.kafka.sasl.oauthbearer.allowed.files": ""}
	for _, name := range sortedKeys(stored) {
		if IsProviderKey(name) || IsJava(name) {
			continue
		}
		replaced, err := r.providers.replace(stored[name])
		if r.err != nil && variable.MatchString(stored[name]) || err != nil || replaced.missing != "" {
			// The cause is left out, because it would tell a client which files and variables
			// exist.
			return nil, fmt.Errorf("%s has a ${...} that the broker cannot resolve with the config.providers of its properties file", name)
		}
		props[name] = trim(replaced.text)
	}
	for name, value := range static {
		if IsJava(name) {
			props[name] = value
		}
	}
	return props, nil
}

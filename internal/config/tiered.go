package config

import (
	"regexp"
	"slices"
	"strings"
)

// The keys that turn tiered storage on.
const (
	TieringKey  = "remote.log.storage.system.enable"
	StoreURLKey = "remote.log.storage.url"
)

// The Java plugins for tiered storage that gregor replaces.
const (
	AivenPlugin  = "io.aiven.kafka.tieredstorage.RemoteStorageManager"
	topicManager = "org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager"
)

// These are the default prefixes for the settings of Kafka's RemoteStorageManager and
// RemoteLogMetadataManager plugins. A broker may configure other prefixes, but Lookup knows the
// settings only under these.
const (
	storagePrefix  = "rsm.config."
	metadataPrefix = "rlmm.config."
)

var (
	// keyPairFile matches the settings that name the files of encryption key pairs. A pattern is
	// needed because each setting's name contains the id of its pair.
	keyPairFile = regexp.MustCompile(`^rsm\.config\.encryption\.key\.pairs\..+\.(public|private)\.key\.file$`)
	// metadataClient matches the settings of the clients with which Kafka reaches
	// __remote_log_metadata.
	metadataClient = regexp.MustCompile(`^rlmm\.config\.remote\.log\.metadata\.(common\.client|producer|consumer|admin)\.`)
	// aboutEncryption matches unknown keys of the plugin that seem to ask for encryption.
	aboutEncryption = regexp.MustCompile(`(?i)^rsm\.config\.(.*[._-])?(encr[a-z]*|sse|kms)([._-]|$)`)
)

// HasTiering reports whether tiered storage is on.
func (v *Values) HasTiering() bool { return v.Bool(TieringKey) }

// implyTiering enables tiered storage if the properties configure a remote store, unless they
// disable tiered storage explicitly.
func implyTiering(static map[string]string) {
	_, hasStore := static[StoreURLKey]
	_, decided := static[TieringKey]
	if hasStore && !decided {
		static[TieringKey] = "true"
	}
}

// WithTiering returns a copy of v with tiered storage enabled. A controller, which needs no store
// itself, uses it to validate the settings of tiered topics.
func (v *Values) WithTiering() *Values {
	on := layer{SourceStatic, map[string]string{TieringKey: "true"}}
	with, err := newValues(v.scope, v.parent, append([]layer{on}, v.layers...)...)
	if err != nil {
		panic(err) // This cannot happen: the same layers were parsed before.
	}
	return with
}

// Plugins returns the static settings of tiered storage, with the plugins' keys renamed to their
// default prefixes. It ignores dynamic settings, because a user who may alter settings must not be
// able to redirect records to another store.
func (v *Values) Plugins() (*Values, error) {
	props := map[string]string{}
	for name, text := range v.staticProps() {
		if usual, ok := v.usualPluginKey(name); ok {
			props[usual] = text
		} else if strings.HasPrefix(name, "remote.log.") {
			props[name] = text
		}
	}
	return newValues(ScopeBroker, nil, layer{SourceStatic, props})
}

// usualPluginKey replaces the configured prefix of a plugin's setting with the default prefix. ok
// is false for other settings.
func (v *Values) usualPluginKey(name string) (usual string, ok bool) {
	if rest, ok := strings.CutPrefix(name, v.String("remote.log.storage.manager.impl.prefix")); ok {
		return storagePrefix + rest, true
	}
	if rest, ok := strings.CutPrefix(name, v.String("remote.log.metadata.manager.impl.prefix")); ok {
		return metadataPrefix + rest, true
	}
	return "", false
}

// isPluginKey reports whether name is a known setting of a tiered storage plugin.
func (v *Values) isPluginKey(name string) bool {
	usual, ok := v.usualPluginKey(name)
	if !ok {
		return false
	}
	return Lookup(ScopeBroker, usual) != nil || keyPairFile.MatchString(usual) || metadataClient.MatchString(usual)
}

// CheckTieringClass refuses a plugin class for tiered storage whose data format gregor does not
// implement. It returns nil for all other settings.
func CheckTieringClass(name, text string) error {
	class := trim(text)
	switch {
	case name == "remote.log.storage.manager.class.name" && class != "" && class != AivenPlugin:
		return verbatimError(name, "%s=%s is not supported: Java classes cannot be loaded, and only the objects of %s can be read. "+
			"For a new store, remove the setting and set %s", name, class, AivenPlugin, StoreURLKey)
	case name == "remote.log.metadata.manager.class.name" && class != topicManager:
		return verbatimError(name,
			"%s=%s is not supported: Java classes cannot be loaded, and the metadata of remote segments is always in "+
				"the topic __remote_log_metadata", name, class)
	}
	return nil
}

// checkTiering validates the settings of tiered storage that do not depend on the type of store. It
// skips dedicated controllers, which need no store.
func checkTiering(v *Values) error {
	if !v.usesStore() || !v.Roles().Broker {
		return nil
	}
	if !v.HasTiering() {
		return checkPluginKeys(v)
	}
	for _, name := range sortedKeys(v.staticProps()) {
		if err := CheckTieringClass(name, v.staticProps()[name]); err != nil {
			return err
		}
	}
	if !v.Has(StoreURLKey) && !v.Has("remote.log.storage.manager.class.name") {
		return verbatimError(TieringKey, "%s=true needs a store: set %s to s3://BUCKET/PREFIX or to file:///DIRECTORY",
			TieringKey, StoreURLKey)
	}
	return checkPluginKeys(v)
}

func checkPluginKeys(v *Values) error {
	plugins, err := v.Plugins()
	if err != nil {
		return err
	}
	for _, name := range sortedKeys(plugins.staticProps()) {
		if err := checkPluginKey(plugins, name); err != nil {
			return err
		}
	}
	return nil
}

// checkPluginKey refuses a plugin setting that requests encryption or other behaviour that gregor
// would not provide.
func checkPluginKey(plugins *Values, name string) error {
	k := Lookup(ScopeBroker, name)
	text, _ := plugins.Text(name)
	switch {
	case k == nil && aboutEncryption.MatchString(name) && !keyPairFile.MatchString(name):
		return verbatimError(name, "%s is unknown, and the objects would be stored without the encryption that it asks for. "+
			"Correct it, or remove it and have the bucket encrypt all objects", name)
	case k != nil && k.Status == Refused && !strings.EqualFold(trim(text), *k.Default):
		return verbatimError(name, "%s=%s is not supported: %s", name, text, k.Why)
	}
	return nil
}

// tieringWarnings warns if a remote store is configured but tiered storage is off.
func (v *Values) tieringWarnings() []Warning {
	if v.HasTiering() {
		return nil
	}
	keys := []string{StoreURLKey, "remote.log.storage.manager.class.name"}
	i := slices.IndexFunc(keys, v.Has)
	if i < 0 {
		return nil
	}
	return []Warning{{keys[i], "it has no effect without " + TieringKey + "=true"}}
}

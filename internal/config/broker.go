package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/words"
)

// ErrUnknownKey is returned for unknown names where only known ones are allowed.
var ErrUnknownKey = errors.New("unknown configuration key")

// ErrNotYet means that a configuration is valid in Kafka, but not supported by this version of
// gregor.
var ErrNotYet = errors.New("is not supported in this version")

// ParseBroker parses the properties of a broker and fills in values from config.providers. The
// warnings name keys without effect. If a value is invalid, the error is an [*Error].
func ParseBroker(props map[string]string) (*Values, []Warning, error) {
	resolved, unresolved, err := resolve(props)
	if err != nil {
		return nil, nil, err
	}
	for _, name := range unresolved {
		if name == "log.dirs" || name == "log.dir" || name == "metadata.log.dir" {
			return nil, nil, verbatimError(name,
				"%s=%s: the provider in config.providers has no such value; define it where the broker starts, or write the path itself",
				name, props[name])
		}
	}
	v, list, err := parseBroker(resolved)
	if err != nil {
		return nil, nil, err
	}
	if len(props) == 0 {
		list = append(list, Warning{
			"(none)", "no property is set: the broker uses defaults and stores its data in " + strings.Join(v.LogDirs(), ","),
		})
	}
	for _, name := range unresolved {
		list = append(list, Warning{
			name, "${...} in the value is not replaced, because its provider in config.providers has no such value",
		})
	}
	return v, list, nil
}

func parseBroker(props map[string]string) (_ *Values, _ []Warning, err error) {
	defer func() {
		var e *Error
		if errors.As(err, &e) {
			e.long = true
		}
	}()
	written := map[string]string{}
	maps.Copy(written, props)
	implyTiering(written)
	removed := removeLeftovers(written)
	static, err := withNodeID(written)
	if err != nil {
		return nil, nil, err
	}
	v, err := newValues(ScopeBroker, nil, layer{SourceStatic, static})
	if err != nil {
		return nil, nil, err
	}
	v.leftovers = removed
	if err := checkPlaceholders(v); err != nil {
		return nil, nil, err
	}
	if err := checkBroker(v); err != nil {
		return nil, nil, err
	}
	if err := checkProtection(v); err != nil {
		return nil, nil, err
	}
	if err := checkRefused(v); err != nil {
		return nil, nil, err
	}
	if err := v.CheckCordoned(nil); err != nil {
		return nil, nil, err
	}
	if err := checkTiering(v); err != nil {
		return nil, nil, err
	}
	return v, warnings(v, written), nil
}

// withNodeID returns a copy of the properties in which node.id and broker.id have the same value.
// They are the new and the old name of one setting, so a conflict is an error.
func withNodeID(props map[string]string) (map[string]string, error) {
	static := maps.Clone(props)
	nodeID, hasNode := props["node.id"]
	brokerID, hasBroker := props["broker.id"]
	if hasBroker && strings.TrimSpace(brokerID) == "-1" {
		hasBroker = false // with ZooKeeper, this requests a generated id
		delete(static, "broker.id")
	}
	switch {
	case hasNode && hasBroker:
		if strings.TrimSpace(nodeID) != strings.TrimSpace(brokerID) {
			return nil, &Error{
				Key:    "node.id",
				Value:  &nodeID,
				Reason: "broker.id=" + brokerID + " is different; both names mean the same setting, remove one",
			}
		}
	case hasNode:
		static["broker.id"] = nodeID
	case hasBroker:
		static["node.id"] = brokerID
	}
	return static, nil
}

// NodeID returns node.id or broker.id. ok is false if neither is set.
func (v *Values) NodeID() (id int32, ok bool) {
	if !v.Has("node.id") {
		return 0, false
	}
	return v.Int32("node.id"), true
}

// LogDirs returns log.dirs, or log.dir if log.dirs is not set.
func (v *Values) LogDirs() []string { return decodeDirs(v.logDirsAsWritten()) }

func (v *Values) logDirsAsWritten() []string {
	if v.Has("log.dirs") {
		return v.List("log.dirs")
	}
	return v.List("log.dir")
}

// CordonedLogDirs returns the log directories that get no new replicas (KIP-1066).
func (v *Values) CordonedLogDirs() []string {
	if cordoned := v.List(CordonKey); !slices.Equal(cordoned, []string{"*"}) {
		return decodeDirs(cordoned)
	}
	return v.LogDirs()
}

// CordonKey is the broker setting that lists the log directories that get no new replicas
// (KIP-1066).
const CordonKey = "cordoned.log.dirs"

// CordonMarkPrefix starts the names of the dynamic broker settings that mark a log directory as
// cordoned by `gregor decommission`, and not by the operator. A mark changes in the same request as
// cordoned.log.dirs. The rest of the name identifies the directory; the value cannot, because
// DescribeConfigs hides the values of unknown settings.
const CordonMarkPrefix = "decommission.cordon."

// CheckCordoned checks cordoned.log.dirs, with the changes in props, against the log directories of
// this node.
func (v *Values) CheckCordoned(props map[string]string) error {
	cordoned := v.List(CordonKey)
	if text, ok := props[CordonKey]; ok {
		cordoned = splitList(text)
	}
	if slices.Equal(cordoned, []string{"*"}) {
		return nil
	}
	if slices.Contains(cordoned, "*") {
		return verbatimError(CordonKey, "When %s is set to *, it must not contain other values", CordonKey)
	}
	for _, dir := range cordoned {
		if !slices.Contains(v.LogDirs(), DecodeDir(dir)) {
			return verbatimError(CordonKey, "All entries in %s must be present in log.dirs or log.dir. Missing entries : %s",
				CordonKey, dir)
		}
	}
	return nil
}

// MetadataDir returns the directory that contains __cluster_metadata-0.
func (v *Values) MetadataDir() string {
	if dir := v.String("metadata.log.dir"); dir != "" {
		return DecodeDir(dir)
	}
	return v.LogDirs()[0]
}

// Directories returns the log directories, plus the metadata directory if that is not one of them.
func (v *Values) Directories() []string {
	dirs := v.LogDirs()
	if v.OnZooKeeper() {
		return dirs
	}
	own := v.MetadataDir()
	for _, d := range dirs {
		if filepath.Clean(d) == filepath.Clean(own) {
			return dirs
		}
	}
	return append(append([]string(nil), dirs...), own)
}

// Set returns a copy of v with some static properties changed. An empty string removes a property.
// Callers use Set for values that are discovered at startup, such as the node id in a log
// directory.
func (v *Values) Set(props map[string]string) (*Values, error) {
	next := maps.Clone(v.staticProps())
	for k, text := range props {
		if text == "" {
			delete(next, k)
		} else {
			next[k] = text
		}
	}
	n, _, err := parseBroker(next)
	if err != nil {
		return nil, err
	}
	n.leftovers = slices.Concat(v.leftovers, n.leftovers)
	return n, nil
}

// Static returns a copy of the properties that the broker was started with.
func (v *Values) Static() map[string]string { return maps.Clone(v.staticProps()) }

func warnings(v *Values, props map[string]string) []Warning {
	list, _ := CheckJava(props, v.javaUses()) // checkRefused has already reported any error.
	for _, name := range sortedKeys(props) {
		k := Lookup(ScopeBroker, name)
		switch {
		case name == "":
			list = append(list, Warning{"(none)", "a line without a name before = is ignored"})
		case IsProviderKey(name):
		case k == nil && mayBeSecret(name, props[name]):
			list = append(list, Warning{
				"(hidden)", "a line without a setting is ignored; if it belongs to the value above it, end the line above with a backslash",
			})
		case IsJava(name):
		case k == nil && v.isPluginKey(name):
		case k == nil && listenerOverride(name) == nil:
			list = append(list, Warning{name, cmp.Or(v.listenerWarning(name), unknownWarning(name))})
		case k != nil && k.hasLostEffect(v.OnZooKeeper()): // Ignored has the warning.
		default:
			if k == nil {
				k = listenerOverride(name)
			}
			if k.Status == Later {
				list = append(list, Warning{name, k.Effect()})
			}
		}
	}
	return append(list, v.doubts()...)
}

// mayBeSecret reports whether the name of an unknown setting must be hidden. If a multi-line value
// lacks a backslash, its next line is parsed as a new setting. The name may then be a password, or
// a line of a private key.
func mayBeSecret(name, value string) bool {
	return !strings.Contains(name, ".") && strings.Trim(value, "= ") == ""
}

// doubts returns warnings about valid values that may not do what was intended.
func (v *Values) doubts() []Warning {
	list := slices.Concat(v.Ignored(), groupWarnings(v), v.anonymousWarnings(), v.tieringWarnings(), v.backupWarnings())
	for _, name := range sortedKeys(v.staticProps()) {
		if k := Lookup(ScopeBroker, name); k != nil && k.Type == TypeList {
			if text, _ := v.Text(name); len(splitList(text)) > len(v.List(name)) {
				list = append(list, Warning{name, "a value is listed twice; the second one is ignored"})
			}
		}
	}
	if beat, session := v.Int64("broker.heartbeat.interval.ms"), v.Int64("broker.session.timeout.ms"); beat*2 > session {
		list = append(list, Warning{
			"broker.heartbeat.interval.ms",
			fmt.Sprintf(
				"%d ms is more than half of broker.session.timeout.ms=%d: the controller fences the broker when one heartbeat is late; set at most %d",
				beat, session, session/2),
		})
	}
	if _, ok := v.staticProps()["sasl.jaas.config"]; ok {
		list = append(list, Warning{
			"sasl.jaas.config",
			"a broker does not use it: put listener.name.NAME.MECHANISM. in front, such as listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config",
		})
	}
	if roles := v.Roles(); !roles.Broker {
		if ls, err := v.Listeners(); err == nil && ls.Unused != "" {
			list = append(list, Warning{"advertised.listeners", "this node is only a controller and does not advertise " + ls.Unused})
		}
	}
	return list
}

// Nearest returns a key of the scope within an edit distance of two from name, or "".
func Nearest(scope Scope, name string) string {
	for _, k := range Keys(scope) {
		if d := len(k.Name) - len(name); d >= -2 && d <= 2 && words.Distance(name, k.Name) <= 2 {
			return k.Name
		}
	}
	return ""
}

// checkBroker checks combinations of keys, the quorum and the listeners.
func checkBroker(v *Values) error {
	for _, check := range []func(*Values) error{checkRoles, checkDirs, checkLog, checkRequests, checkGroups, checkAuthorizer} {
		if err := check(v); err != nil {
			return err
		}
	}
	_, err := v.Listeners()
	return err
}

func checkDirs(v *Values) error {
	for _, dir := range append(slices.Clone(v.logDirsAsWritten()), v.String("metadata.log.dir")) {
		if strings.Contains(dir, "${") {
			return verbatimError("log.dirs",
				"%s is not a directory: ${...} in a properties file is replaced only by a provider. Write the path, or use ${env:NAME} with config.providers=env and config.providers.env.class=%sEnvVarConfigProvider",
				dir, kafkaProvider)
		}
	}
	for _, key := range []string{"log.dirs", "log.dir"} {
		if !v.Has(key) {
			continue
		}
		dirs := decodeDirs(v.List(key))
		text, _ := v.Text(key)
		if len(dirs) == 0 {
			return &Error{Key: key, Value: &text, Reason: "at least one directory is required"}
		}
		if slices.Contains(dirs, "") {
			return &Error{Key: key, Value: &text, Reason: "a directory name is empty"}
		}
		for i, dir := range dirs {
			same := func(other string) bool { return filepath.Clean(other) == filepath.Clean(dir) }
			if j := slices.IndexFunc(dirs[:i], same); j >= 0 {
				return verbatimError(key, "%s names one directory twice, as %s and as %s: remove one of them", key, dirs[j], dir)
			}
		}
	}
	return nil
}

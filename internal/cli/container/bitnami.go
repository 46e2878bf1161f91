package container

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/storage/log/logfile"
)

const (
	bitnamiPrefix     = "KAFKA_CFG_"
	bitnamiDataDir    = "/bitnami/kafka/data"
	bitnamiMountedDir = "/bitnami/kafka/config" // Bitnami's image copies these files to bitnamiConfigDir.
	bitnamiConfigDir  = "/opt/bitnami/kafka/config"
	bitnamiOldDir     = "/opt/bitnami/kafka/conf"
	bitnamiScriptsDir = "/docker-entrypoint-initdb.d"
)

// bitnamiVariables lists the variables of Bitnami's image that do not map directly to broker
// properties.
var bitnamiVariables = []string{
	"KAFKA_CLIENT_USERS", "KAFKA_CLIENT_PASSWORDS", "KAFKA_BROKER_USER", "KAFKA_BROKER_PASSWORD",
	"KAFKA_INTER_BROKER_USER", "KAFKA_INTER_BROKER_PASSWORD", "KAFKA_CONTROLLER_USER", "KAFKA_CONTROLLER_PASSWORD",
	"KAFKA_TLS_TYPE", "KAFKA_TLS_CLIENT_AUTH", "KAFKA_TLS_TRUSTSTORE_FILE", "KAFKA_CERTIFICATE_PASSWORD",
	"KAFKA_ZOOKEEPER_PROTOCOL", "KAFKA_ZOOKEEPER_USER", "KAFKA_ZOOKEEPER_PASSWORD", "KAFKA_ZOOKEEPER_TLS_TYPE",
	"KAFKA_ZOOKEEPER_TLS_TRUSTSTORE_FILE", "KAFKA_ZOOKEEPER_TLS_KEYSTORE_PASSWORD", "KAFKA_ZOOKEEPER_TLS_TRUSTSTORE_PASSWORD",
	"KAFKA_ZOOKEEPER_TLS_VERIFY_HOSTNAME",
	"KAFKA_KRAFT_CLUSTER_ID", "KAFKA_KRAFT_VERSION", "KAFKA_INITIAL_CONTROLLERS", "KAFKA_SKIP_KRAFT_STORAGE_INIT", "KAFKA_MOUNTED_CONF_DIR",
	"KAFKA_EXTRA_FLAGS", "KAFKA_NODE_ID_COMMAND", "KAFKA_BROKER_ID_COMMAND", "KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND",
	"KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS_COMMAND", "KAFKA_INITIAL_CONTROLLERS_COMMAND",
	// These variables only affect Bitnami's sample client files, or duplicate process.roles.
	"KAFKA_CLIENT_LISTENER_NAME", "KAFKA_CLIENT_LISTENER", "KAFKA_CLIENT_SASL_MECHANISM", "KAFKA_ENABLE_KRAFT",
}

func isBitnamiVariable(name string) bool {
	return strings.HasPrefix(name, bitnamiPrefix) || slices.Contains(bitnamiVariables, name) ||
		strings.HasPrefix(name, "KAFKA_TLS_") && strings.HasSuffix(name, "_AUTH")
}

// readFileVariables replaces each supported variable NAME_FILE in env with a variable NAME that
// holds the file's content.
func readFileVariables(env map[string]string, root string) error {
	others := []string{"KAFKA_OPTS", "KAFKA_HEAP_OPTS", "JAVA_TOOL_OPTIONS", "KAFKA_CLUSTER_ID"}
	for _, variable := range sortedNames(env) {
		name, ok := strings.CutSuffix(variable, "_FILE")
		isKey := strings.HasPrefix(name, bitnamiPrefix) && config.Lookup(config.ScopeBroker, bitnamiKey(name)) != nil
		if !ok || !isKey && !slices.Contains(bitnamiVariables, name) && !slices.Contains(others, name) {
			continue
		}
		path := env[variable]
		delete(env, variable)
		if path == "" {
			continue
		}
		text, err := readSecret(below(root, path))
		if err != nil {
			return fmt.Errorf("%s: %w; mount the file, readable for user %d", variable, err, os.Getuid())
		}
		env[name] = text
	}
	return nil
}

// below resolves an absolute container path against root. It returns a relative path unchanged.
func below(root, path string) string {
	if !strings.HasPrefix(path, "/") {
		return path
	}
	return filepath.Join(root, path)
}

// bitnami emulates the startup scripts of Bitnami's image.
type bitnami struct {
	*Settings
	env map[string]string
	// dirs lists the configuration directories in search order.
	dirs    []string
	hasFile bool // a server.properties is mounted, so Bitnami's defaults do not apply
}

// readBitnami adds the properties from KAFKA_CFG_* and from a mounted file. It returns nil if the
// container has no Bitnami-specific variables or files.
func (s *Settings) readBitnami(env map[string]string) (*bitnami, error) {
	b := &bitnami{Settings: s, env: env}
	for _, dir := range []string{cmp.Or(env["KAFKA_MOUNTED_CONF_DIR"], bitnamiMountedDir), bitnamiConfigDir, bitnamiOldDir} {
		b.dirs = append(b.dirs, below(s.root, dir))
	}
	hasVariable := slices.ContainsFunc(sortedNames(env), func(name string) bool { return isBitnamiVariable(name) && env[name] != "" })
	if !hasVariable && b.find("server.properties") == "" && b.find("certs") == "" && b.find(jaasFile) == "" {
		return nil, nil
	}
	if err := b.refuseCommands(); err != nil {
		return nil, err
	}
	if err := b.addProperties(); err != nil {
		return nil, err
	}
	return b, b.addFile()
}

// find searches the configuration directories for a file, and returns its path or "".
func (b *bitnami) find(name string) string {
	for _, dir := range b.dirs {
		if path := filepath.Join(dir, name); tool.MayExist(path) {
			return path
		}
	}
	return ""
}

// mounted maps a path in bitnamiConfigDir to the mounted file that Bitnami's image would have
// copied there. It returns other paths unchanged.
func (b *bitnami) mounted(path string) string {
	name, ok := strings.CutPrefix(path, bitnamiConfigDir+"/")
	if !ok {
		return path
	}
	return cmp.Or(b.find(name), path)
}

func (b *bitnami) refuseCommands() error {
	for _, name := range bitnamiVariables {
		setting, isCommand := strings.CutSuffix(name, "_COMMAND")
		if isCommand && b.env[name] != "" {
			return fmt.Errorf("%s of Bitnami's image is not supported, because no commands are run; set %s to the result", name, setting)
		}
	}
	if b.env["KAFKA_EXTRA_FLAGS"] != "" {
		return errors.New("KAFKA_EXTRA_FLAGS of Bitnami's image is not supported; set a variable KAFKA_CFG_* for each --override")
	}
	if scripts, _ := os.ReadDir(below(b.root, bitnamiScriptsDir)); len(scripts) > 0 {
		b.warn(bitnamiScriptsDir, "the scripts of this directory are not run; run them before the container starts")
	}
	return nil
}

// bitnamiKey maps KAFKA_CFG_A_B to a.b. The names SASL_SSL and SASL_PLAINTEXT of listeners keep
// their underscore.
func bitnamiKey(variable string) string {
	key := dotted(strings.TrimPrefix(variable, bitnamiPrefix))
	return strings.NewReplacer("sasl.ssl", "sasl_ssl", "sasl.plaintext", "sasl_plaintext").Replace(key)
}

// addProperties adds the settings from the KAFKA_CFG_* variables. As in Bitnami's image, KAFKA_X
// normally takes precedence over KAFKA_CFG_X.
func (b *bitnami) addProperties() error {
	plainListeners := b.Properties["listeners"]
	for _, name := range sortedNames(b.env) {
		key := bitnamiKey(name)
		if !strings.HasPrefix(name, bitnamiPrefix) || isEmptyListeners(key, b.env[name]) {
			continue
		}
		value, err := propertyValue(b.env[name])
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		switch other := b.variables[key]; {
		case other == "" || b.Properties[key] == value:
			b.set(key, value, name)
		case key == "listeners" && b.areOpen(plainListeners):
			b.set(key, value, name)
			b.warn(other, "this variable is ignored, because "+name+" has another value")
		default:
			if err := b.conflict(key, other, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// areOpen reports whether listeners consists of a single listener named PLAINTEXT, which no
// variable maps to a secure protocol.
func (b *bitnami) areOpen(listeners string) bool {
	maps := strings.ToUpper("," + b.env[bitnamiPrefix+"LISTENER_SECURITY_PROTOCOL_MAP"])
	isRemapped := strings.Contains(strings.ReplaceAll(maps, " ", ""), ",PLAINTEXT:S")
	return !isRemapped && slices.Equal(b.listenersIn(listeners), []listener{{"PLAINTEXT", "PLAINTEXT"}})
}

// conflict handles two sources that set key to different values. For a security setting it returns
// an error, because the ignored value could be the stricter value. Otherwise it only warns.
func (b *bitnami) conflict(key, winner, loser string) error {
	if config.IsAboutSecurity(key) || key == "listeners" {
		return fmt.Errorf("%s and %s have different values for %s; remove one of them", winner, loser, key)
	}
	b.warn(loser, "this variable is ignored, because "+winner+" has another value")
	return nil
}

// require sets a security property to the value that a Bitnami environment variable implies. If
// KAFKA_CFG_* or server.properties sets another value, it reports a conflict. Bitnami's image would
// instead let the variable override KAFKA_CFG_*.
func (b *bitnami) require(key, value, variable string) error {
	if other, ok := b.Properties[key]; ok && !strings.EqualFold(strings.TrimSpace(other), value) {
		return b.conflict(key, cmp.Or(b.variables[key], "server.properties"), variable)
	}
	b.setDefault(key, value, variable)
	return nil
}

// addFile adds the settings of a mounted server.properties, if there is one. They override the
// environment variables, because Bitnami's image ignores the variables when that file is mounted.
func (b *bitnami) addFile() error {
	path := b.find("server.properties")
	if path == "" {
		return nil
	}
	b.hasFile = true
	props, err := config.ReadProperties(path)
	if err != nil {
		return err
	}
	for _, key := range sortedNames(props) {
		if variable := b.variables[key]; variable != "" && strings.TrimSpace(b.Properties[key]) != strings.TrimSpace(props[key]) {
			if err := b.conflict(key, path, variable); err != nil {
				return err
			}
		}
		b.set(key, props[key], path)
	}
	return nil
}

// configure derives the defaults and the TLS, SASL and ZooKeeper settings from Bitnami's own
// variables and the mounted files. Explicitly set properties take precedence.
func (b *bitnami) configure() error {
	for key, value := range b.Properties {
		if strings.HasSuffix(key, ".location") {
			b.Properties[key] = b.mounted(value)
		}
	}
	if !b.hasFile {
		b.addDefaults()
	}
	for _, step := range []func() error{b.prepareFormat, b.addStores, b.addLogins, b.addZooKeeper} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// addDefaults adds the settings from Bitnami's sample server.properties that a single broker needs.
func (b *bitnami) addDefaults() {
	for key, value := range singleNode() {
		if strings.HasSuffix(key, ".replication.factor") || strings.HasSuffix(key, ".min.isr") {
			b.setDefault(key, value, "")
		}
	}
	hasListener := func(name string) bool {
		return slices.ContainsFunc(b.listeners(), func(l listener) bool { return l.name == name })
	}
	if hasListener("INTERNAL") && !hasListener("PLAINTEXT") && b.Properties["security.inter.broker.protocol"] == "" {
		b.setDefault("inter.broker.listener.name", "INTERNAL", "")
	}
}

// prepareFormat chooses how empty directories are formatted. As in Bitnami's image, the cluster id
// of existing data overrides the variables.
func (b *bitnami) prepareFormat() error {
	if b.Properties["process.roles"] == "" {
		return nil
	}
	if id := cmp.Or(b.Properties["cluster.id"], b.env["KAFKA_KRAFT_CLUSTER_ID"]); id != "" {
		b.ClusterID = id
	}
	dir, _, _ := strings.Cut(cmp.Or(b.Properties["metadata.log.dir"], b.Properties["log.dirs"], b.Properties["log.dir"]), ",")
	meta, err := config.ReadProperties(filepath.Join(strings.TrimSpace(dir), logfile.MetaPropertiesFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w; the data of Bitnami's image belongs to user 1001, so run the container as that user", err)
	}
	b.ClusterID = cmp.Or(meta["cluster.id"], b.ClusterID)
	if isYes(b.env["KAFKA_SKIP_KRAFT_STORAGE_INIT"]) {
		b.ClusterID = ""
	}
	if b.Properties["controller.quorum.voters"] != "" || !strings.Contains(b.Properties["process.roles"], "controller") {
		return nil
	}
	b.setDefault("controller.quorum.bootstrap.servers", "localhost:9093", "")
	if meta != nil {
		return nil
	}
	b.InitialControllers = b.env["KAFKA_INITIAL_CONTROLLERS"]
	// Format as standalone only if there is a single controller. Several standalone controllers
	// would each form their own cluster.
	b.Standalone = b.InitialControllers == "" && len(splitList(b.Properties["controller.quorum.bootstrap.servers"])) == 1
	return nil
}

// warnUnused warns that the given variables have no effect, if they are set.
func (b *bitnami) warnUnused(why string, variables ...string) {
	for _, name := range variables {
		if b.env[name] != "" {
			b.warn(name, "this variable protects nothing, because "+why)
		}
	}
}

// oneOf returns the element of allowed that equals the variable's value, ignoring case. allowed[0]
// is the default.
func (b *bitnami) oneOf(variable string, allowed ...string) (string, error) {
	value := cmp.Or(strings.TrimSpace(b.env[variable]), allowed[0])
	i := slices.IndexFunc(allowed, func(a string) bool { return strings.EqualFold(a, value) })
	if i < 0 {
		return "", fmt.Errorf("%s is %q, but must be one of %s", variable, value, strings.Join(allowed, ", "))
	}
	return allowed[i], nil
}

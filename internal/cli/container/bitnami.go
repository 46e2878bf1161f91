package container

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/cli/container/images"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
)

const bitnamiPrefix = "KAFKA_CFG_"

func isBitnamiVariable(name string) bool {
	return images.BitnamiKafka.Signs.Match(name) || strings.HasPrefix(name, "KAFKA_TLS_") && strings.HasSuffix(name, "_AUTH")
}

// mayBeInFile reports whether Bitnami's image takes a variable NAME from the file in NAME_FILE.
func mayBeInFile(name string) bool {
	if strings.HasPrefix(name, bitnamiPrefix) {
		return config.Lookup(config.ScopeBroker, bitnamiKey(name)) != nil
	}
	others := []string{"KAFKA_OPTS", "KAFKA_HEAP_OPTS", "JAVA_TOOL_OPTIONS", "KAFKA_CLUSTER_ID"}
	return images.BitnamiKafka.Signs.Match(name) || slices.Contains(others, name)
}

// bitnami emulates the startup scripts of Bitnami's image.
type bitnami struct {
	*Broker
	hasFile bool // a server.properties is mounted, so Bitnami's defaults do not apply
}

// readBitnami adds the properties from KAFKA_CFG_* and from a mounted file. It returns nil if the
// container has no Bitnami-specific variables or files.
func (b *Broker) readBitnami() (*bitnami, error) {
	hasVariable := slices.ContainsFunc(sortedNames(b.env), func(name string) bool { return isBitnamiVariable(name) && b.env[name] != "" })
	if !hasVariable && b.findBitnami("server.properties") == "" && b.findBitnami("certs") == "" && b.findBitnami(jaasFile) == "" {
		return nil, nil
	}
	if b.env["KAFKA_EXTRA_FLAGS"] != "" {
		return nil, errors.New("KAFKA_EXTRA_FLAGS of Bitnami's image is not supported; set a variable KAFKA_CFG_* for each --override")
	}
	scripts := &bitnami{Broker: b}
	if err := scripts.addProperties(); err != nil {
		return nil, err
	}
	return scripts, scripts.addFile()
}

// findBitnami searches Bitnami's configuration directories for a file, and returns its path or "".
func (c *Container) findBitnami(name string) string {
	mounted := cmp.Or(c.env["KAFKA_MOUNTED_CONF_DIR"], images.BitnamiMountedDir)
	for _, dir := range []string{mounted, images.BitnamiConfigDir, images.BitnamiOldConfigDir} {
		if path := filepath.Join(c.path(dir), name); tool.MayExist(path) {
			return path
		}
	}
	return ""
}

// mounted maps a path in Bitnami's configuration directory to the mounted file that its image would
// have copied there. It returns other paths unchanged.
func (b *bitnami) mounted(path string) string {
	name, ok := strings.CutPrefix(path, images.BitnamiConfigDir+"/")
	if !ok {
		return path
	}
	return cmp.Or(b.findBitnami(name), path)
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
	path := b.findBitnami("server.properties")
	if path == "" {
		return nil
	}
	props, err := config.ReadProperties(path)
	if err != nil {
		return err
	}
	// A script that appends to the file of Bitnami's image creates one with only its own lines.
	const appended = images.BitnamiConfigDir + "/server.properties"
	isOwnFile := path == b.path(appended) && b.mounts != nil && b.mounts.of(appended).kind == noVolume
	b.hasFile = !isOwnFile || props["listeners"]+props["process.roles"]+props["zookeeper.connect"] != ""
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
	stored, err := b.storedClusterID()
	if err != nil {
		return err
	}
	b.ClusterID = cmp.Or(stored, b.ClusterID)
	if isYes(b.env["KAFKA_SKIP_KRAFT_STORAGE_INIT"]) {
		b.ClusterID = ""
	}
	if b.Properties["controller.quorum.voters"] != "" || !strings.Contains(b.Properties["process.roles"], "controller") {
		return nil
	}
	b.setDefault("controller.quorum.bootstrap.servers", "localhost:9093", "")
	if stored != "" {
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

package container

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/config/jvm"
	"gregor/internal/storage/log/logfile"
)

const (
	mountedDir = "/mnt/shared/config"
	configDir  = "/opt/kafka/config"
	secretsDir = "/etc/kafka/secrets"
	volumeDir  = "/var/lib/kafka/data"

	// defaultClusterID is the default of Apache Kafka's image, so volumes formatted by that image
	// have this id.
	defaultClusterID = "5L6g3nShT-eMCtK--X86sw"
)

// Settings is the node configuration derived from a container's environment and mounted files.
type Settings struct {
	Properties map[string]string // broker properties and JVM options
	Warnings   []config.Warning
	LogLevel   string

	// The following fields control how empty log directories are formatted.
	ClusterID          string // If empty, nothing is formatted and the nodes choose an id.
	InitialControllers string // the voters of a dynamic quorum, as for kafka-storage
	Standalone         bool   // this node is the only voter of a dynamic quorum
	ScramUsers         []ScramUser

	root string
	// variables maps a property to the variable that set it, if any.
	variables map[string]string
}

// Read derives the settings from environ, a list of NAME=VALUE pairs, and from the files below
// root. Variables override /mnt/shared/config/server.properties. If no properties are given at all,
// Read returns the settings of a single-node cluster.
func Read(environ []string, root string) (*Settings, error) {
	env := byName(environ)
	if err := readFileVariables(env, root); err != nil {
		return nil, err
	}
	s := &Settings{
		Properties: map[string]string{},
		variables:  map[string]string{},
		root:       root,
		LogLevel:   logLevel(env["KAFKA_LOG4J_ROOT_LOGLEVEL"]),
	}
	mounted, err := config.ReadProperties(filepath.Join(root, mountedDir, "server.properties"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	maps.Copy(s.Properties, mounted)
	if err := s.addVariables(env); err != nil {
		return nil, err
	}
	b, err := s.readBitnami(env)
	if err != nil {
		return nil, err
	}
	dir := "/tmp/kafka-logs"
	if len(s.Properties) == 0 || s.onlyOpensHTTP() {
		if err := refuseZooKeeperImage(env); err != nil {
			return nil, err
		}
		maps.Copy(s.Properties, singleNode())
		dir = "/tmp/kraft-combined-logs"
	}
	if err := s.refuseRegistryImage(env); err != nil {
		return nil, err
	}
	s.deriveListeners()
	s.requireCertificates()
	if err := s.addSecrets(); err != nil {
		return nil, err
	}
	if s.Properties["log.dirs"] == "" && s.Properties["log.dir"] == "" {
		dirs := []string{dir, volumeDir, bitnamiDataDir}
		if b != nil || env["ALLOW_PLAINTEXT_LISTENER"] != "" {
			dirs = []string{bitnamiDataDir, dir, volumeDir}
		}
		s.Properties["log.dirs"] = dataDir(root, dirs)
	}
	switch id := env["CLUSTER_ID"]; {
	case id == "auto", s.Properties["process.roles"] == "" && (id == "" || s.Properties["zookeeper.connect"] != ""):
	default:
		s.ClusterID = cmp.Or(id, defaultClusterID)
	}
	if b != nil {
		if err := b.configure(); err != nil {
			return nil, err
		}
	}
	if err := s.refusePlaintext(env); err != nil {
		return nil, err
	}
	config.AddJava(s.Properties, jvm.Read(jvm.Broker, func(name string) string { return env[name] }))
	return s, nil
}

func byName(environ []string) map[string]string {
	env := map[string]string{}
	for _, pair := range environ {
		name, value, _ := strings.Cut(pair, "=")
		env[name] = value
	}
	return env
}

func (s *Settings) set(key, value, variable string) {
	s.Properties[key] = value
	s.variables[key] = variable
}

// setDefault sets a property unless it is already set. The last argument names the environment
// variable that the value came from, or is "" for a built-in default.
func (s *Settings) setDefault(key, value, variable string) {
	if _, ok := s.Properties[key]; !ok {
		s.set(key, value, variable)
	}
}

func (s *Settings) warn(variable, message string) {
	s.Warnings = append(s.Warnings, config.Warning{Key: variable, Message: message})
}

// WithVariables returns s.Warnings followed by the given warnings. If a warning is about a security
// setting, it adds the name of the environment variable that the setting came from.
func (s *Settings) WithVariables(warnings []config.Warning) []config.Warning {
	all := slices.Clone(s.Warnings)
	for _, w := range warnings {
		if variable := s.variables[w.Key]; variable != "" && config.IsAboutSecurity(w.Key) {
			w.Key += " (" + variable + ")"
		}
		all = append(all, w)
	}
	return all
}

// Explain adds to a configuration error where the setting came from, such as the name of the
// environment variable.
func (s *Settings) Explain(err error) error {
	if bad, ok := errors.AsType[*config.Error](err); ok && s.variables[bad.Key] != "" {
		return fmt.Errorf("%s: %w", s.variables[bad.Key], err)
	}
	return fmt.Errorf("%w (settings come from KAFKA_* variables and %s/server.properties)", err, mountedDir)
}

// dataDir chooses the default log directory. It takes the first of these that applies:
//   - An entry of dirs that is already formatted.
//   - dirs[0], unless it is read-only. This is the default of the Kafka container image that gregor
//     imitates, so users mount their volumes there.
//   - volumeDir.
func dataDir(root string, dirs []string) string {
	for _, dir := range dirs {
		if tool.MayExist(filepath.Join(root, dir, logfile.MetaPropertiesFile)) {
			return filepath.Join(root, dir)
		}
	}
	first := filepath.Join(root, dirs[0])
	if err := os.MkdirAll(first, 0o755); errors.Is(err, syscall.EROFS) {
		return filepath.Join(root, volumeDir)
	}
	return first
}

func logLevel(log4j string) string {
	switch strings.ToUpper(log4j) {
	case "":
		return "INFO"
	case "OFF":
		return "FATAL"
	case "ALL":
		return "TRACE"
	}
	return log4j
}

func singleNode() map[string]string {
	return map[string]string{
		"process.roles":             "broker,controller",
		"node.id":                   "1",
		"controller.quorum.voters":  "1@localhost:9093",
		"controller.listener.names": "CONTROLLER",
		"listeners":                 "PLAINTEXT://:9092,CONTROLLER://:9093",
		"advertised.listeners":      "PLAINTEXT://localhost:9092",

		"offsets.topic.replication.factor":                 "1",
		"transaction.state.log.replication.factor":         "1",
		"transaction.state.log.min.isr":                    "1",
		"share.coordinator.state.topic.replication.factor": "1",
		"share.coordinator.state.topic.min.isr":            "1",
	}
}

package container

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"gregor/internal/config"
)

const (
	mountedDir = "/mnt/shared/config"
	configDir  = "/opt/kafka/config"
	secretsDir = "/etc/kafka/secrets"
	volumeDir  = "/var/lib/kafka/data"

	// defaultClusterID is that of Apache Kafka's image. Volumes that it has written have this id.
	defaultClusterID = "5L6g3nShT-eMCtK--X86sw"
)

// Settings are what a container asks of its node.
type Settings struct {
	Properties map[string]string
	ClusterID  string // for empty directories; "" if the nodes choose one
	LogLevel   string

	variables map[string]string // the variable of each property that has one
}

// Read reads variables, each NAME=VALUE, and the files below root. Variables win over a mounted server.properties. Without both, the
// settings are those of a single node.
func Read(environ []string, root string) (*Settings, error) {
	env := map[string]string{}
	for _, pair := range environ {
		name, value, _ := strings.Cut(pair, "=")
		env[name] = value
	}
	s := &Settings{Properties: map[string]string{}, variables: map[string]string{}, LogLevel: logLevel(env["KAFKA_LOG4J_ROOT_LOGLEVEL"])}
	mounted, err := config.ReadProperties(filepath.Join(root, mountedDir, "server.properties"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	maps.Copy(s.Properties, mounted)
	if err := s.addVariables(env, root); err != nil {
		return nil, err
	}
	dir := "/tmp/kafka-logs"
	if len(s.Properties) == 0 {
		s.Properties, dir = singleNode(), "/tmp/kraft-combined-logs"
	}
	if s.Properties["log.dirs"] == "" && s.Properties["log.dir"] == "" {
		s.Properties["log.dirs"] = dataDir(filepath.Join(root, dir), filepath.Join(root, volumeDir))
	}
	switch id := env["CLUSTER_ID"]; {
	case id == "auto", s.Properties["process.roles"] == "" && (id == "" || s.Properties["zookeeper.connect"] != ""):
	default:
		s.ClusterID = cmp.Or(id, defaultClusterID)
	}
	return s, nil
}

// Explain adds to an error about a setting where that setting is made.
func (s *Settings) Explain(err error) error {
	if bad, ok := errors.AsType[*config.Error](err); ok && s.variables[bad.Key] != "" {
		return fmt.Errorf("%s: %w", s.variables[bad.Key], err)
	}
	return fmt.Errorf("%w (settings come from KAFKA_* variables and %s/server.properties)", err, mountedDir)
}

// dataDir chooses the directory of Apache Kafka's image, because users mount volumes there. A read-only container has only the image's
// volume. Data that is in one of the two always decides.
func dataDir(apache, volume string) string {
	for _, dir := range []string{apache, volume} {
		if _, err := os.Stat(filepath.Join(dir, "meta.properties")); err == nil {
			return dir
		}
	}
	if err := os.MkdirAll(apache, 0o755); errors.Is(err, syscall.EROFS) {
		return volume
	}
	return apache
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

package images

// StartScripts is the directory of the scripts that start a container. It is not below /etc/kafka,
// because many users mount a directory there.
const StartScripts = "/opt/kafka/docker"

// The default directories of Apache's image: without any setting, and with some.
const (
	SingleNodeDir = "/tmp/kraft-combined-logs"
	DefaultDir    = "/tmp/kafka-logs"
)

// MountedDir is the directory whose files Apache's image copies to its configuration directory.
const MountedDir = "/mnt/shared/config"

// ApacheKafka has no signs, because it shares its variables with Confluent's image.
var ApacheKafka = &Image{
	Name: "apache/kafka",
	Role: Broker,
	Renamed: notSettings("KAFKA_", "VERSION", "OPTS", "HEAP_OPTS", "GC_LOG_OPTS", "JVM_PERFORMANCE_OPTS", "JMX_OPTS", "JMX_HOSTNAME",
		"JMX_PORT", "LOG4J_OPTS", "LOG4J_ROOT_LOGLEVEL", "LOG4J_LOGGERS", "TOOLS_LOG4J_LOGLEVEL"),
	Files:        []string{MountedDir + "/server.properties", "/opt/kafka/config/server.properties"},
	DefaultFiles: []string{"/etc/kafka/docker/server.properties", "/opt/kafka/config/kraft/server.properties"},
	Data:         []Dirs{{Path: DefaultDir}, {Path: SingleNodeDir}},
	Ready:        "Transitioning from RECOVERY to RUNNING. Kafka Server started",

	Writable: []string{"/home/appuser", "/opt/kafka", "/opt/kafka/config", "/etc/kafka", "/etc/kafka/secrets", MountedDir, StartScripts},
	Scripts: map[string]string{
		StartScripts + "/run":               runScript,
		StartScripts + "/bash-config":       nothing,
		StartScripts + "/configureDefaults": nothing,
		StartScripts + "/configure":         gregor + " container --configure",
		StartScripts + "/ensure":            nothing,
		StartScripts + "/launch":            "exec " + gregor + " container",
		"/__cacert_entrypoint.sh":           passOn,
	},
	Links: map[string]string{"/etc/kafka/docker": StartScripts},
}

// UntouchedFile has the modification time of all files in the image that nobody has changed.
const UntouchedFile = "/opt/kafka/LICENSE"

const runScript = `steps=` + StartScripts + `
. $steps/bash-config
for variable in "$@"; do export "$variable"; done
. $steps/configureDefaults
# All files of the image have the same time, so another time shows a change.
is_edited() { [ "$1" -nt ` + UntouchedFile + ` ] || [ "$1" -ot ` + UntouchedFile + ` ]; }
# The step launch needs no preparation, so the other steps run only if a user has added to them.
if is_edited $steps/configure || is_edited $steps/ensure; then
  # An added kafka-storage fails if the data has another cluster id, and that data must still start.
  . $steps/configure || grep -q kafka-storage $steps/configure || exit 1
  bash $steps/ensure || grep -q kafka-storage $steps/ensure || exit 1
fi
exec $steps/launch`

// ApacheZooKeeper is Docker's official image of ZooKeeper.
var ApacheZooKeeper = &Image{
	Name:  "zookeeper",
	Role:  ZooKeeper,
	Signs: Patterns{"ZOO_*"},
	Renamed: with(notSettings("ZOO_", "MY_ID", "SERVERS", "CFG_EXTRA", "CONF_DIR", "LOG_DIR", "LOG4J_PROP"), map[string]string{
		"ZOO_PORT":                "clientPort",
		"ZOO_ADMINSERVER_ENABLED": "admin.enableServer",
	}),
	Files: []string{"/conf/zoo.cfg", "/opt/kafka/config/zookeeper.properties"},
	Data:  []Dirs{{Path: "/data", Log: "/datalog"}},
	Ready: "binding to port 0.0.0.0/0.0.0.0:{port}",

	Writable: []string{"/conf"},
	Scripts: map[string]string{
		"/docker-entrypoint.sh":      passOn,
		"/opt/kafka/bin/zkServer.sh": zkServerScript,
		"/opt/kafka/bin/zkCli.sh":    zkCliScript,
	},
	Links: map[string]string{"/usr/bin/zkServer.sh": "/opt/kafka/bin/zkServer.sh", "/usr/bin/zkCli.sh": "/opt/kafka/bin/zkCli.sh"},
}

// ZooKeeperEnvFiles are the scripts beside zoo.cfg that ZooKeeper reads at its start.
var ZooKeeperEnvFiles = []string{"zookeeper-env.sh", "java.env"}

const ownZooKeeperPort = `${ZOO_PORT_NUMBER:-${ZOO_PORT:-${ZOOKEEPER_CLIENT_PORT:-2181}}}`

const zkServerScript = `case "$1 $#" in
"start-foreground 1") exec ` + gregor + ` container --role zookeeper ;;
"start-foreground 2") exec ` + gregor + ` zookeeper-server-start "$2" ;;
status*) echo srvr | nc -w 5 localhost "` + ownZooKeeperPort + `" | grep ^Mode: ;;
*) echo "zkServer.sh: this image has only the commands start-foreground and status" >&2; exit 1 ;;
esac`

const zkCliScript = `if [ "$1" = -server ]; then shift; else set -- "localhost:` + ownZooKeeperPort + `" "$@"; fi
exec ` + gregor + ` zookeeper-shell "$@"`

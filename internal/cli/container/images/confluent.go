package images

// ConfluentFile is the file to which Confluent's image writes the settings of a broker.
const ConfluentFile = "/etc/kafka/kafka.properties"

// ConfluentKafka also stands for cp-server and confluent-local.
var ConfluentKafka = &Image{
	Name:         "confluentinc/cp-kafka",
	Role:         Broker,
	Files:        []string{ConfluentFile},
	DefaultFiles: []string{"/etc/kafka/server.properties", "/etc/kafka/kraft/server.properties"},
	// The second directory is for a volume at /var/lib/kafka. The first is not on such a volume,
	// because Docker mounts another volume over it.
	Data:  []Dirs{{Path: Volume}, {Path: "/var/lib/kafka/kafka-logs-*"}},
	Ready: "[KafkaServer id={id}] started (kafka.server.KafkaServer)",

	Writable: []string{"/var/lib/kafka", "/var/log/kafka"},
	Scripts: map[string]string{
		"/usr/bin/cub": "exec " + gregor + ` cub "$@"`,
		"/usr/bin/dub": "exec " + gregor + ` dub "$@"`,
		"/usr/bin/ub":  "exec " + gregor + ` ub "$@"`,
	},
	Links: map[string]string{
		"/etc/confluent/docker": StartScripts,
		// Testcontainers writes this file into the working directory, which belongs to root.
		"/zookeeper.properties": "/tmp/zookeeper.properties",
	},
}

// ConfluentZooKeeper names most settings in capitals, as in ZOOKEEPER_TICK_TIME for tickTime.
var ConfluentZooKeeper = &Image{
	Name: "confluentinc/cp-zookeeper",
	Role: ZooKeeper,
	Signs: Patterns{"ZOOKEEPER_CLIENT_PORT", "ZOOKEEPER_SECURE_CLIENT_PORT", "ZOOKEEPER_SERVER_ID", "ZOOKEEPER_TICK_TIME",
		"ZOOKEEPER_AUTH_PROVIDER_*", "ZOOKEEPER_REQUIRE_CLIENT_AUTH_SCHEME", "ZOOKEEPER_ENFORCE_AUTH_*", "ZOOKEEPER_SESSION_REQUIRE_*"},
	Renamed: with(notSettings("ZOOKEEPER_", "SERVER_ID", "SERVERS", "GROUPS", "WEIGHTS", "SASL_ENABLED", "CLIENT_CNXN_SOCKET",
		"LOG4J_ROOT_LOGLEVEL", "LOG4J_LOGGERS", "TOOLS_LOG4J_LOGLEVEL"), map[string]string{
		"ZOOKEEPER_ADMIN_ENABLE_SERVER": "admin.enableServer",
		"ZOOKEEPER_SSL_OCPS":            "ssl.ocsp",
	}),
	Files: []string{"/etc/kafka/zookeeper.properties"},
	Data:  []Dirs{{Path: "/var/lib/zookeeper/data", Log: "/var/lib/zookeeper/log"}},

	Writable: []string{"/var/lib/zookeeper", "/etc/zookeeper/secrets"},
}

// ConfluentRegistry has a variable SCHEMA_REGISTRY_A_B for each setting a.b.
var ConfluentRegistry = &Image{
	Name:  "confluentinc/cp-schema-registry",
	Role:  Registry,
	Signs: Patterns{"SCHEMA_REGISTRY_KAFKASTORE_*", "SCHEMA_REGISTRY_HOST_NAME", "SCHEMA_REGISTRY_LISTENERS"},
	Renamed: notSettings("SCHEMA_REGISTRY_", "OPTS", "HEAP_OPTS", "JVM_PERFORMANCE_OPTS", "JMX_OPTS", "JMX_HOSTNAME", "JMX_PORT",
		"LOG4J_OPTS", "LOG4J_ROOT_LOGLEVEL", "LOG4J_LOGGERS", "TOOLS_LOG4J_LOGLEVEL",
		"CUB_KAFKA_MIN_BROKERS", "CUB_KAFKA_TIMEOUT", "CUB_ZK_TIMEOUT"),
	Files: []string{"/etc/schema-registry/schema-registry.properties"},
	// The registry itself logs Confluent's line, "Server started, listening for requests...".

	Writable: []string{"/etc/schema-registry", "/etc/schema-registry/secrets"},
}

// Others lists the signs of programs that run beside a broker, and that gregor does not contain.
var Others = []*Image{
	{Name: "Kafka Connect", Signs: Patterns{"CONNECT_BOOTSTRAP_SERVERS", "CONFIG_STORAGE_TOPIC"}},
	{Name: "ksqlDB", Signs: Patterns{"KSQL_*"}},
	{Name: "Control Center", Signs: Patterns{"CONTROL_CENTER_*"}},
	{Name: "the REST Proxy", Signs: Patterns{"KAFKA_REST_BOOTSTRAP_SERVERS", "KAFKA_REST_ZOOKEEPER_CONNECT"}},
	{Name: "a user interface", Signs: Patterns{"KAFKA_CLUSTERS_0_*", "KAFKA_BROKERCONNECT"}},
}

package images

// The directories of Bitnami's images.
const (
	BitnamiDataDir       = "/bitnami/kafka/data"
	BitnamiMountedDir    = "/bitnami/kafka/config" // Bitnami's image copies these files to BitnamiConfigDir.
	BitnamiConfigDir     = "/opt/bitnami/kafka/config"
	BitnamiOldConfigDir  = "/opt/bitnami/kafka/conf"
	BitnamiInitScripts   = "/docker-entrypoint-initdb.d"
	BitnamiRegistryCerts = "/opt/bitnami/schema-registry/certs"
)

// BitnamiKafka has a variable KAFKA_CFG_A_B for each setting a.b. Its other signs are not settings.
// It lists no Files, because a server.properties in its directories overrides the variables.
var BitnamiKafka = &Image{
	Name: "bitnami/kafka",
	Role: Broker,
	Signs: Patterns{
		"KAFKA_CFG_*",
		"KAFKA_CLIENT_USERS", "KAFKA_CLIENT_PASSWORDS", "KAFKA_BROKER_USER", "KAFKA_BROKER_PASSWORD",
		"KAFKA_INTER_BROKER_USER", "KAFKA_INTER_BROKER_PASSWORD", "KAFKA_CONTROLLER_USER", "KAFKA_CONTROLLER_PASSWORD",
		"KAFKA_TLS_TYPE", "KAFKA_TLS_CLIENT_AUTH", "KAFKA_TLS_TRUSTSTORE_FILE", "KAFKA_CERTIFICATE_PASSWORD",
		"KAFKA_ZOOKEEPER_PROTOCOL", "KAFKA_ZOOKEEPER_USER", "KAFKA_ZOOKEEPER_PASSWORD", "KAFKA_ZOOKEEPER_TLS_TYPE",
		"KAFKA_ZOOKEEPER_TLS_TRUSTSTORE_FILE", "KAFKA_ZOOKEEPER_TLS_KEYSTORE_PASSWORD", "KAFKA_ZOOKEEPER_TLS_TRUSTSTORE_PASSWORD",
		"KAFKA_ZOOKEEPER_TLS_VERIFY_HOSTNAME",
		"KAFKA_KRAFT_CLUSTER_ID", "KAFKA_KRAFT_VERSION", "KAFKA_INITIAL_CONTROLLERS", "KAFKA_SKIP_KRAFT_STORAGE_INIT",
		"KAFKA_MOUNTED_CONF_DIR",
		"KAFKA_EXTRA_FLAGS", "KAFKA_NODE_ID_COMMAND", "KAFKA_BROKER_ID_COMMAND", "KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND",
		"KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS_COMMAND", "KAFKA_INITIAL_CONTROLLERS_COMMAND",
		// These variables only affect Bitnami's sample client files, or duplicate process.roles.
		"KAFKA_CLIENT_LISTENER_NAME", "KAFKA_CLIENT_LISTENER", "KAFKA_CLIENT_SASL_MECHANISM", "KAFKA_ENABLE_KRAFT",
	},
	Commands: map[string]string{
		"KAFKA_NODE_ID_COMMAND":                             "KAFKA_CFG_NODE_ID",
		"KAFKA_BROKER_ID_COMMAND":                           "KAFKA_CFG_BROKER_ID",
		"KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND":            "KAFKA_CFG_CONTROLLER_QUORUM_VOTERS",
		"KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS_COMMAND": "KAFKA_CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS",
		"KAFKA_INITIAL_CONTROLLERS_COMMAND":                 "KAFKA_INITIAL_CONTROLLERS",
	},
	DefaultFiles: []string{BitnamiConfigDir + "/kraft/server.properties"},
	Data:         []Dirs{{Path: BitnamiDataDir}},

	Writable: []string{"/bitnami", "/bitnami/kafka", "/opt/bitnami/kafka", BitnamiConfigDir},
	Scripts: map[string]string{
		"/opt/bitnami/scripts/kafka/entrypoint.sh": passOn,
		"/opt/bitnami/scripts/kafka/setup.sh":      nothing,
		"/opt/bitnami/scripts/kafka/run.sh":        start(Broker) + ` -- "$@"`,
		"/opt/bitnami/scripts/kafka-env.sh":        nothing,
		"/entrypoint.sh":                           passOn,
		"/run.sh":                                  "exec " + gregor + ` container -- "$@"`, // all of Bitnami's images have it
	},
	Links: map[string]string{"/opt/bitnami/kafka/bin": "/opt/kafka/bin"},
}

// BitnamiZooKeeper shares the prefix ZOO_ with the official image.
var BitnamiZooKeeper = &Image{
	Name:  "bitnami/zookeeper",
	Role:  ZooKeeper,
	Signs: Patterns{"ALLOW_ANONYMOUS_LOGIN", "ZOO_ENABLE_AUTH", "ZOO_SERVER_ID", "ZOO_SERVER_USERS*", "ZOO_PORT_NUMBER", "ZOO_TLS_*"},
	Renamed: with(notSettings("ZOO_", "SERVER_ID", "LOG_LEVEL", "HEAP_SIZE", "HC_TIMEOUT", "LISTEN_ALLIPS_ENABLED",
		"ENABLE_PROMETHEUS_METRICS", "ENABLE_AUTH", "SERVER_USERS", "SERVER_PASSWORDS", "CLIENT_USER", "CLIENT_PASSWORD",
		"TLS_CLIENT_ENABLE", "TLS_PORT_NUMBER", "TLS_QUORUM_CLIENT_AUTH", "TLS_QUORUM_KEYSTORE_FILE", "TLS_QUORUM_KEYSTORE_PASSWORD",
		"TLS_QUORUM_TRUSTSTORE_FILE", "TLS_QUORUM_TRUSTSTORE_PASSWORD"), map[string]string{
		"ZOO_PORT_NUMBER":                    "clientPort",
		"ZOO_AUTOPURGE_INTERVAL":             "autopurge.purgeInterval",
		"ZOO_AUTOPURGE_RETAIN_COUNT":         "autopurge.snapRetainCount",
		"ZOO_ENABLE_ADMIN_SERVER":            "admin.enableServer",
		"ZOO_PROMETHEUS_METRICS_PORT_NUMBER": "metricsProvider.httpPort",
		"ZOO_TLS_CLIENT_AUTH":                "ssl.clientAuth",
		"ZOO_TLS_CLIENT_KEYSTORE_FILE":       "ssl.keyStore.location",
		"ZOO_TLS_CLIENT_KEYSTORE_TYPE":       "ssl.keyStore.type",
		"ZOO_TLS_CLIENT_KEYSTORE_PASSWORD":   "ssl.keyStore.password",
		"ZOO_TLS_CLIENT_TRUSTSTORE_FILE":     "ssl.trustStore.location",
		"ZOO_TLS_CLIENT_TRUSTSTORE_TYPE":     "ssl.trustStore.type",
		"ZOO_TLS_CLIENT_TRUSTSTORE_PASSWORD": "ssl.trustStore.password",
		"ZOO_TLS_QUORUM_ENABLE":              "sslQuorum",
		"ZOO_ENABLE_QUORUM_AUTH":             "quorum.auth.enableSasl",
	}),
	Files: []string{"/opt/bitnami/zookeeper/conf/zoo.cfg", "/bitnami/zookeeper/conf/zoo.cfg"},
	Data:  []Dirs{{Path: "/bitnami/zookeeper/data"}},

	Writable: []string{"/bitnami/zookeeper"},
	Scripts: map[string]string{
		"/opt/bitnami/scripts/zookeeper/entrypoint.sh":  passOn,
		"/opt/bitnami/scripts/zookeeper/run.sh":         start(ZooKeeper),
		"/opt/bitnami/scripts/zookeeper/healthcheck.sh": "exec zkServer.sh status",
	},
	Links: map[string]string{"/opt/bitnami/zookeeper/bin": "/opt/kafka/bin"},
}

// BitnamiRegistry contains Confluent's registry, but names some of its settings differently.
var BitnamiRegistry = &Image{
	Name:  "bitnami/schema-registry",
	Role:  Registry,
	Signs: Patterns{"SCHEMA_REGISTRY_KAFKA_BROKERS"},
	Renamed: with(notSettings("SCHEMA_REGISTRY_KAFKA_SASL_", "USER", "USERS", "PASSWORD", "PASSWORDS"), map[string]string{
		"SCHEMA_REGISTRY_KAFKA_BROKERS":             "kafkastore.bootstrap.servers",
		"SCHEMA_REGISTRY_KAFKA_SASL_MECHANISM":      "kafkastore.sasl.mechanism",
		"SCHEMA_REGISTRY_KAFKA_KEYSTORE_PASSWORD":   "kafkastore.ssl.keystore.password",
		"SCHEMA_REGISTRY_KAFKA_KEY_PASSWORD":        "kafkastore.ssl.key.password",
		"SCHEMA_REGISTRY_KAFKA_TRUSTSTORE_PASSWORD": "kafkastore.ssl.truststore.password",
		"SCHEMA_REGISTRY_ADVERTISED_HOSTNAME":       "host.name",
		"SCHEMA_REGISTRY_AVRO_COMPATIBILY_LEVEL":    "schema.compatibility.level",
		"SCHEMA_REGISTRY_CLIENT_AUTHENTICATION":     "ssl.client.authentication",
	}),
	Files: []string{
		"/bitnami/schema-registry/etc/schema-registry/schema-registry.properties",
		"/opt/bitnami/schema-registry/etc/schema-registry/schema-registry.properties",
	},

	Scripts: map[string]string{
		"/opt/bitnami/scripts/schema-registry/entrypoint.sh": passOn,
		"/opt/bitnami/scripts/schema-registry/run.sh":        start(Registry),
	},
}

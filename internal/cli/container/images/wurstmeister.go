package images

// WurstmeisterKafka contains Kafka 2, which still had settings such as advertised.host.name. It has
// no signs, because its variables are often copied into files for other images.
var WurstmeisterKafka = &Image{
	Name:    "wurstmeister/kafka",
	Role:    Broker,
	Renamed: notSettings("KAFKA_", "CREATE_TOPICS", "CREATE_TOPICS_SEPARATOR"),
	// The output also replaces the text _{NAME_COMMAND} in other variables.
	Commands: map[string]string{
		"HOSTNAME_COMMAND":  "HOSTNAME_VALUE",
		"PORT_COMMAND":      "PORT_VALUE",
		"BROKER_ID_COMMAND": "KAFKA_BROKER_ID",
		"RACK_COMMAND":      "KAFKA_BROKER_RACK",
	},
	Data: []Dirs{{Path: "/kafka/kafka-logs-*"}},

	Writable: []string{"/kafka"},
	Scripts:  map[string]string{"/usr/bin/start-kafka.sh": start(Broker)},
}

// WurstmeisterZooKeeper has no variables, so only its mounts or its name tell its role.
var WurstmeisterZooKeeper = &Image{
	Name:  "wurstmeister/zookeeper",
	Role:  ZooKeeper,
	Files: []string{"/opt/zookeeper-3.4.13/conf/zoo.cfg", "/opt/zookeeper-3.4.6/conf/zoo.cfg"},
	Data:  []Dirs{{Path: "/opt/zookeeper-3.4.13/data"}, {Path: "/opt/zookeeper-3.4.6/data"}},

	Scripts: map[string]string{"/usr/bin/start-zk.sh": start(ZooKeeper)},
}

package container

import (
	"cmp"
	"maps"
	"regexp"
	"strings"
)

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

// completeSingleNode supplies the defaults of confluent-local and of Bitnami's Kafka 3.4, which are
// single nodes even if some variables are set. Their containers use listeners named CONTROLLER or
// PLAINTEXT_HOST without the settings that define them.
func (s *Settings) completeSingleNode() {
	if s.Properties["process.roles"] != "" || s.Properties["zookeeper.connect"] != "" {
		return
	}
	defaults := singleNode()
	delete(defaults, "advertised.listeners")
	usesHostListener := strings.Contains(s.Properties["advertised.listeners"], "PLAINTEXT_HOST://")
	if usesHostListener && s.Properties["listener.security.protocol.map"] == "" {
		s.setDefault("listener.security.protocol.map", "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT", "")
		s.setDefault("listeners", "PLAINTEXT://:29092,CONTROLLER://localhost:29093,PLAINTEXT_HOST://:9092", "")
	}
	controller := regexp.MustCompile(`\bCONTROLLER://([^,]*):(\d+)`).FindStringSubmatch(s.Properties["listeners"])
	if controller == nil || s.Properties["controller.listener.names"] != "" {
		return
	}
	host := cmp.Or(strings.TrimPrefix(controller[1], "0.0.0.0"), "localhost")
	defaults["node.id"] = cmp.Or(s.Properties["node.id"], s.Properties["broker.id"], "1")
	defaults["controller.quorum.voters"] = defaults["node.id"] + "@" + host + ":" + controller[2]
	maps.Copy(defaults, s.Properties)
	s.Properties = defaults
}

package container

import (
	"cmp"
	"regexp"
	"slices"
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
// PLAINTEXT_HOST without the settings that define them, which no other image accepts.
func (s *Settings) completeSingleNode() {
	roles := splitList(cmp.Or(s.Properties["process.roles"], "broker,controller"))
	if s.Properties["zookeeper.connect"] != "" || !slices.Contains(roles, "broker") || !slices.Contains(roles, "controller") {
		return
	}
	lackedHostListener := s.defineHostListener()
	controller := regexp.MustCompile(`\bCONTROLLER://([^,]*):(\d+)`).FindStringSubmatch(s.Properties["listeners"])
	if controller == nil || !lackedHostListener && s.Properties["controller.listener.names"] != "" {
		return
	}
	id := cmp.Or(s.Properties["node.id"], s.Properties["broker.id"], "1")
	s.fillIn("node.id", id)
	defaults := singleNode()
	for _, key := range []string{"process.roles", "controller.listener.names"} {
		s.fillIn(key, defaults[key])
	}
	// A node of a dynamic quorum, or one of three voters or more, must neither elect itself nor
	// keep the offsets only once. Two voters do get one replica, as in those images: with Kafka's
	// default of three replicas, no group could start.
	if s.Properties["controller.quorum.bootstrap.servers"] != "" || len(splitList(s.Properties["controller.quorum.voters"])) >= 3 {
		return
	}
	host := cmp.Or(strings.TrimPrefix(controller[1], "0.0.0.0"), "localhost")
	s.fillIn("controller.quorum.voters", id+"@"+host+":"+controller[2])
	for key, value := range defaults {
		if key != "advertised.listeners" {
			s.fillIn(key, value)
		}
	}
}

// defineHostListener supplies the listeners of confluent-local, if the container uses that image's
// listener PLAINTEXT_HOST without any map of protocols. It reports whether that was so.
func (s *Settings) defineHostListener() bool {
	used := s.Properties["listeners"] + "," + s.Properties["advertised.listeners"]
	if !strings.Contains(used, "PLAINTEXT_HOST://") || s.Properties["listener.security.protocol.map"] != "" {
		return false
	}
	s.fillIn("listener.security.protocol.map", "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT")
	s.fillIn("listeners", "PLAINTEXT://:29092,CONTROLLER://localhost:29093,PLAINTEXT_HOST://:9092")
	s.fillIn("advertised.listeners", "PLAINTEXT://localhost:29092,PLAINTEXT_HOST://localhost:9092")
	return true
}

// fillIn is like setDefault, but also replaces an empty value, as the scripts of those images do.
func (s *Settings) fillIn(key, value string) {
	if s.Properties[key] == "" {
		s.set(key, value, "")
	}
}

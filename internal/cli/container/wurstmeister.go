package container

import (
	"cmp"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/protocol/request"
)

// mayBeForWurstmeister reports whether wurstmeister's image would start with the variables.
func (c *Container) mayBeForWurstmeister() bool {
	return c.env["KAFKA_ZOOKEEPER_CONNECT"] != "" &&
		c.env["KAFKA_LISTENERS"]+c.env["KAFKA_ADVERTISED_HOST_NAME"]+c.env["HOSTNAME_COMMAND"] != ""
}

// addOldAddresses turns the settings for hosts and ports that Kafka 3 has removed into listeners.
// As in Kafka 2, they count only where no listeners are given.
func (s *Settings) addOldAddresses() {
	if s.Properties["process.roles"] != "" || s.Properties["advertised.listeners"] != "" {
		return
	}
	take := func(key string) string {
		value := strings.TrimSpace(s.Properties[key])
		delete(s.Properties, key)
		if s.isServiceLink(s.variables[key]) {
			return ""
		}
		return value
	}
	host, port := take("host.name"), take("port")
	if s.Properties["listeners"] == "" && host+port != "" {
		s.set("listeners", plaintext(host, port), cmp.Or(s.variables["port"], s.variables["host.name"]))
	}
	if !slices.Contains(s.listeners(), listener{"PLAINTEXT", "PLAINTEXT"}) {
		return
	}
	advertisedHost, advertisedPort := cmp.Or(take("advertised.host.name"), s.env["HOSTNAME_VALUE"]), take("advertised.port")
	if advertisedHost+advertisedPort == "" {
		return
	}
	hasSocket := s.mounts.has("/run/docker.sock") || s.mounts.has("/var/run/docker.sock")
	if hasSocket && advertisedPort == "" && s.Properties["listeners"] == "" {
		s.warn("KAFKA_ADVERTISED_PORT", "Docker is not asked for the published port; set this variable if that port is not 9092")
	}
	s.setDefault("listeners", plaintext("", ""), "")
	s.set("advertised.listeners", plaintext(cmp.Or(advertisedHost, host), cmp.Or(advertisedPort, port)),
		cmp.Or(s.variables["advertised.port"], s.variables["advertised.host.name"]))
}

func plaintext(host, port string) string {
	return "PLAINTEXT://" + net.JoinHostPort(strings.Trim(host, "[]"), cmp.Or(port, "9092"))
}

// readTopics parses KAFKA_CREATE_TOPICS, a list of NAME:PARTITIONS:REPLICAS[:CLEANUP_POLICY].
func (b *Broker) readTopics() {
	const variable = "KAFKA_CREATE_TOPICS"
	// The manual of wurstmeister's image writes a line break in bash's quotes.
	separators := strings.NewReplacer(`$'\n'`, "\n", "$'\n'", "\n").Replace(cmp.Or(b.env[variable+"_SEPARATOR"], ","))
	for _, entry := range strings.FieldsFunc(b.env[variable], func(r rune) bool { return strings.ContainsRune(separators, r) }) {
		entry = strings.Trim(entry, " \t\r\n\"'")
		if entry == "" {
			continue
		}
		// That image pastes the policy into a command, so users append options to it.
		parts := regexp.MustCompile(`^([\w.-]+):(\d{1,9}):(\d{1,4})(?::([a-z,]*))?((?:\s+--config[ =]\S+=\S+)*)$`).FindStringSubmatch(entry)
		if parts == nil {
			b.warn(variable, fmt.Sprintf("the topic %.300q is not created; write NAME:PARTITIONS:REPLICAS, and maybe :compact", entry))
			continue
		}
		configs := map[string]string{}
		if parts[4] != "" {
			configs["cleanup.policy"] = parts[4]
		}
		for option := range strings.FieldsSeq(parts[5]) {
			if key, value, ok := strings.Cut(strings.TrimPrefix(option, "--config="), "="); ok {
				configs[key] = value
			}
		}
		partitions, _ := strconv.Atoi(parts[2])
		replicas, _ := strconv.Atoi(parts[3])
		b.Topics = append(b.Topics, request.NewTopic(parts[1], int32(partitions), int16(replicas), configs))
	}
}

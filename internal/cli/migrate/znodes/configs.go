package znodes

import (
	"maps"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/cli/migrate/kafka3"
	"gregor/internal/config"
	"gregor/internal/metadata"
)

// defaultEntity is the name of the znode that holds the defaults for all brokers, users, clients or
// IP addresses.
const defaultEntity = "<default>"

// config converts a znode below /config.
func (c *conversion) config(name string) {
	path := "/config/" + name
	parts := strings.Split(name, "/")
	if len(parts) == 1 || len(c.znodes[path].Data) == 0 {
		return
	}
	kind := parts[0]
	if !(len(parts) == 2 && (kind == "topics" || kind == "brokers" || quotaTypes[kind] != "") ||
		len(parts) == 4 && kind == "users" && parts[2] == "clients") {
		c.note(path, "Apache Kafka on ZooKeeper has no such configuration; it is not carried over")
		return
	}
	var v struct{ Config map[string]string }
	if !c.decode(path, 1, &v) || len(v.Config) == 0 {
		return
	}
	switch kind {
	case "topics":
		c.topicConfig(path, parts[1], v.Config)
	case "brokers":
		c.brokerConfig(path, parts[1], v.Config)
	default:
		c.clientConfig(path, parts, v.Config)
	}
}

func (c *conversion) topicConfig(path, topic string, values map[string]string) {
	if !c.has("/brokers/topics/" + topic) {
		c.note(path, "there is no such topic; its configuration is not carried over")
		return
	}
	if config.IsTiered(values) && !c.settings.HasTiering() {
		c.problem(path, "the topic uses tiered storage, but this properties file does not have %s=true; give the file of a running broker",
			config.TieringKey)
	} else if _, err := config.Topic(c.settings, values); err != nil {
		c.problem(path, "%v; change it with kafka-configs", err)
	}
	c.addConfig(path, config.ScopeTopic, metadata.ConfigResource{Kind: metadata.TopicConfig, Name: topic}, values)
}

func (c *conversion) brokerConfig(path, broker string, values map[string]string) {
	if broker == defaultEntity {
		broker = ""
	} else if _, err := strconv.ParseUint(broker, 10, 31); err != nil {
		c.note(path, "this is no broker id; its configuration is not carried over")
		return
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		switch {
		case strings.Contains(values[key], "encryptedPassword:"):
			c.problem(path,
				"%s is encrypted with password.encoder.secret; put it into the properties file, and delete it with kafka-configs", key)
		case key == "listeners" || key == "advertised.listeners" || key == "listener.security.protocol.map":
			c.problem(path, "gregor needs %s before it has the metadata; put it into the properties file, and delete it with kafka-configs",
				key)
		default:
			continue
		}
		delete(values, key)
	}
	if err := config.ValidateBrokerUpdate(c.settings, values, broker != ""); err != nil {
		c.problem(path, "%v; change it with kafka-configs", err)
	}
	c.addConfig(path, config.ScopeBroker, metadata.ConfigResource{Kind: metadata.BrokerConfig, Name: broker}, values)
}

func (c *conversion) addConfig(path string, scope config.Scope, r metadata.ConfigResource, values map[string]string) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if len(key) > math.MaxInt16 || len(values[key]) > math.MaxInt16 {
			c.problem(path, "%.100s is longer than %d bytes; change it with kafka-configs", key, math.MaxInt16)
			continue
		}
		if text := kafka3.About(key); text != "" {
			c.note(path, "%s", text)
		} else if k := config.Lookup(scope, key); k == nil && !strings.HasPrefix(key, "listener.name.") {
			c.note(path, "%s is kept, without effect: Apache Kafka 4 does not have it", key)
		} else if k != nil && (k.Status == config.Irrelevant || k.Status == config.Later) {
			c.note(path, "%s is kept, %s", key, k.Effect())
		}
		c.add(path, &metadata.ConfigRecord{ResourceType: int8(r.Kind), ResourceName: r.Name, Name: key, Value: new(values[key])})
	}
}

// quotaTypes maps znode names to quota entity types.
var quotaTypes = map[string]string{"users": "user", "clients": "client-id", "ips": "ip"}

// clientConfig converts the quotas and SCRAM credentials in a config znode to metadata records.
// parts is the znode's path below /config, with URL-encoded names, such as ["users", "alice",
// "clients", "app"].
func (c *conversion) clientConfig(path string, parts []string, values map[string]string) {
	var entity []metadata.QuotaEntity
	for pair := range slices.Chunk(parts, 2) {
		e := metadata.QuotaEntity{EntityType: quotaTypes[pair[0]]}
		if pair[1] != defaultEntity {
			e.EntityName = new(c.unescape(path, pair[1]))
		}
		entity = append(entity, e)
	}
	quotas := []string{"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"}
	if parts[0] == "ips" {
		quotas = []string{"connection_creation_rate"}
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		switch rate, err := strconv.ParseFloat(strings.TrimSpace(values[key]), 64); {
		case scramMechanisms[key] != 0 && parts[0] == "users" && len(entity) == 1 && entity[0].EntityName != nil:
			c.scram(path, *entity[0].EntityName, key, values[key])
		case !slices.Contains(quotas, key):
			c.note(path, "%s is no quota; it is not carried over", key)
		case err != nil || !(rate > 0) || math.IsInf(rate, 0):
			c.problem(path, "%s=%s is not a number above 0; change it with kafka-configs", key, values[key])
		default:
			c.add(path, &metadata.ClientQuotaRecord{Entity: entity, Key: key, Value: rate})
		}
	}
}

func (c *conversion) unescape(path, text string) string {
	name, err := url.QueryUnescape(text)
	if err != nil || name == "" {
		c.problem(path, "%q is not a URL-encoded name; correct it with zookeeper-shell", text)
	}
	return name
}

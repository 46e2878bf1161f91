package migrate

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/config"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	pluginClassKey   = "remote.log.storage.manager.class.name"
	managerClassKey  = "remote.log.metadata.manager.class.name"
	storagePrefixKey = "remote.log.storage.manager.impl.prefix"
	managerPrefixKey = "remote.log.metadata.manager.impl.prefix"
	listenerKey      = "remote.log.metadata.manager.listener.name"
)

// finding is an incompatibility of a node or a topic. If its problem field is true, the migration
// does not start.
type finding struct {
	text    string
	problem bool
}

// storagePrefix and managerPrefix return the key prefixes of a node's two tiered storage plugins.
func (r resource) storagePrefix() string { return cmp.Or(r.value(storagePrefixKey), "rsm.config.") }
func (r resource) managerPrefix() string { return cmp.Or(r.value(managerPrefixKey), "rlmm.config.") }

// isAboutTiering reports whether a node setting belongs to tiered storage, which judgeTiering
// checks.
func (r resource) isAboutTiering(name string) bool {
	return name == pluginClassKey || name == managerClassKey || name == config.StoreURLKey ||
		strings.HasPrefix(name, r.storagePrefix()) || strings.HasPrefix(name, r.managerPrefix())
}

// sets reports whether a node explicitly sets a key with the given prefix. It looks only at the
// names, because Apache Kafka hides the values of a plugin's settings.
func (r resource) sets(prefix string) bool {
	return slices.ContainsFunc(r.configs, func(c kmsg.DescribeConfigsResponseResourceConfig) bool {
		return c.Source != kmsg.ConfigSourceDefaultConfig && strings.HasPrefix(c.Name, prefix)
	})
}

// judgeTiering returns the incompatibilities in a node's tiered storage settings.
func (g goal) judgeTiering(c *cluster, node resource) []finding {
	m := c.node(node.node)
	isController := m.Voter && !m.Registered // A dedicated controller needs no object store.
	switch {
	case !config.IsTrue(node.value(config.TieringKey)) || m.Program == g.to || isController:
		return nil
	case g.to == gregor:
		return tieringForGregor(node)
	}
	return tieringForApache(c, node)
}

func tieringForGregor(node resource) []finding {
	var found []finding
	for _, key := range []string{pluginClassKey, managerClassKey} {
		value := node.value(key)
		if value != "" && config.CheckTieringClass(key, value) != nil {
			text := fmt.Sprintf(
				"%s=%s: gregor reads only the objects of Aiven's plugin, with their metadata in %s; copy the tiered topics to others, and delete them",
				key, value, ident.RemoteLogTopic)
			found = append(found, finding{text, true})
		}
	}
	if len(found) > 0 {
		return found
	}
	for _, store := range []struct{ keys, name string }{
		{"storage.gcs.", "Google Cloud Storage"},
		{"storage.azure.", "Azure Blob Storage"},
		{"iceberg.", "Iceberg tables"},
	} {
		if node.sets(node.storagePrefix() + store.keys) {
			text := fmt.Sprintf("%s%s*: the remote segments are in %s, and gregor reads only segments in S3 or in a directory",
				node.storagePrefix(), store.keys, store.name)
			return []finding{{text, true}}
		}
	}
	return []finding{{"Apache Kafka does not tell the settings of its store; run gregor migrate check --config on each broker", false}}
}

// tieringForApache reports missing tiered storage settings that Apache Kafka requires and gregor
// does not.
func tieringForApache(c *cluster, node resource) []finding {
	var found []finding
	lacks := func(format string, args ...any) { found = append(found, finding{fmt.Sprintf(format, args...), true}) }
	storage := node.storagePrefix()
	if node.value(config.StoreURLKey) != "" {
		lacks("Apache Kafka does not know %s; replace it with %s=true, %s=%s, and the same place in %sstorage.* and %skey.prefix",
			config.StoreURLKey, config.TieringKey, pluginClassKey, config.AivenPlugin, storage, storage)
	}
	if !node.sets(storage + "chunk.size") {
		lacks("Aiven's plugin needs %schunk.size; set it to 4194304", storage)
	}
	if node.value(listenerKey) == "" && !node.sets(node.managerPrefix()+"remote.log.metadata.common.client.bootstrap.servers") {
		lacks("Apache Kafka needs %s, to reach %s", listenerKey, ident.RemoteLogTopic)
	}
	// Apache Kafka requires this setting to equal the partition count of __remote_log_metadata,
	// while gregor just uses the actual count. If the setting's name has a custom prefix, the
	// broker does not reveal its value, and the check is skipped.
	key := node.managerPrefix() + "remote.log.metadata.topic.num.partitions"
	have := c.partitionsOf(ident.RemoteLogTopic)
	isHidden := node.value(key) == "" && node.sets(key)
	if have > 0 && !isHidden && cmp.Or(node.value(key), "50") != strconv.Itoa(have) {
		lacks("Apache Kafka stops unless %s is %d, as %s has it", key, have, ident.RemoteLogTopic)
	}
	return append(found, finding{"Apache Kafka needs the jars of Aiven's plugin in remote.log.storage.manager.class.path", false})
}

// partitionsOf counts the partitions of a topic.
func (c *cluster) partitionsOf(topic string) (n int) {
	for _, p := range c.partitions {
		if p.Topic == topic {
			n++
		}
	}
	return n
}

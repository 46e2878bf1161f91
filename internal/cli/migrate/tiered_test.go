package migrate

import (
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestCheckReportsIncompatibleTieredStorage(t *testing.T) {
	const on = config.TieringKey + "=true "
	const aiven = on + pluginClassKey + "=" + config.AivenPlugin + " "
	const forKafka = aiven + "rsm.config.chunk.size=1 " + listenerKey + "=PLAINTEXT "
	const partitions = "rlmm.config.remote.log.metadata.topic.num.partitions"
	for _, c := range []struct {
		to       program
		settings string // a key without "=" is a config whose value the broker hides
		problem  string
		warning  string
	}{
		{gregor, aiven + "remote.log.storage.manager.class.path=/opt/* rsm.config.encryption.key.pairs.a.public.key.file " +
			"rlmm.config.remote.log.metadata.common.client.sasl.jaas.config", "", "check --config"},
		{gregor, aiven + storagePrefixKey + "=x. x.chunk.size", "", "check --config"},
		{gregor, pluginClassKey + "=a.B rsm.config.a", "", ""},
		{gregor, on + pluginClassKey + "=a.B rsm.config.a", "=a.B: gregor reads only", ""},
		{gregor, on + pluginClassKey + "=org.apache.kafka.server.log.remote.storage.LocalTieredStorage", "LocalTieredStorage", ""},
		{gregor, aiven + managerClassKey + "=org.apache.kafka.Other", "Other: gregor reads only", ""},
		{gregor, aiven + "rsm.config.storage.gcs.bucket.name", "Google", ""},
		{gregor, aiven + storagePrefixKey + "=x. x.storage.azure.container.name", "Azure", ""},
		{gregor, aiven + "rsm.config.iceberg.namespace", "Iceberg", ""},
		{apache, forKafka + partitions + "=1", "", "jars"},
		{apache, forKafka + partitions + "=1 " + config.StoreURLKey + "=s3://b/p", "does not know remote.log.storage.url", "jars"},
		{apache, forKafka, "num.partitions is 1", "jars"},
		{apache, aiven + listenerKey + "=A " + partitions + "=1", "chunk.size", "jars"},
		{apache, aiven + "rsm.config.chunk.size=1 " + partitions + "=1", listenerKey, "jars"},
	} {
		state := example()
		state.partitions = append(state.partitions, partition{TopicPartition: ident.TopicPartition{Topic: ident.RemoteLogTopic}})
		if c.to == apache {
			state.node(1).Program = gregor
		}
		node := resource{name: "node 1", node: 1}
		for setting := range strings.FieldsSeq(c.settings) {
			name, value, told := strings.Cut(setting, "=")
			described := kmsg.DescribeConfigsResponseResourceConfig{Name: name, Source: kmsg.ConfigSourceStaticBrokerConfig}
			if told {
				described.Value = &value
			}
			node.configs = append(node.configs, described)
		}
		r := newReport()
		goal{to: c.to}.judgeSettings(r, state, []resource{node})
		isOnly := func(found []string, want string) bool {
			return len(found) == min(len(want), 1) && strings.Contains(strings.Join(found, ""), want)
		}
		if !isOnly(r.Problems, c.problem) || !isOnly(r.Warnings, c.warning) {
			t.Errorf("to %s with %s: got the problems %q and the warnings %q, want %q and %q",
				c.to, c.settings, r.Problems, r.Warnings, c.problem, c.warning)
		}
	}
}

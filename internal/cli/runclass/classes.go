package runclass

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/cli/tool"
)

// These are the Java packages of Kafka's tools. Most tools moved to org.apache.kafka.tools between
// Kafka 3.4 and 4.4.
const (
	tools    = "org.apache.kafka.tools."
	oldTools = "kafka.tools."
	oldAdmin = "kafka.admin."
)

// classes maps each command to its Java class names, newest first.
func classes() map[string][]string {
	return map[string][]string{
		"acls":                         {tools + "AclCommand", oldAdmin + "AclCommand"},
		"broker-api-versions":          {tools + "BrokerApiVersionsCommand", oldAdmin + "BrokerApiVersionsCommand"},
		"client-metrics":               {tools + "ClientMetricsCommand"},
		"cluster":                      {tools + "ClusterTool", oldTools + "ClusterTool"},
		"configs":                      {tools + "ConfigCommand", oldAdmin + "ConfigCommand"},
		"console-consumer":             {tools + "consumer.ConsoleConsumer", oldTools + "ConsoleConsumer"},
		"console-producer":             {tools + "ConsoleProducer", oldTools + "ConsoleProducer"},
		"console-share-consumer":       {tools + "consumer.ConsoleShareConsumer"},
		"consumer-groups":              {tools + "consumer.group.ConsumerGroupCommand", oldAdmin + "ConsumerGroupCommand"},
		"consumer-perf-test":           {tools + "ConsumerPerformance", oldTools + "ConsumerPerformance"},
		"delegation-tokens":            {tools + "DelegationTokenCommand", oldAdmin + "DelegationTokenCommand"},
		"delete-records":               {tools + "DeleteRecordsCommand", oldAdmin + "DeleteRecordsCommand"},
		"dump-log":                     {tools + "DumpLogSegments", oldTools + "DumpLogSegments"},
		"e2e-latency":                  {tools + "EndToEndLatency", oldTools + "EndToEndLatency"},
		"features":                     {tools + "FeatureCommand", oldAdmin + "FeatureCommand"},
		"get-offsets":                  {tools + "GetOffsetShell", oldTools + "GetOffsetShell"},
		"groups":                       {tools + "GroupsCommand"},
		"leader-election":              {tools + "LeaderElectionCommand", oldAdmin + "LeaderElectionCommand"},
		"log-dirs":                     {tools + "LogDirsCommand", oldAdmin + "LogDirsCommand"},
		"metadata-quorum":              {tools + "MetadataQuorumCommand", oldAdmin + "MetadataQuorumCommand"},
		"metadata-shell":               {"org.apache.kafka.shell.MetadataShell"},
		"producer-perf-test":           {tools + "ProducerPerformance"},
		"reassign-partitions":          {tools + "reassign.ReassignPartitionsCommand", oldAdmin + "ReassignPartitionsCommand"},
		"server-start":                 {"kafka.Kafka"},
		"share-consumer-perf-test":     {tools + "ShareConsumerPerformance"},
		"share-groups":                 {tools + "consumer.group.ShareGroupCommand"},
		"storage":                      {oldTools + "StorageTool"},
		"streams-application-reset":    {tools + "StreamsResetter", oldTools + "StreamsResetter"},
		"streams-groups":               {tools + "streams.StreamsGroupCommand"},
		"topics":                       {tools + "TopicCommand", oldAdmin + "TopicCommand"},
		"transactions":                 {tools + "TransactionsCommand"},
		"verifiable-consumer":          {tools + "VerifiableConsumer"},
		"verifiable-producer":          {tools + "VerifiableProducer"},
		"zookeeper-security-migration": {oldAdmin + "ZkSecurityMigrator"},
		"zookeeper-server-start": {
			"org.apache.zookeeper.server.quorum.QuorumPeerMain", "org.apache.zookeeper.server.ZooKeeperServerMain",
		},
		"zookeeper-shell": {"org.apache.zookeeper.ZooKeeperMainWithTlsSupportForKafka", "org.apache.zookeeper.ZooKeeperMain"},
	}
}

func classNames() []string {
	names := slices.Concat(slices.Collect(maps.Values(classes()))...)
	slices.Sort(names)
	return names
}

func commandOf(class string) (string, error) {
	for command, names := range classes() {
		if slices.Contains(names, class) {
			return command, nil
		}
	}
	return "", fmt.Errorf("Error: Could not find or load main class %s\n%s", class, adviceFor(class))
}

// adviceFor suggests an alternative to a Java class that has no equivalent command.
func adviceFor(class string) string {
	name := simpleName(class)
	for _, names := range classes() {
		if strings.EqualFold(simpleName(names[0]), name) {
			return "Did you mean " + names[0] + "?"
		}
	}
	switch {
	case strings.HasPrefix(class, "org.apache.kafka.connect."), strings.HasPrefix(class, tools+"Connect"), name == "MirrorMaker":
		return "Kafka Connect and MirrorMaker are Java programs. Start them with the scripts of an Apache Kafka installation, " +
			"and set their bootstrap.servers to gregor's brokers."
	case name == "JmxTool":
		return "gregor has no JMX. Set web.listener in the broker's properties, and read its metrics from /metrics there."
	case name == "ConsumerOffsetChecker":
		return tool.Advice("Kafka has removed this tool. Use kafka-consumer-groups.sh --describe.")
	case name == "SimpleConsumerShell":
		return tool.Advice("Kafka has removed this tool. Use kafka-console-consumer.sh with --partition and --offset.")
	case name == "PreferredReplicaLeaderElectionCommand":
		return tool.Advice("Kafka has removed this tool. Use kafka-leader-election.sh --election-type preferred.")
	}
	return tool.Advice(
		"gregor runs no Java code. kafka-run-class.sh --help lists the classes that it knows. Run others from an Apache Kafka installation.")
}

func simpleName(class string) string { return class[strings.LastIndexByte(class, '.')+1:] }

// withoutObsoleteOptions removes the options that Kafka ignored for some releases, and then
// dropped.
func withoutObsoleteOptions(command string, args []string) []string {
	var takesValue map[string]bool
	switch command {
	case "get-offsets":
		takesValue = map[string]bool{"offsets": true, "max-wait-ms": true}
	case "console-consumer", "consumer-groups":
		takesValue = map[string]bool{"new-consumer": false}
	case "consumer-perf-test":
		takesValue = map[string]bool{"new-consumer": false, "threads": true, "num-fetch-threads": true}
	}
	var kept []string
	for i := 0; i < len(args); i++ {
		name, _, hasValue := strings.Cut(strings.TrimLeft(args[i], "-"), "=")
		needsValue, obsolete := takesValue[name]
		switch {
		case !obsolete || !strings.HasPrefix(args[i], "-"):
			kept = append(kept, args[i])
		case needsValue && !hasValue && i+1 < len(args) && !strings.HasPrefix(args[i+1], "-"):
			i++
		}
	}
	return kept
}

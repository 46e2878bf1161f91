package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func APIVersionsCommand() tool.Command {
	return tool.Command{
		Name:             "broker-api-versions",
		Script:           "kafka-broker-api-versions",
		Summary:          "Show which requests each broker understands.",
		NeedsOnlyCluster: true,
		Build:            buildAPIVersions,
	}
}

func buildAPIVersions(f *tool.Flags) tool.Action {
	f.About = "Shows which versions of each request the brokers support."
	f.Examples = []string{
		"kafka-broker-api-versions.sh --bootstrap-server localhost:9092",
		"kafka-broker-api-versions.sh --bootstrap-server localhost:9092 --output json",
	}
	connection := client.NewConnection(f)
	f.Output()
	return func(ctx context.Context, io tool.IO) error {
		if err := tool.Require(connection.Bootstrap); err != nil {
			return err
		}
		ctx, cluster, done, err := connection.DialCluster(ctx, io)
		if err != nil {
			return err
		}
		defer done()
		return printVersions(ctx, cluster, f.JSON())
	}
}

func printVersions(ctx context.Context, c *client.Cluster, asJSON bool) error {
	brokers, err := brokerVersions(ctx, c)
	if err != nil {
		return err
	}
	outcome := tool.FailIf(slices.ContainsFunc(brokers, func(b brokerAPIs) bool { return b.Error != "" }))
	if asJSON {
		return cmp.Or(tool.PrintJSON(c.IO.Out, brokers), outcome)
	}
	for _, b := range brokers {
		b.print(c.IO)
	}
	return outcome
}

// brokerAPIs lists the API versions that one broker supports. It is also the format of --output
// json.
type brokerAPIs struct {
	ID     int32        `json:"id"`
	Host   string       `json:"host"`
	Port   int32        `json:"port"`
	Rack   *string      `json:"rack"`
	Fenced bool         `json:"fenced"`
	APIs   []apiVersion `json:"apis"`
	Error  string       `json:"error,omitempty"`
}

type apiVersion struct {
	Key  int16  `json:"key"`
	Name string `json:"name"`
	Min  int16  `json:"min"` // -1 if the broker does not support the API
	Max  int16  `json:"max"`
}

func brokerVersions(ctx context.Context, c *client.Cluster) ([]brokerAPIs, error) {
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	brokers := []brokerAPIs{}
	for _, m := range nodes {
		b := brokerAPIs{ID: m.NodeID, Host: m.Host, Port: m.Port, Rack: m.Rack, APIs: []apiVersion{}}
		versions, err := askVersions(ctx, c, m)
		if err != nil {
			b.Error = tool.Explain(err)
		}
		b.APIs = append(b.APIs, versions...)
		brokers = append(brokers, b)
	}
	slices.SortFunc(brokers, func(a, b brokerAPIs) int { return cmp.Compare(a.ID, b.ID) })
	return brokers, nil
}

func askVersions(ctx context.Context, c *client.Cluster, node kgo.BrokerMetadata) ([]apiVersion, error) {
	to := request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		return c.AskNode(ctx, node, req)
	})
	resp, err := request.APIVersions(ctx, to, "gregor", tool.KafkaVersion, request.CodeOnly)
	if err != nil {
		return nil, err
	}
	var versions []apiVersion
	for _, k := range resp.ApiKeys {
		name := strings.Replace(kmsg.NameForKey(k.ApiKey), "IDs", "Ids", 1)
		if name == "Unknown" || name == "" {
			name = "UNKNOWN"
		}
		if known, ok := clientAPIs[k.ApiKey]; ok {
			name = known
		}
		versions = append(versions, apiVersion{Key: k.ApiKey, Name: name, Min: k.MinVersion, Max: k.MaxVersion})
	}
	for key, name := range clientAPIs {
		if !slices.ContainsFunc(versions, func(v apiVersion) bool { return v.Key == key }) {
			versions = append(versions, apiVersion{Key: key, Name: name, Min: -1, Max: -1})
		}
	}
	slices.SortFunc(versions, func(a, b apiVersion) int { return cmp.Compare(a.Key, b.Key) })
	return versions, nil
}

// clientAPIs maps the API keys that Kafka 4.4.0's clients know to their names. An API that a broker
// lacks is printed as UNSUPPORTED.
var clientAPIs = map[int16]string{
	0: "Produce", 1: "Fetch", 2: "ListOffsets", 3: "Metadata", 8: "OffsetCommit", 9: "OffsetFetch",
	10: "FindCoordinator", 11: "JoinGroup", 12: "Heartbeat", 13: "LeaveGroup", 14: "SyncGroup", 15: "DescribeGroups",
	16: "ListGroups", 17: "SaslHandshake", 18: "ApiVersions", 19: "CreateTopics", 20: "DeleteTopics",
	21: "DeleteRecords", 22: "InitProducerId", 23: "OffsetForLeaderEpoch", 24: "AddPartitionsToTxn",
	25: "AddOffsetsToTxn", 26: "EndTxn", 27: "WriteTxnMarkers", 28: "TxnOffsetCommit", 29: "DescribeAcls",
	30: "CreateAcls", 31: "DeleteAcls", 32: "DescribeConfigs", 33: "AlterConfigs", 34: "AlterReplicaLogDirs",
	35: "DescribeLogDirs", 36: "SaslAuthenticate", 37: "CreatePartitions", 38: "CreateDelegationToken",
	39: "RenewDelegationToken", 40: "ExpireDelegationToken", 41: "DescribeDelegationToken", 42: "DeleteGroups",
	43: "ElectLeaders", 44: "IncrementalAlterConfigs", 45: "AlterPartitionReassignments",
	46: "ListPartitionReassignments", 47: "OffsetDelete", 48: "DescribeClientQuotas", 49: "AlterClientQuotas",
	50: "DescribeUserScramCredentials", 51: "AlterUserScramCredentials", 55: "DescribeQuorum", 57: "UpdateFeatures",
	60: "DescribeCluster", 61: "DescribeProducers", 64: "UnregisterBroker", 65: "DescribeTransactions",
	66: "ListTransactions", 68: "ConsumerGroupHeartbeat", 69: "ConsumerGroupDescribe",
	71: "GetTelemetrySubscriptions", 72: "PushTelemetry", 74: "ListConfigResources", 75: "DescribeTopicPartitions",
	76: "ShareGroupHeartbeat", 77: "ShareGroupDescribe", 78: "ShareFetch", 79: "ShareAcknowledge",
	80: "AddRaftVoter", 81: "RemoveRaftVoter", 83: "InitializeShareGroupState", 84: "ReadShareGroupState",
	85: "WriteShareGroupState", 86: "DeleteShareGroupState", 87: "ReadShareGroupStateSummary",
	88: "StreamsGroupHeartbeat", 89: "StreamsGroupDescribe", 90: "DescribeShareGroupOffsets",
	91: "AlterShareGroupOffsets", 92: "DeleteShareGroupOffsets", 93: "StreamsGroupTopologyDescriptionUpdate",
	94: "UnregisterController",
}

func (b brokerAPIs) print(io tool.IO) {
	rack := "null"
	if b.Rack != nil {
		rack = *b.Rack
	}
	fmt.Fprintf(io.Out, "%s:%d (id: %d rack: %s isFenced: %t) -> ", b.Host, b.Port, b.ID, rack, b.Fenced)
	if b.Error != "" {
		fmt.Fprintf(io.Out, "ERROR: %s\n", b.Error)
		return
	}
	fmt.Fprintln(io.Out, "(")
	for i, v := range b.APIs {
		end := ",\n"
		if i == len(b.APIs)-1 {
			end = "\n"
		}
		fmt.Fprintf(io.Out, "\t%s(%d): %s%s", v.Name, v.Key, v.usable(), end)
	}
	fmt.Fprintln(io.Out, ")")
}

// usable formats the broker's version range and the highest version that both the broker and this
// tool support, as in "0 to 13 [usable: 12]".
func (v apiVersion) usable() string {
	if v.Max < 0 {
		return "UNSUPPORTED"
	}
	text := strconv.Itoa(int(v.Min))
	if v.Max > v.Min {
		text += " to " + strconv.Itoa(int(v.Max))
	}
	req := kmsg.RequestForKey(v.Key)
	if req == nil || req.MaxVersion() < v.Min {
		return text + " [usable: UNSUPPORTED]"
	}
	return fmt.Sprintf("%s [usable: %d]", text, min(req.MaxVersion(), v.Max))
}

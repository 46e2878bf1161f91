package registry

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"testing"

	"gregor"
	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/registry/framing"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// unequalBrokers is a cluster in which broker 1 is the controller, and only broker 2 has the
// registry's listener.
type unequalBrokers struct {
	t               *testing.T
	first, second   *gregor.Broker
	controller, web string // addresses of the first broker
	secondDir       string
}

func startUnequalBrokers(t *testing.T) *unequalBrokers {
	address := func() string { return fmt.Sprint("127.0.0.1:", kit.FreePort(t)) }
	c := &unequalBrokers{t: t, controller: address(), web: address(), secondDir: t.TempDir()}
	c.first = c.start(gregor.Config{Properties: map[string]string{
		"node.id": "1", "process.roles": "broker,controller", "web.listener": "http://" + c.web,
		"listeners": "PLAINTEXT://127.0.0.1:0,CONTROLLER://" + c.controller,
	}})
	c.startSecond(true, nil)
	return c
}

func (c *unequalBrokers) startSecond(withRegistry bool, more map[string]string) {
	properties := map[string]string{"node.id": "2", "process.roles": "broker"}
	maps.Copy(properties, more)
	c.second = c.start(gregor.Config{Dir: c.secondDir, SchemaRegistry: withRegistry, Properties: properties})
}

func (c *unequalBrokers) stopSecond() {
	if err := c.second.Close(); err != nil {
		c.t.Fatal(err)
	}
}

func (c *unequalBrokers) start(config gregor.Config) *gregor.Broker {
	maps.Copy(config.Properties, map[string]string{
		"controller.quorum.voters": "1@" + c.controller, "controller.listener.names": "CONTROLLER",
		"num.partitions": "3", "offsets.topic.replication.factor": "1",
	})
	b, err := gregor.Start(kit.Context(c.t), config)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = b.Close() })
	return b
}

func (c *unequalBrokers) createOn(b *gregor.Broker, topic, key, value string) {
	req := &kmsg.CreateTopicsRequest{
		Version: 7, TimeoutMillis: int32(kit.Patience.Milliseconds()), Topics: []kmsg.CreateTopicsRequestTopic{{
			Topic: topic, NumPartitions: -1, ReplicationFactor: -1,
			ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{b.NodeID()}}},
			Configs:           []kmsg.CreateTopicsRequestTopicConfig{{Name: key, Value: &value}},
		}},
	}
	if got := kit.Do[*kmsg.CreateTopicsResponse](kit.Dial(c.t, b.Addr()), req).Topics[0]; got.ErrorCode != 0 {
		c.t.Fatalf("create %s: %v", topic, kerr.ErrorForCode(got.ErrorCode))
	}
}

// register registers a schema under the subject "orders-value". It returns a record value that
// carries the schema's id.
func (c *unequalBrokers) register(version int) []byte {
	body := fmt.Sprintf(`{"schema":%q}`, fmt.Sprintf(`{"type":"record","name":"Order","doc":"%d","fields":[]}`, version))
	text := c.read(http.Post(c.second.RegistryURL()+"/subjects/orders-value/versions", "application/json", strings.NewReader(body)))
	var answer struct{ ID int32 }
	if err := json.Unmarshal([]byte(text), &answer); err != nil || answer.ID == 0 {
		c.t.Fatalf("the registration is answered with %s", text)
	}
	return framing.Append(nil, framing.Name{ID: answer.ID})
}

func (c *unequalBrokers) read(resp *http.Response, err error) string {
	if err != nil {
		c.t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		c.t.Fatal(err)
	}
	return string(body)
}

func (c *unequalBrokers) metrics() string { return c.read(http.Get("http://" + c.web + "/metrics")) }

// produce sends a batch to the topic "orders", without retries.
func (c *unequalBrokers) produce(to *gregor.Broker, values ...[]byte) error {
	b := record.NewBuilder(record.BuilderOptions{})
	for _, value := range values {
		b.Append(record.NoTimestamp, []byte("any key"), value)
	}
	req := &kmsg.ProduceRequest{Version: 12, Acks: 1, Topics: []kmsg.ProduceRequestTopic{{
		Topic: "orders", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b.Build()}},
	}}}
	got := kit.Do[*kmsg.ProduceResponse](kit.Dial(c.t, to.Addr()), req).Topics[0].Partitions[0]
	if got.ErrorMessage != nil {
		return fmt.Errorf("%w: %s", kerr.ErrorForCode(got.ErrorCode), *got.ErrorMessage)
	}
	return kerr.ErrorForCode(got.ErrorCode)
}

func (c *unequalBrokers) expect(got, want error, text string) {
	c.t.Helper()
	if !errors.Is(got, want) || !strings.Contains(fmt.Sprint(got), text) {
		c.t.Fatalf("got %v, want %v with %q", got, want, text)
	}
}

// settings sends DescribeConfigs for a topic to broker 1, and returns the configs whose names start
// with prefix.
func (c *unequalBrokers) settings(topic, prefix string) string {
	req := &kmsg.DescribeConfigsRequest{
		Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic}},
	}
	var shown []string
	for _, setting := range kit.Do[*kmsg.DescribeConfigsResponse](kit.Dial(c.t, c.first.Addr()), req).Resources[0].Configs {
		if strings.HasPrefix(setting.Name, prefix) {
			shown = append(shown, setting.Name+"="+*setting.Value)
		}
	}
	return strings.Join(shown, ",")
}

func TestValidationKnowsTheSchemasOfAnotherBrokerAtOnce(t *testing.T) {
	t.Parallel()
	c := startUnequalBrokers(t)
	unknown := framing.Append(nil, framing.Name{ID: 999})
	c.createOn(c.first, "orders", metadata.ValueValidationKey, "true")
	if got := c.settings("orders", "confluent."); got != metadata.ValueValidationKey+"=true" {
		t.Errorf("the topic shows %q, want only what it has set", got)
	}
	c.expect(c.produce(c.first, nil, unknown), kerr.InvalidRecord, "batchIndex=1, message='The value names the schema id 999")
	kit.AwaitText(t, c.metrics, `gregor_schema_validation_refused_records_total{topic="orders"} 2`)

	c.createOn(c.second, "_schemas", "cleanup.policy", "compact")
	var known []byte
	for version := range 10 {
		known = c.register(version)
		c.expect(c.produce(c.first, known), nil, "")
	}

	idempotent := kit.Client(t, c.first.Addr(), kgo.DefaultProduceTopic("orders"))
	kit.Produce(t, idempotent, kgo.SliceRecord(known))
	c.expect(idempotent.ProduceSync(kit.Context(t), kgo.SliceRecord(unknown)).FirstErr(), kerr.InvalidRecord, "")
	kit.Produce(t, idempotent, kgo.SliceRecord(known))

	c.stopSecond()
	c.expect(c.produce(c.first, unknown), kerr.NotEnoughReplicas, "_schemas")
	c.expect(c.produce(c.first, known), nil, "")
	c.startSecond(true, nil)
	kit.Until(t, "the refusal is final again", func() bool { return errors.Is(c.produce(c.first, unknown), kerr.InvalidRecord) })
	if got := len(kit.ReadPartition(t, c.first.Addr(), "orders", 0, -1)); got != 13 {
		t.Errorf("the topic has %d records, want the 13 that were acknowledged", got)
	}
}

func TestValidationDoesNotStandInForAnotherRegistry(t *testing.T) {
	t.Parallel()
	c := startUnequalBrokers(t)
	c.createOn(c.second, "orders", metadata.ValueValidationKey, "true")
	known := c.register(1)
	c.expect(c.produce(c.second, known), nil, "")
	c.stopSecond()
	c.startSecond(false, map[string]string{"confluent.schema.registry.url": "http://" + c.web})
	kit.AwaitText(t, func() string {
		return fmt.Sprint(c.produce(c.second, known))
	}, "NOT_ENOUGH_REPLICAS", "confluent.schema.registry.url")
	kit.AwaitMatch(t, c.metrics, `gregor_problems\{kind="setting_not_applied".*\} 1`)
}

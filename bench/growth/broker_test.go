package growth

import (
	"context"
	"fmt"
	"net"
	"reflect"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/config"
	"gregor/internal/node"
	"gregor/internal/storage/objstore/storetest"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// These are the topics of the broker under test.
const (
	wide    = "wide"    // the topic with many partitions
	long    = "long"    // the topic with many segments
	remote  = "remote"  // the topic with many remote segments
	busy    = "busy"    // the topic with many producers
	checked = "checked" // the topic with schema validation
	small   = "small"
)

const (
	logDir    = "/data"
	timeoutMs = int32(kit.Patience / time.Millisecond)
)

// broker is the node under test, together with one client connection. The client is not a super
// user.
type broker struct {
	t        *testing.T
	node     *node.Node
	conn     *kit.Conn
	versions map[int16]int16 // the highest supported version, by API key
	asked    map[int16]bool
	received int // bytes of all answers
	names    int
}

func properties(t *testing.T) map[string]string {
	return map[string]string{
		"log.dirs":                             logDir,
		"listeners":                            "SASL_PLAINTEXT://127.0.0.1:0",
		"inter.broker.listener.name":           "SASL_PLAINTEXT",
		"sasl.enabled.mechanisms":              "PLAIN",
		"sasl.mechanism.inter.broker.protocol": "PLAIN",
		"authorizer.class.name":                "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users":                          "User:admin",
		"delegation.token.secret.key":          "secret",
		"web.listener":                         "http://127.0.0.1:0",
		"schema.registry.listener":             "http://127.0.0.1:0",
		"remote.log.storage.url":               t.TempDir(), // replaced by an in-memory store
		"log.retention.check.interval.ms":      "1000",
		"group.initial.rebalance.delay.ms":     "0",

		// The long session timeout keeps members in their groups although they send no heartbeats.
		"group.consumer.session.timeout.ms":     "1800000",
		"group.consumer.max.session.timeout.ms": "1800000",

		// Each internal topic has one partition, which holds all the state. A request that scans a
		// whole partition's state then stands out in the measurements.
		"offsets.topic.num.partitions":                         "1",
		"transaction.state.log.num.partitions":                 "1",
		"share.coordinator.state.topic.num.partitions":         "1",
		"rlmm.config.remote.log.metadata.topic.num.partitions": "1",

		"group.streams.topology.description.plugin.class": "org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required ` +
			`username="admin" password="secret" user_admin="secret" user_ann="secret";`,
	}
}

func start(t *testing.T) *broker {
	values, _, err := config.ParseBroker(properties(t))
	if err != nil {
		t.Fatal(err)
	}
	disk := unsynced{vfstest.NewMem(time.Now)}
	hooks := node.Hooks{Disk: func(vfs.FS) vfs.FS { return disk }}
	n, err := node.Start(kit.Context(t), node.Options{Config: values, Hooks: hooks, Store: storetest.NewMemory()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.Close(context.Background()) })

	b := &broker{t: t, node: n, versions: map[int16]int16{}, asked: map[int16]bool{}}
	for _, api := range kit.Do[*kmsg.ApiVersionsResponse](kit.Dial(t, n.Addr("")), &kmsg.ApiVersionsRequest{}).ApiKeys {
		b.versions[api.ApiKey] = api.MaxVersion
	}
	b.conn = b.login("admin")
	b.ask(&kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{
		allow("ann", kmsg.ACLResourceTypeCluster, "kafka-cluster"),
		allow("ann", kmsg.ACLResourceTypeTopic, "*"),
		allow("ann", kmsg.ACLResourceTypeGroup, "*"),
		allow("ann", kmsg.ACLResourceTypeTransactionalId, "*"),
	}})
	b.conn = b.login("ann")
	b.createFirstTopics()
	return b
}

func (b *broker) createFirstTopics() {
	b.create(newTopic(wide), newTopic(busy), newTopic(small),
		newTopic(long, "segment.ms=1", "retention.ms=-1"),
		newTopic(remote, "segment.ms=1", "retention.ms=-1", "remote.storage.enable=true", "local.retention.bytes=1"),
		newTopic(checked, "confluent.value.schema.validation=true"))
	for kind, key := range []string{"group", "transaction", fmt.Sprintf("group:%s:0", b.node.Image().Topic(small).ID)} {
		b.ask(&kmsg.FindCoordinatorRequest{CoordinatorType: int8(kind), CoordinatorKeys: []string{key}})
	}
	b.addSegments(long, 3)
	b.addSegments(remote, 3)
}

// countingConn counts the bytes that it reads.
type countingConn struct {
	net.Conn
	received *int
}

func (c countingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	*c.received += n
	return n, err
}

func (b *broker) login(user string) *kit.Conn {
	c := kit.Over(b.t, countingConn{kit.Dial(b.t, b.node.Addr("")).Net, &b.received})
	b.askOn(c, &kmsg.SASLHandshakeRequest{Mechanism: "PLAIN"})
	b.askOn(c, &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00" + user + "\x00secret")})
	return c
}

// ask sends a request, and fails the test if the response contains an error. If the request's
// version is 0, ask uses the highest supported version.
func (b *broker) ask(req kmsg.Request) kmsg.Response { return b.askOn(b.conn, req) }

func (b *broker) askOn(c *kit.Conn, req kmsg.Request) (resp kmsg.Response) {
	b.asked[req.Key()] = true
	if req.GetVersion() == 0 {
		req.SetVersion(b.versions[req.Key()])
	}
	kit.Eventually(b.t, func() error {
		resp = kit.Do[kmsg.Response](c, req)
		switch err := kerr.ErrorForCode(firstErrorCode(reflect.ValueOf(resp).Elem())); err {
		case kerr.CoordinatorLoadInProgress, kerr.CoordinatorNotAvailable,
			kerr.NotCoordinator, kerr.ConcurrentTransactions, kerr.NotLeaderForPartition:
			return fmt.Errorf("%s: %w", kmsg.NameForKey(req.Key()), err)
		case nil, kerr.ElectionNotNeeded: // the only broker already leads every partition
		default:
			b.t.Fatalf("%s: %v", kmsg.NameForKey(req.Key()), err)
		}
		return nil
	})
	return resp
}

// firstErrorCode returns the first nonzero error code anywhere in a response, or 0.
func firstErrorCode(v reflect.Value) (code int16) {
	switch {
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Struct:
		for i := 0; i < v.Len() && code == 0; i++ {
			code = firstErrorCode(v.Index(i))
		}
	case v.Kind() == reflect.Struct:
		for i := 0; i < v.NumField() && code == 0; i++ {
			field := v.Field(i)
			if field.Kind() == reflect.Int16 && field.Int() != 0 && strings.HasSuffix(v.Type().Field(i).Name, "ErrorCode") {
				return int16(field.Int())
			}
			code = firstErrorCode(field)
		}
	}
	return code
}

// newName returns a unique name of fixed length.
func (b *broker) newName() string {
	b.names++
	return fmt.Sprintf("n%07d", b.names)
}

func (b *broker) id(topic string) [16]byte { return b.node.Image().Topic(topic).ID }

func (b *broker) partitions(topic string) int32 {
	return int32(len(b.node.Image().Topic(topic).Partitions))
}

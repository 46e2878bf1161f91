package dump

import (
	"context"
	"fmt"
	"testing"
	"time"

	"gregor"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/record"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

// loadUntilFirstAnswer starts a load, and returns when a broker has written the first batches. The
// answers are held back until the injection is removed.
func (s *site) loadUntilFirstAnswer(ctx context.Context, file string, node int32) (*gregor.Injection, <-chan outcome) {
	held := kit.MustGet(s.Inject(gregor.Fault{API: "Produce", ClientID: "gregor-load", Node: node, Response: true, Delay: time.Hour}))
	done := make(chan outcome, 1)
	go func() { done <- s.run(ctx, LoadCommand(), "copy", file) }()
	kit.Until(s.t, "an answer is held back", func() bool { return held.Hits() > 0 })
	return held, done
}

func TestLeaderThatDiesBeforeItAnswersNeitherLosesNorDoublesRecords(t *testing.T) {
	s, records := start(t, gregor.ClusterConfig{Nodes: 3}), randomRecords(40, 600, 0)
	h := original(6, "max.message.bytes=2000", "min.insync.replicas=2")
	h.ReplicationFactor = 3
	_, done := s.loadUntilFirstAnswer(t.Context(), fileOf(t, h, batchOf(record.None, records...)), 3)
	s.Node(3).Kill()
	kit.Receive(t, "the end of the load", done).exits(0, "Loaded 240 records")
	for partition := range h.Partitions {
		s.has("copy", partition, records...)
	}
}

func TestLostAnswersDoubleNothingAlthoughTheBrokerForgetsTheProducer(t *testing.T) {
	s, records := startBroker(t, "producer.id.expiration.check.interval.ms=10"), randomRecords(9, 600, 30*dayMs)
	kit.MustGet(s.Inject(gregor.Fault{API: "Produce", Drop: true, Count: 1}))
	lost := kit.MustGet(s.Inject(gregor.Fault{API: "Produce", Response: true, Drop: true, Delay: time.Second, Count: 2}))
	s.load("copy", fileOf(t, original(1, "max.message.bytes=2000"), batchOf(record.None, records...))).exits(0)
	same(t, "the lost answers", lost.Hits(), 2)
	s.has("copy", 0, records...)
}

func TestInterruptedLoadSaysWhatTheTopicHas(t *testing.T) {
	for isAnswered, want := range map[bool][]string{true: {"got 2 of 9", "!in doubt"}, false: {"got 0 of 9", "\t2 ", "in doubt"}} {
		t.Run(fmt.Sprint("answered=", isAnswered), func(t *testing.T) {
			s, records := startBroker(t), randomRecords(9, 700, 0)
			h := original(1, "max.message.bytes=2000", "message.timestamp.type=LogAppendTime")
			ctx, interrupt := context.WithCancel(t.Context())
			held, done := s.loadUntilFirstAnswer(ctx, fileOf(t, h, batchOf(record.None, records...)), 1)
			interrupt()
			if isAnswered {
				held.Remove()
			}
			kit.Receive(t, "the end of the load", done).exits(tool.Interrupted, append(want, "message.timestamp.type=LogAppendTime")...)
			s.has("copy", 0, records[:2]...)
		})
	}
}

func TestFullDiskOfABrokerIsNamed(t *testing.T) {
	s, file := startBroker(t), fileOf(t, original(1), batchOf(record.None, oddRecords...))
	s.load("copy", file).exits(0)
	s.Node(1).FillDisk()
	s.load("copy", file, "--append", clientConfig(t, "default.api.timeout.ms=3000")).exits(1, "disk of its leader is full", "got 0 of 4")
	s.Node(1).FreeDisk()
}

func TestManySmallBatchesCostOneRoundTrip(t *testing.T) {
	s := startBroker(t)
	var batches []record.Batch
	for _, r := range randomRecords(100, 50, 0) {
		batches = append(batches, batchOf(record.None, r))
	}
	s.create("copy", 50)
	trips := kit.MustGet(s.Inject(gregor.Fault{API: "Produce", Delay: 30 * time.Millisecond}))
	s.load("copy", fileOf(t, original(50), batches...)).exits(0, "Loaded 5000 records")
	same(t, "the Produce requests", trips.Hits(), 1)
}

func TestMissingPermissionsAreNamed(t *testing.T) {
	s := start(t, gregor.ClusterConfig{Users: map[string]string{"admin": "a", "dev": "d"}, Properties: map[string]string{
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:admin",
	}}, kgo.SASL(plain.Auth{User: "admin", Pass: "a"}.AsMechanism()))
	dev := clientConfig(t, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"+
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="dev" password="d";`)
	allow := func(operation kadm.ACLOperation) {
		acl := kadm.NewACLs().Allow("User:dev").AllowHosts().Topics("copy").ResourcePatternType(kadm.ACLPatternLiteral)
		kit.MustGet(s.admin.CreateACLs(t.Context(), acl.Operations(operation)))
		kit.Must(t, s.Settle(kit.Context(t)))
	}
	file := fileOf(t, original(1, "message.timestamp.type=LogAppendTime"), batchOf(record.None, oddRecords...))
	for i, name := range []string{"Describe", "Create", "Write"} {
		s.load("copy", file, dev).exits(1, "needs the permission "+name+" on topic copy")
		s.lacks("copy")
		allow([]kadm.ACLOperation{kadm.OpDescribe, kadm.OpCreate, kadm.OpWrite}[i])
	}
	s.load("copy", file, dev).exits(1, "DescribeConfigs", "permission AlterConfigs", "All records were written", "=LogAppendTime")
	s.dump("copy", newPath(t), dev).exits(1, "permission Read")
	allow(kadm.OpRead)
	s.dump("copy", newPath(t), dev).exits(0, "Dumped 4 records", "WARN The dump lacks the settings")
}

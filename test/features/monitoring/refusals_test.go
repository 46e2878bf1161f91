package monitoring

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/internal/network/refusal"
	"gregor/test/kit"
)

// doctorSays waits until the doctor's report matches all patterns.
func (n node) doctorSays(patterns ...string) {
	n.t.Helper()
	kit.Eventually(n.t, func() error {
		report := kit.Tool(kit.Context(n.t), n.t, "", "doctor", "--bootstrap-server", n.Addr, "--interval-ms", "1").Stdout
		for _, p := range patterns {
			if !regexp.MustCompile(p).MatchString(report) {
				return fmt.Errorf("the report lacks %s:\n%s", p, report)
			}
		}
		return nil
	})
}

func TestRecordsThatAreLostWithoutAnAnswerAreReported(t *testing.T) {
	t.Parallel()
	n := node{kit.Start(t, kit.Options{Ours: true, Extra: []string{anyPort}}), t}
	kit.CreateTopic(t, n.Addr, "profiles", 1, "cleanup.policy", "compact")
	for _, id := range []string{"shipper", "shipper", "shipper", hostile} {
		producer := kit.Client(t, n.Addr, kgo.ClientID(id), kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite())
		kit.Produce(t, producer, &kgo.Record{Topic: "profiles", Value: []byte("has no key")})
	}
	n.shows(`^gregor_refusals_total\{reason="invalid_record"\} 4$`, `^gregor_refusals_total\{reason="denied"\} 0$`,
		`^gregor_topic_refusals_total\{topic="profiles",reason="invalid_record",request="Produce",client_id="shipper",.*\} 3$`)
	n.doctorSays(`refusals +warning`, `topic "profiles", client "shipper", .*acks=0, 3 times, .*INVALID_RECORD.* key`)
	kit.AwaitMatch(t, n.Log, `WARN.*request refused.*topic=profiles client_id=shipper.* key`)
	if lines := strings.Count(n.Log(), "client_id=shipper"); lines != 1 {
		t.Errorf("the log has %d lines about the client, want 1", lines)
	}
	if strings.Contains(n.Log()+get(http.DefaultClient, n.url()+"/metrics"), "\nkafka_fake") {
		t.Error("a client id has become a line of the log or of the metrics")
	}
}

func TestTheDoctorNamesClientsThatNeverGetToProduce(t *testing.T) {
	t.Parallel()
	port := kit.FreePort(t)
	withLogin := fmt.Sprint("localhost:", kit.FreePort(t))
	n := node{kit.Start(t, kit.Options{Ours: true, Port: port, Extra: []string{
		anyPort, fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,SASL_PLAINTEXT://%s", port, withLogin),
		"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256", "old.clients.enable=false",
		`listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="a";`,
		"transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1", "transaction.state.log.num.partitions=1",
	}}), t}
	first := kit.Client(t, n.Addr, kgo.ClientID("zombie"), kgo.TransactionalID("pay"), kgo.AllowAutoTopicCreation())
	kit.Must(t, first.BeginTransaction())
	kit.Produce(t, first, &kgo.Record{Topic: "created-automatically"})
	_, _, err := kit.Client(t, n.Addr, kgo.TransactionalID("pay")).ProducerID(kit.Context(t))
	kit.Must(t, err)
	n.doctorSays(`refusals +ok`)

	wrongPassword := kgo.SASL(plain.Auth{User: "ann", Pass: "wrong"}.AsMechanism())
	swapped := kgo.SASL(plain.Auth{User: "hunter2", Pass: "ann"}.AsMechanism())
	swappedInScram := kgo.SASL(scram.Auth{User: "hunter2", Pass: "ann"}.AsSha256Mechanism())
	for what, err := range map[string]error{
		"the commit of a fenced producer": first.EndTransaction(kit.Context(t), kgo.TryCommit),
		"a wrong password":                kit.Client(t, withLogin, kgo.ClientID("forgetful"), wrongPassword).Ping(kit.Context(t)),
		"a password as the user":          kit.Client(t, withLogin, kgo.ClientID("hasty"), swapped).Ping(kit.Context(t)),
		"the same with SCRAM":             kit.Client(t, withLogin, kgo.ClientID("rash"), swappedInScram).Ping(kit.Context(t)),
		"a client without a login":        kit.Client(t, withLogin, kgo.ClientID("unaware")).Ping(kit.Context(t)),
	} {
		if err == nil {
			t.Fatalf("%s was accepted", what)
		}
	}
	kit.Dial(t, n.Addr).Send(&kmsg.ProduceRequest{Version: 2})
	n.doctorSays(`refusals +note`, `transactional id "pay", client "zombie".*PRODUCER_FENCED`, `client "forgetful", User:ann from .*PLAIN`,
		`client "unaware".*does not log in`, `Produce version 2 from`)
	n.shows(`^gregor_refusals_total\{reason="old_client"\} 1$`, `^gregor_old_client_requests_total\{.*result="refused"\} 1$`)
	answer := kit.Do[*kmsg.DescribeClusterResponse](kit.Dial(t, n.Addr), refusal.Ask())
	rows := fmt.Sprint(kit.MustGet(refusal.AnswerIn(answer, time.Now())).Rows)
	if strings.Contains(rows+get(http.DefaultClient, n.url()+"/metrics"), "hunter2") {
		t.Fatalf("a password that was typed as the user is in the metrics, or in the rows %s", rows)
	}
	n.doctorSays(`client "hasty", from .*unknown user`, `client "rash", from .*unknown user`)
}

// Users' alerts rely on these counters, although Kafka leaves both errors out of them.
func TestATooLargeBatchAndAWrongOffsetCountAsFailures(t *testing.T) {
	t.Parallel()
	n := node{kit.Start(t, kit.Options{Ours: true, Extra: []string{anyPort}}), t}
	kit.CreateTopic(t, n.Addr, "small", 1, "max.message.bytes", "10")
	if kit.Client(t, n.Addr).ProduceSync(kit.Context(t), &kgo.Record{Topic: "small"}).FirstErr() == nil {
		t.Fatal("a batch above max.message.bytes was accepted")
	}
	beyond := kmsg.NewFetchRequestTopicPartition()
	beyond.FetchOffset = 99
	req := kmsg.NewPtrFetchRequest()
	req.Topics = []kmsg.FetchRequestTopic{{Topic: "small", Partitions: []kmsg.FetchRequestTopicPartition{beyond}}}
	kit.Dial(t, n.Addr).Ask(12, req)
	n.shows(`failedproducerequests_total\{topic="small"\} [1-9]`, `failedfetchrequests_total\{topic="small"\} 1$`)
}

// Package groups sends the same group requests to gregor and to Apache Kafka, in every API version,
// and compares the responses. For consumer, share and streams groups, Kafka's responses are
// recorded in testdata. To record them again:
//
//	go test ./test/protocol/groups -run RecordedAnswers -kafka ADDRESS
package groups

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// referenceEnv and oursEnv name the environment variables with the addresses of a running Apache
// Kafka broker and a running gregor broker. If they are not set, `make interop` starts the brokers,
// and other test runs skip the comparison.
const (
	referenceEnv = "KAFKA_REFERENCE_BOOTSTRAP"
	oursEnv      = "GREGOR_BOOTSTRAP"
	// keepEnv names a directory that the transcripts are written to.
	keepEnv = "GREGOR_TRANSCRIPTS"
)

func TestMain(m *testing.M) { kit.Main(m) }

func TestSameAnswersAsKafka(t *testing.T) {
	reference := os.Getenv(referenceEnv)
	switch {
	case reference != "":
	case os.Getenv("GREGOR_INTEROP") != "":
		// Kafka's reads see only committed records. With the linger, a scenario that reads before a
		// commit fails in every run, and not only on a busy machine.
		extra := []string{"offsets.topic.num.partitions=1", "group.coordinator.append.linger.ms=20"}
		reference = kit.Start(t, kit.Options{Apache: true, Extra: extra}).Addr
		// Apache Kafka initializes its group coordinator on the first request, so retry until the
		// coordinator answers.
		admin := kadm.NewClient(kit.Client(t, reference))
		kit.Retry(t, func() error {
			_, err := admin.FetchOffsets(kit.Context(t), "first")
			return err
		})
	default:
		t.Skipf("run make interop, or set %s to the address of an Apache Kafka 4.4.0 broker with "+
			"group.initial.rebalance.delay.ms=0 and offsets.topic.num.partitions=1", referenceEnv)
	}
	ours := os.Getenv(oursEnv)
	if ours == "" {
		ours = kit.Start(t, kit.Options{Ours: true}).Addr
	}
	run := fmt.Sprint(time.Now().UnixNano())
	for _, sc := range append(scenes(), slowScenes()...) {
		t.Run(sc.name, func(t *testing.T) {
			t.Parallel() // a scenario mostly waits to confirm that no response arrives
			theirs, mine := performBoth(t, reference, ours, sc, run, quick)
			if theirs != mine && strings.HasPrefix(sc.name, "random ") {
				// On a stalled machine, a late response can be mistaken for a missing one. So retry
				// with timeouts that are ten times as long. A real difference shows up again.
				theirs, mine = performBoth(t, reference, ours, sc, run+"again", slow)
			}
			compare(t, theirs, mine)
		})
	}
}

// TestScenesPlay runs the scenarios against gregor alone, so that they are exercised even when no
// Apache Kafka is available for comparison.
func TestScenesPlay(t *testing.T) {
	addr := kit.Start(t, kit.Options{Ours: true}).Addr
	for _, sc := range scenes() {
		t.Run(sc.name, func(t *testing.T) {
			if text := perform(t, addr, sc, "1", quick); strings.Contains(text, `"ErrorCode":-1,`) {
				t.Errorf("UNKNOWN_SERVER_ERROR in\n%s", text)
			}
		})
	}
}

func performBoth(t *testing.T, reference, ours string, sc scene, run string, quick time.Duration) (theirs, mine string) {
	t.Helper()
	theirs = perform(t, reference, sc, run+"k", quick)
	keep(t, sc.name, "kafka", theirs)
	mine = perform(t, ours, sc, run+"o", quick)
	keep(t, sc.name, "gregor", mine)
	return theirs, mine
}

func perform(t *testing.T, addr string, sc scene, run string, quick time.Duration) string {
	t.Helper()
	host, port, _ := strings.Cut(addr, ":")
	s := &script{
		t: t, addr: addr,
		open:  func() *conn { return dial(t, addr, quick) },
		group: "g" + run + strings.ReplaceAll(sc.name, " ", "-"),
		topic: "group-scenes",
		calls: map[string]*conn{},
	}
	s.uuids = map[string]string{}
	s.topicID = prepare(t, s, s.topic)
	s.hide = strings.NewReplacer(
		s.group, "G", `"Host":"`+host+`"`, `"Host":"H"`, `"Port":`+port, `"Port":P`,
		idText(s.topicID), `"topic-id"`,
	)
	sc.play(s)
	return s.text.String()
}

// idText is a topic id as encoding/json writes it.
func idText(id [16]byte) string { return strings.ReplaceAll(fmt.Sprint(id), " ", ",") }

// prepare creates the topic and __consumer_offsets if they are missing, and waits until both are
// ready. It returns the topic's id.
func prepare(t *testing.T, s *script, name string) [16]byte {
	t.Helper()
	c := s.open()
	create := kmsg.NewPtrCreateTopicsRequest()
	create.TimeoutMillis = 10_000
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, 4, 1
	create.Topics = append(create.Topics, topic)
	c.send(5, create).reply()
	var id [16]byte
	kit.Eventually(t, func() error {
		find := kmsg.NewPtrFindCoordinatorRequest()
		find.CoordinatorKey = s.group
		list := c.send(3, find).reply().(*kmsg.FindCoordinatorResponse)
		loading := c.send(5, kmsg.NewPtrListGroupsRequest()).reply().(*kmsg.ListGroupsResponse)
		meta := kmsg.NewPtrMetadataRequest()
		mt := kmsg.NewMetadataRequestTopic()
		mt.Topic = &name
		meta.Topics = append(meta.Topics, mt)
		m := c.send(12, meta).reply().(*kmsg.MetadataResponse)
		id = m.Topics[0].TopicID
		if list.ErrorCode != 0 || loading.ErrorCode != 0 || m.Topics[0].ErrorCode != 0 || id == noID {
			return fmt.Errorf("the broker is not ready: %+v, list %d, %+v", list, loading.ErrorCode, m.Topics)
		}
		return nil
	})
	return id
}

func keep(t *testing.T, scene, who, text string) {
	t.Helper()
	if dir := os.Getenv(keepEnv); dir != "" {
		name := filepath.Join(dir, strings.ReplaceAll(scene, " ", "-")+"."+who)
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func compare(t *testing.T, theirs, mine string) {
	t.Helper()
	a, b := strings.Split(theirs, "\n"), strings.Split(mine, "\n")
	for i := range max(len(a), len(b)) {
		var x, y string
		if i < len(a) {
			x = a[i]
		}
		if i < len(b) {
			y = b[i]
		}
		if x != y {
			t.Errorf("line %d\n kafka: %s\n ours:  %s", i+1, x, y)
		}
	}
}

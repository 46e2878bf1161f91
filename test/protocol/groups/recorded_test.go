package groups

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

var kafka = flag.String("kafka", "",
	"address of an Apache Kafka 4.4.0 broker with the settings of epochSettings; rewrites testdata with its answers")

// epochSettings are broker settings that make the coordinator compute assignments without delay, so
// that responses do not depend on timing.
var epochSettings = []string{
	"offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
	"group.consumer.assignment.interval.ms=0", "group.share.assignment.interval.ms=0", "group.streams.assignment.interval.ms=0",
	"group.streams.initial.rebalance.delay.ms=0", "group.streams.num.warmup.replicas=0", "group.rebalance.heartbeat.interval.ms=0",
	"group.consumer.max.size=3", "group.share.min.record.lock.duration.ms=1000",
	"group.streams.topology.description.plugin.class=org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin",
}

func epochScenes() []scene {
	return []scene{
		{"consumer bad requests", consumerBadRequests}, {"consumer rebalance", consumerRebalance}, {"consumer static", consumerStatic},
		{"consumer regex", consumerRegex}, {"consumer offsets", consumerOffsets}, {"consumer migration", consumerMigration},
		{"other kinds", otherKinds}, {"group settings", groupSettings},
		{"share members", shareMembers}, {"share sessions", shareSessions},
		{"share delivery", shareDelivery}, {"share limits", shareLimits},
		{"share dead letters", shareDeadLetters}, {"share isolation", shareIsolation},
		{"share offsets", shareOffsets}, {"share state", shareState},
		{"streams bad requests", streamsBadRequests}, {"streams topics", streamsTopics}, {"streams members", streamsMembers},
	}
}

// TestRecordedAnswers compares our answers about consumer, share and streams groups with Apache
// Kafka's in testdata.
func TestRecordedAnswers(t *testing.T) {
	if *kafka != "" {
		playRecorded(t, *kafka, 1)
		return
	}
	playRecorded(t, kit.Start(t, kit.Options{Ours: true, Extra: epochSettings}).Addr, 1)
}

// TestRecordings checks that the responses recorded in testdata match a real Apache Kafka.
//
// On a busy machine, Kafka sometimes responds differently, because it does background work that the
// test cannot wait for. So each scenario gets three attempts, and only the soak test runs this
// check. A wrong recording fails all three.
func TestRecordings(t *testing.T) {
	kit.SoakOnly(t)
	if os.Getenv("GREGOR_INTEROP") == "" {
		t.Skip("run make interop")
	}
	playRecorded(t, kit.Start(t, kit.Options{Apache: true, Extra: epochSettings}).Addr, 3)
}

func playRecorded(t *testing.T, addr string, tries int) {
	admin := kadm.NewClient(kit.Client(t, addr))
	// In Apache Kafka, the group coordinator learns of a new topic later than the rest of the
	// broker. Avoid that race by creating the topic before the coordinator is loaded.
	kit.Retry(t, func() error {
		if _, err := admin.CreateTopic(kit.Context(t), 4, 1, nil, "group-scenes"); !errors.Is(err, kerr.TopicAlreadyExists) {
			return err
		}
		return nil
	})
	kit.Retry(t, func() error {
		_, err := admin.FetchOffsets(kit.Context(t), "first")
		return err
	})
	for _, sc := range epochScenes() {
		t.Run(sc.name, func(t *testing.T) {
			t.Parallel()
			play := func() string {
				text := perform(t, addr, sc, fmt.Sprint(time.Now().UnixNano()), quick)
				return strings.ReplaceAll(zeroField.ReplaceAllString(text, ""), `"`, "")
			}
			got, file := play(), filepath.Join("testdata", strings.ReplaceAll(sc.name, " ", "_")+".txt")
			if *kafka != "" {
				if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for try := 1; try < tries && got != string(want); try++ {
				t.Logf("try %d differs from %s:\n%s", try, file, got)
				got = play()
			}
			compare(t, string(want), got)
		})
	}
}

// zeroField matches JSON fields with zero values. Recorded responses omit them for readability.
var zeroField = regexp.MustCompile(`"\w+":(null|false|0|\[0(,0){15}\]|\{"LeaderID":0,"LeaderEpoch":0\}),?`)

// quietly sends a request and returns the response, without adding either to the transcript.
func quietly[R kmsg.Response](s *script, version int16, req kmsg.Request) R {
	return s.as("quiet").send(version, req).reply().(R)
}

// until polls a condition until it is true. On a timeout it fails the test, and prints the
// transcript so far.
func (s *script) until(what string, done func() bool) {
	s.t.Helper()
	kit.Eventually(s.t, func() error {
		if !done() {
			return fmt.Errorf("waiting for %s after\n%s", what, s.text.String())
		}
		return nil
	})
}

// ownTopic creates a topic for this scenario alone, and uses it instead of the topic that all
// scenarios share.
func (s *script) ownTopic(partitions int) {
	s.topic = s.group + "-t"
	kit.CreateTopic(s.t, s.addr, s.topic, partitions)
	s.topicID = prepare(s.t, s, s.topic)
	s.hide = strings.NewReplacer(s.group, "G", idText(s.topicID), `"topic-id"`)
	s.settle()
}

// otherTopic creates an additional topic with one partition for the scenario.
func (s *script) otherTopic(name string, config ...string) {
	kit.CreateTopic(s.t, s.addr, name, 1, config...)
	prepare(s.t, s, name)
	s.settle()
}

// settle waits until all components of the broker have applied the metadata changes made so far.
//
// Kafka applies each change to its metadata cache first, and then to partitions, settings and
// coordinators. So settle creates one more topic. Once that topic appears in Metadata responses,
// all earlier changes have been applied everywhere.
func (s *script) settle() {
	s.settled++
	prepare(s.t, s, fmt.Sprintf("later-%d-%s", s.settled, s.group))
}

func (s *script) setting(pair string) *kmsg.IncrementalAlterConfigsRequest {
	name, value, _ := strings.Cut(pair, "=")
	return &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: s.group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}},
	}}}
}

// configure changes settings of the group. It does not wait for the broker to apply them; the next
// call of ownTopic does.
func (s *script) configure(pairs ...string) {
	for _, pair := range pairs {
		if r := quietly[*kmsg.IncrementalAlterConfigsResponse](s, 1, s.setting(pair)).Resources[0]; r.ErrorCode != 0 {
			s.t.Fatalf("%s: %s", pair, *r.ErrorMessage)
		}
	}
}

func with[T any](v *T, change func(*T)) *T {
	change(v)
	return v
}

func sortBy[T any, K cmp.Ordered](list []T, key func(T) K) {
	slices.SortFunc(list, func(a, b T) int { return cmp.Compare(key(a), key(b)) })
}

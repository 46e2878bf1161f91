package admin

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/reference"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// oldFile has the answers of Apache Kafka 3.9.2 to the versions that Kafka 4 has removed.
const oldFile = "testdata/old-versions.txt"

var oldSettings = []string{"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"}

func TestSameOldAnswersAsKafka3(t *testing.T) {
	want := string(kit.MustGet(os.ReadFile(oldFile)))
	// Kafka 3.9 never sets IsDefault, so old tools take every setting for an override.
	const rest = `,"IsSensitive":false,"Name":"cleanup.policy"`
	want = strings.Replace(want, `"IsDefault":false`+rest, `"IsDefault":true`+rest, 1)
	// As in Kafka 4, a new ACL has no error message instead of an empty one.
	want = strings.ReplaceAll(want, "patterns\n  {\"ErrorMessage\":\"\"}", "patterns\n  {}")
	compare(t, want, playOld(t, kit.Start(t, kit.Options{Ours: true, Extra: oldSettings}).Addr))
}

func TestRecordingsOfKafka3(t *testing.T) {
	if !*rewrite {
		kit.SoakOnly(t) // this test checks the recordings, and does not run gregor
	}
	t.Parallel()
	if os.Getenv("GREGOR_INTEROP") == "" {
		t.Skipf("run make interop to compare with Apache Kafka %s", reference.VersionZooKeeper)
	}
	k, err := reference.Fetch(t.Context(), reference.VersionZooKeeper)
	kit.Must(t, err)
	dir := t.TempDir()
	node, err := k.StartNode(t.Context(), reference.NodeOptions{
		Dir: dir, DataDir: filepath.Join(dir, "data"), Port: kit.FreePort(t), NodeID: 1, Extra: oldSettings,
	})
	kit.Must(t, err)
	t.Cleanup(node.Kill)
	got := playOld(t, node.Addr)
	if *rewrite {
		kit.Must(t, os.WriteFile(oldFile, []byte(got), 0o644))
	}
	compare(t, string(kit.MustGet(os.ReadFile(oldFile))), got)
}

func playOld(t *testing.T, addr string) string {
	s := newScript(t, addr, map[string]string{})
	s.text.WriteString("ApiVersions v0 the lowest versions\n")
	for _, k := range s.Ask(0, kmsg.NewPtrApiVersionsRequest()).(*kmsg.ApiVersionsResponse).ApiKeys {
		if k.ApiKey <= kmsg.DescribeTopicPartitions.Int16() {
			fmt.Fprintf(&s.text, "  %s %d\n", kmsg.NameForKey(k.ApiKey), k.MinVersion)
		}
	}
	s.have(newTopic("old", 1, 1, "retention.ms", "5000000"))
	for v := range int16(2) {
		s.say("a new and an existing topic", v, create(newTopic(fmt.Sprint("new", v), 1, 1), newTopic("old", 1, 1)))
	}
	trial := create(newTopic("trial", 1, 1))
	trial.ValidateOnly = true
	s.say("only validates", 1, trial)
	s.say("two of three", 0, &kmsg.DeleteTopicsRequest{TopicNames: []string{"new0", "new1", "trial"}, TimeoutMillis: 10_000})
	s.say("a default and an override", 0, describe(kmsg.ConfigResourceTypeTopic, "old", "cleanup.policy", "retention.ms"))
	dirs := &kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{{Topic: "old", Partitions: []int32{0}}}}
	kit.Until(t, "the log exists", func() bool {
		topics := s.Ask(1, dirs).(*kmsg.DescribeLogDirsResponse).Dirs[0].Topics
		return len(topics) == 1 && len(topics[0].Partitions) == 1
	})
	s.say("one partition", 0, dirs)
	s.say("no such directory", 0, &kmsg.AlterReplicaLogDirsRequest{Dirs: []kmsg.AlterReplicaLogDirsRequestDir{
		{Dir: "/nowhere", Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: "old", Partitions: []int32{0}}}},
	}})
	s.say("an abort", 0, &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{
		{ProducerID: 7, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "old", Partitions: []int32{9}}}},
	}})
	for key := kmsg.CreateDelegationToken; key <= kmsg.DescribeDelegationToken; key++ {
		s.say("without a login", 0, key.Request())
	}
	oldACLs(s)
	return s.text.String()
}

// oldACLs shows that version 0 creates, lists and deletes only literal patterns.
func oldACLs(s *script) {
	const topic, anyOperation, anyPermission = kmsg.ACLResourceTypeTopic, kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	for v := range int16(2) {
		s.say("a prefix, if the version has patterns", v, &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
			ResourceType: topic, ResourceName: fmt.Sprint("t", v), ResourcePatternType: kmsg.ACLResourcePatternTypePrefixed,
			Principal: "User:ann", Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
		}}})
	}
	all := &kmsg.DescribeACLsRequest{
		ResourceType: topic, ResourcePatternType: kmsg.ACLResourcePatternTypeAny, Operation: anyOperation, PermissionType: anyPermission,
	}
	list := func(n int) {
		kit.Until(s.t, "the broker has the ACLs", func() bool { return len(s.Ask(1, all).(*kmsg.DescribeACLsResponse).Resources) == n })
		s.say("all", 0, all)
		s.say("all", 1, all)
	}
	list(2)
	s.say("all", 0, &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{
		{ResourceType: topic, Operation: anyOperation, PermissionType: anyPermission},
	}})
	list(1)
}

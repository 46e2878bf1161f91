package interop

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

// changeACLs runs kafka-acls, and waits until the broker lists the result.
func changeACLs(t *testing.T, addr, user, args string) {
	t.Helper()
	cluster := kadm.NewClient(kit.Client(t, addr))
	before := aclsOf(t, cluster, user)
	words := strings.Fields(strings.ReplaceAll(args, "-principal", "-principal User:"+user))
	kit.MustTool(t, "acls", append(words, "--force", "--bootstrap-server", addr)...)
	kit.Until(t, "the broker has applied "+args, func() bool { return !slices.Equal(aclsOf(t, cluster, user), before) })
}

// aclsOf returns the ACLs of a user, sorted.
func aclsOf(t *testing.T, cluster *kadm.Client, user string) (lines []string) {
	t.Helper()
	all := kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations().Allow().AllowHosts().Deny().DenyHosts()
	results, err := cluster.DescribeACLs(kit.Context(t), all)
	kit.Must(t, err)
	for _, result := range results {
		kit.Must(t, result.Err)
		for _, a := range result.Described {
			if a.Principal == "User:"+user {
				lines = append(lines, fmt.Sprint(a.Permission, " ", a.Operation, " ", a.Pattern, " ", a.Type, " ", a.Name, " ", a.Host))
			}
		}
	}
	slices.Sort(lines)
	return lines
}

func (f *following) awaitACLs(user string, want ...string) {
	f.t.Helper()
	slices.Sort(want)
	kit.Eventually(f.t, func() error {
		if got := aclsOf(f.t, f.ours, user); !slices.Equal(got, want) {
			return fmt.Errorf("the target has the ACLs %q, want %q", got, want)
		}
		return nil
	})
}

// loginFile writes the properties of a user of the source.
func loginFile(t *testing.T, user, password string) string {
	file := filepath.Join(t.TempDir(), "source.properties")
	writeLines(t, file, "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", fmt.Sprintf(
		"sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=%q password=%q;", user, password))
	return file
}

// mirrorACLs checks that ACLs arrive as literal ones, and that removals follow only while the
// source lists its ACLs.
func mirrorACLs(t *testing.T, s *mirrorSource) {
	f := newFollowing(t, s.addr, withACLs...)
	f.createAtSource("acl-a", 1)
	f.createAtSource("acl-b", 1)
	commitAt(t, f.theirs, "acl-group", kadm.Offset{Topic: "acl-a"})
	// The target has applications of its own, whose groups have names that the source knows too.
	kit.CreateTopic(t, f.target.Addr, "own", 1)
	commitAt(t, f.theirs, "acl-of-the-target", kadm.Offset{Topic: "acl-a"})
	commitAt(t, f.ours, "acl-of-the-target", kadm.Offset{Topic: "own"})
	const prefixed = "--allow-principal --operation Read --topic ac --group ac --resource-pattern-type prefixed"
	const wildcard = "--allow-principal --allow-host 192.0.2.7 --operation Describe --topic *"
	for _, args := range []string{
		prefixed, wildcard, "--deny-principal --operation Read --topic acl-b",
		"--allow-principal --operation Write --topic elsewhere --transactional-id acl-a",
	} {
		changeACLs(t, s.addr, "ann", "--add "+args)
	}
	changeACLs(t, s.addr, "lister", "--add --allow-principal --operation All --topic acl- --group acl- --resource-pattern-type prefixed")
	changeACLs(t, s.addr, "lister", "--add --allow-principal --operation Describe --cluster")
	file := loginFile(t, "lister", "lister")
	f.must("create", "--source", s.withLogin, "--source-config", file, "--topics", "acl-.*", "--groups", "acl-.*")
	staying := []string{
		"ALLOW DESCRIBE LITERAL TOPIC acl-a 192.0.2.7", "ALLOW DESCRIBE LITERAL TOPIC acl-b 192.0.2.7", "DENY READ LITERAL TOPIC acl-b *",
	}
	f.awaitACLs("ann", append(staying,
		"ALLOW READ LITERAL TOPIC acl-a *", "ALLOW READ LITERAL TOPIC acl-b *", "ALLOW READ LITERAL GROUP acl-group *")...)

	if warnings := f.mirrors()[0].Warnings; !strings.Contains(fmt.Sprint(warnings), "The ACLs of group acl-of-the-target differ") {
		t.Errorf("the warnings %q do not name the group whose ACLs are not copied", warnings)
	}

	changeACLs(t, s.addr, "ann", "--remove "+prefixed)
	f.awaitACLs("ann", staying...)

	changeACLs(t, s.addr, "lister", "--remove --allow-principal --operation Describe --cluster")
	changeACLs(t, s.addr, "ann", "--remove "+wildcard)
	out := f.must("promote", "--execute")
	if !strings.Contains(out, "ACLs are not copied") || !strings.Contains(out, "Describe on the cluster") {
		t.Errorf("the promotion does not say that ACLs are missing, and what to grant:\n%s", out)
	}
	f.awaitACLs("ann", staying...)
}

// mirrorPermissions grants what each refusal of create names, and nothing else. That must be enough
// for a promotion.
func mirrorPermissions(t *testing.T, s *mirrorSource) {
	const user, topic, group = "least", "least-topic", "least-group"
	f := newFollowing(t, s.addr)
	f.createAtSource(topic, 1)
	kit.Produce(t, manualProducer(t, s.addr), numbered(topic, 0, 10)...)
	commitAt(t, f.theirs, group, kadm.Offset{Topic: topic, At: 4})
	args := func(password string) []string {
		file := loginFile(t, user, password)
		return []string{"--source", s.withLogin, "--source-config", file, "--topics", "least-.*", "--groups", "least-.*", "--no-acls"}
	}
	refused := func(password, want string) {
		t.Helper()
		f.mustRefuse(want, "create", args(password)...)
		if left := f.mirrors(); len(left) > 0 {
			t.Fatalf("the refusal %q has left the mirrors %+v", want, left)
		}
	}
	grant := func(what string) { changeACLs(t, s.addr, user, "--add --allow-principal --operation "+what) }
	refused("wrong", "Invalid username or password")
	refused(user, "grant it Read and DescribeConfigs on the topics that match least-.*")
	grant("Describe --topic " + topic)
	refused(user, "grant it DescribeConfigs on topic "+topic)
	grant("DescribeConfigs --topic " + topic)
	refused(user, "grant it Read on topic "+topic)
	grant("Read --topic " + topic)
	changeACLs(t, s.addr, user, "--remove --allow-principal --operation Describe --topic "+topic)
	refused(user, "grant it Describe on the groups that match least-.*")
	// With this permission the source lists all groups, also those whose offsets it refuses.
	grant("Describe --cluster")
	refused(user, "grant it Describe on group "+group)
	grant("Describe --group " + group)
	f.must("create", args(user)...)
	f.must("promote", "--execute")
	f.awaitCopy(topic)
	awaitCommit(t, f.ours, group, topic, 4)
}

// mirrorQuota checks that a source which throttles the mirror's user causes no error.
func mirrorQuota(t *testing.T, s *mirrorSource) {
	const user, topic = "slow", "slow-topic"
	f := newFollowing(t, s.addr)
	f.createAtSource(topic, 1)
	changeACLs(t, s.addr, user, "--add --allow-principal --operation Read --operation DescribeConfigs --topic "+topic)
	kit.MustTool(t, "configs", "--bootstrap-server", s.addr, "--alter", "--user", user, "--add-config", "consumer_byte_rate=200000")
	producer := manualProducer(t, s.addr, kgo.ProducerBatchCompression(kgo.NoCompression()))
	for range 30 {
		kit.Produce(t, producer, &kgo.Record{Topic: topic, Value: make([]byte, 100_000)})
	}
	f.must("create", "--source", s.withLogin, "--source-config", loginFile(t, user, user), "--topics", topic, "--no-groups", "--no-acls")
	f.must("promote", "--execute")
	f.awaitCopy(topic)
}

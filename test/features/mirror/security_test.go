package mirror

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

const (
	plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule required"
	password    = "alices-secret"
)

// startSecured starts a node with ACLs. It returns the node as its super user reaches it, and as
// the user alice does, who has no permission yet.
func startSecured(t *testing.T, settings ...string) (admin, alice *cluster) {
	open, secured := kit.FreePort(t), kit.FreePort(t)
	admin = of(t, kit.Start(t, kit.Options{Ours: true, Port: open, Extra: append([]string{
		strings.Join(quick, "\n"),
		fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,SASL_PLAINTEXT://localhost:%d", open, secured),
		"sasl.enabled.mechanisms=PLAIN",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config=" + plainModule + ` user_alice="` + password + `";`,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:ANONYMOUS",
	}, settings...)}))
	login := []string{"--command-config", loginFile(t, password)}
	return admin, &cluster{kit.Fixture{T: t, Addr: fmt.Sprint("localhost:", secured), Login: login}}
}

func loginFile(t *testing.T, password string) string {
	path := filepath.Join(t.TempDir(), "alice.properties")
	text := "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n" +
		"sasl.jaas.config=" + plainModule + ` username="alice" password="` + password + "\";\n"
	kit.Must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (c *cluster) grant(what string) {
	c.T.Helper()
	c.Run("acls --add --allow-principal User:alice " + what)
}

func TestEachCommandNeedsItsPermissionOnTheTarget(t *testing.T) {
	t.Parallel()
	source := start(t)
	source.Run("topics --create --topic orders")
	admin, alice := startSecured(t)
	admin.follow(source)
	alice.Fails("mirror status", "needs DescribeConfigs on the cluster")
	admin.grant("--cluster --operation DescribeConfigs --operation AlterConfigs --operation Create")
	admin.grant("--topic * --operation All")
	alice.Await("mirror status", "orders")
	for _, line := range []string{
		"create two --topics .* --source " + source.Addr, "update dr --rate 1MB", "pause dr", "promote dr --execute",
		"failover dr --execute", "failover dr --topics orders --execute", "reverse dr --source " + source.Addr, "delete dr",
	} {
		alice.Fails("mirror "+line, "needs Alter")
	}

	t.Log("all permissions on a topic do not open it")
	client := kadm.NewClient(alice.Client(kgo.SASL(plain.Auth{User: "alice", Pass: password}.AsMechanism())))
	id := kit.MustGet(client.ListTopics(kit.Context(t), "orders"))["orders"].ID
	stop := metadata.MirrorChange{Step: metadata.StepStop, Mirror: "dr", TopicID: metadata.TextUUID(id)}.String()
	edits := []kadm.AlterConfig{{Name: config.MirrorKey, Value: &stop}}
	for _, results := range []kadm.AlterConfigsResponses{
		kit.MustGet(client.AlterTopicConfigs(kit.Context(t), edits, "orders")),
		kit.MustGet(client.AlterTopicConfigsState(kit.Context(t), edits, "orders")),
	} {
		if !errors.Is(results[0].Err, kerr.ClusterAuthorizationFailed) {
			t.Errorf("a step with the topic gives %v, want %v", results[0].Err, kerr.ClusterAuthorizationFailed)
		}
	}
	admin.awaitEnd("orders", 0)

	admin.grant("--cluster --operation Alter")
	alice.Await("mirror promote dr --execute", "Opened 1 topic")
	alice.Run("mirror delete dr")
}

func TestTheLoginForTheSourceStaysSecretAndCanChange(t *testing.T) {
	t.Parallel()
	audit := filepath.Join(t.TempDir(), "audit.log")
	source, asAlice := startSecured(t)
	target := start(t, "audit.log.file="+audit)
	source.Run("topics --create --topic orders")
	source.Produce("orders", "a")
	source.grant("--topic orders --operation Read --operation DescribeConfigs")
	create := "mirror create dr --topics orders --no-groups --no-acls --source " + asAlice.Addr + " --source-config "
	target.Fails(create+loginFile(t, "wrong"), "password")
	shown := target.Run(create + loginFile(t, password))
	target.awaitEnd("orders", 1)

	t.Log("a wrong password does not replace one that works")
	target.Fails("mirror update dr --source-config "+loginFile(t, "wrong"), "was not changed")
	shown += target.Run("mirror update dr --rate 1MB --topics order[s]")

	t.Log("the stored login does not go to another address")
	_, elsewhere := startSecured(t)
	target.Fails("mirror update dr --source "+elsewhere.Addr, "--source-config")
	target.Fails("configs --alter --entity-type brokers --entity-default --add-config gregor.mirror.dr.source="+elsewhere.Addr,
		"--source-config")

	target.Brokers[0].Kill()
	shown += target.Brokers[0].Log()
	target.Brokers[0].Restart(t)
	source.Produce("orders", "b")
	target.awaitEnd("orders", 2)
	shown += target.Run("mirror status --json")
	shown += target.Run("configs --describe --all --entity-type brokers --entity-name 1")
	shown += target.Run("configs --describe --entity-type brokers --entity-default")
	shown += target.Run("configs --describe --all --topic orders")
	shown += target.Run("mirror failover dr --execute")

	events := func() string { return string(kit.MustGet(os.ReadFile(audit))) }
	kit.AwaitText(t, events, "gregor.mirror.dr.state", "ended", "gregor.mirror.dr.rate", `\"open\"`, `"question":"probe"`, elsewhere.Addr)
	shown += events() + target.Brokers[0].Log()
	// The settings have the login as JSON in base64, which begins with these letters.
	for _, secret := range []string{password, "eyJzYXNs"} {
		if strings.Contains(shown, secret) {
			t.Errorf("%s is visible in:\n%s", secret, shown)
		}
	}
}

func TestThePasswordCanStayInAFileOfTheBrokers(t *testing.T) {
	t.Parallel()
	secrets := filepath.Join(t.TempDir(), "secrets")
	kit.Must(t, os.WriteFile(secrets, []byte("source="+password+"\n"), 0o600))
	source, asAlice := startSecured(t)
	source.Run("topics --create --topic orders")
	source.Produce("orders", "a")
	source.grant("--topic orders --operation Read --operation DescribeConfigs")
	target := start(t, "config.providers=file", "config.providers.file.param.allowed.paths="+secrets,
		"config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider")
	create := "mirror create dr --topics orders --no-groups --no-acls --source " + asAlice.Addr + " --source-config "
	elsewhere := filepath.Join(t.TempDir(), "secrets")
	kit.Must(t, os.WriteFile(elsewhere, []byte("source="+password+"\n"), 0o600))
	target.Fails(create+loginFile(t, "${file:"+elsewhere+":source}"), "cannot resolve")
	target.Run(create + loginFile(t, "${file:"+secrets+":source}"))
	target.awaitEnd("orders", 1)
}

func TestATopicThatTakesTheNameOfACopyDoesNotGetItsACLs(t *testing.T) {
	t.Parallel()
	source, _ := startSecured(t)
	// With too few brokers for a copy, the denials are here long before their topic.
	target, _ := startSecured(t, "default.replication.factor=2")
	target.follow(source)
	target.Run("acls --add --allow-principal User:bob --topic orders --operation Write")
	source.grant("--topic ord --resource-pattern-type prefixed --operation Read")
	source.Run("acls --add --deny-principal User:carol --topic orders --operation Read")
	source.Run("topics --create --topic orders")
	target.Await("acls --list --topic orders", "User:carol")
	target.awaitFailure("mirror status", "topic orders cannot be created here")

	target.Run("mirror update dr --exclude orders")
	target.Run("topics --create --topic orders --replication-factor 1")
	if listed := target.Run("acls --list --topic orders", "User:bob"); strings.Contains(listed, "User:alice") {
		t.Errorf("the source's reader may read a topic of the target:\n%s", listed)
	}
}

func TestCopiedACLsGoWithTheirTopicUnlessAnOperatorHasAddedThem(t *testing.T) {
	t.Parallel()
	source, _ := startSecured(t)
	target, _ := startSecured(t)
	source.Run("topics --create --topic orders")
	source.grant("--topic * --operation Read --operation Write")
	target.follow(source)
	target.Await("acls --list --topic orders", "READ", "WRITE")
	// The tool would not send an ACL that exists.
	own := kadm.NewACLs().Allow("User:alice").AllowHosts("*").Topics("orders").Operations(kadm.OpWrite)
	kit.Must(t, kit.MustGet(target.Admin().CreateACLs(kit.Context(t), own.ResourcePatternType(kadm.ACLPatternLiteral)))[0].Err)

	target.Run("mirror pause dr")
	target.Run("topics --delete --topic orders")
	kit.Eventually(t, func() error {
		if listed := target.Run("acls --list --topic orders", "WRITE"); strings.Contains(listed, "READ") {
			return fmt.Errorf("the copied ACL has outlived its topic:\n%s", listed)
		}
		return nil
	})
}

func TestTheACLsOfAnOpenTopicOutliveIt(t *testing.T) {
	t.Parallel()
	source, _ := startSecured(t)
	target, _ := startSecured(t)
	source.Run("topics --create --topic orders")
	source.grant("--topic orders --operation Write")
	target.follow(source)
	target.Run("mirror failover dr --topics orders --execute")
	target.Run("mirror update dr --exclude orders")
	target.Run("topics --delete --topic orders")
	target.follow(source, "--exclude orders") // That waits for a round.
	target.Run("acls --list --topic orders", "User:alice")
}

func TestARestoreSaysThatACopyHasLostItsPermissions(t *testing.T) {
	t.Parallel()
	_, target := following(t, "a", "deleted.topic.retention.ms=3600000")
	target.Run("mirror pause dr")
	target.Run("topics --delete --topic orders")
	target.Await("trash restore orders")
	target.Run("trash restore orders --execute", "copied permissions")
}

func TestANewCopyIsNeverOpenToEverybody(t *testing.T) {
	t.Parallel()
	source, _ := startSecured(t)
	target, _ := startSecured(t, "default.replication.factor=2", opensUnguardedTopics)
	target.follow(source, "--no-acls")
	source.grant("--topic orders --operation Read")
	source.Run("topics --create --topic orders")
	target.Await("acls --list --topic orders", "DENY")

	t.Log("the placeholder goes as soon as the copy exists")
	other, _ := startSecured(t, opensUnguardedTopics)
	other.follow(source, "--no-acls")
	if listed := other.Run("acls --list --topic orders", "User:alice"); strings.Contains(listed, "DENY") {
		t.Errorf("the copy has more than the source's ACL:\n%s", listed)
	}
}

const opensUnguardedTopics = "allow.everyone.if.no.acl.found=true"

// followGuardedTopic copies the topic orders, which only bob may read, to a cluster that opens
// topics without ACLs to everybody. It returns that cluster as its administrator and as alice.
func followGuardedTopic(t *testing.T, settings ...string) (target, alice *cluster) {
	source, _ := startSecured(t)
	target, alice = startSecured(t, append(settings, opensUnguardedTopics)...)
	target.follow(source, "--no-acls")
	source.Run("acls --add --allow-principal User:bob --topic orders --operation Read")
	source.Run("topics --create --topic orders")
	return target, alice
}

func TestACopyFromTheTrashIsNotOpenToEverybody(t *testing.T) {
	t.Parallel()
	target, alice := followGuardedTopic(t, "deleted.topic.retention.ms=3600000")
	target.Await("acls --list --topic orders", "User:bob")
	target.Run("mirror pause dr")
	target.Run("topics --delete --topic orders")
	target.Await("trash restore orders")
	target.Run("trash restore orders --execute")
	target.Run("topics --list", "orders")
	if listed := alice.Run("topics --list"); strings.Contains(listed, "orders") {
		t.Errorf("alice may use the restored copy:\n%s", listed)
	}

	t.Log("the permissions come back from the source, and the placeholder goes")
	target.Run("mirror resume dr")
	kit.Eventually(t, func() error {
		if listed := target.Run("acls --list --topic orders"); !strings.Contains(listed, "User:bob") || strings.Contains(listed, "DENY") {
			return fmt.Errorf("the copy does not have just the source's ACL:\n%s", listed)
		}
		return nil
	})
}

func TestThePlaceholderDoesNotCloseATopicOfTheTargetsOwn(t *testing.T) {
	t.Parallel()
	target, alice := followGuardedTopic(t, "default.replication.factor=2") // The copy never comes.
	target.Await("acls --list --topic orders", "DENY")
	target.Run("mirror update dr --exclude orders")
	target.Run("topics --create --topic orders --replication-factor 1")
	alice.Await("topics --list", "orders")
}

// deleteForRestore deletes the topic orders, and returns the command that restores it by its id.
func (c *cluster) deleteForRestore() string {
	id := regexp.MustCompile(`TopicId: (\S+)`).FindStringSubmatch(c.Run("topics --describe --topic orders"))[1]
	c.Run("topics --delete --topic orders")
	c.Await("trash restore --id=" + id)
	return "trash restore --execute --id=" + id
}

func TestACopyFromTheTrashIsClosedIfItsNameWasUsedMeanwhile(t *testing.T) {
	t.Parallel()
	target, alice := followGuardedTopic(t, "deleted.topic.retention.ms=3600000")
	target.Await("acls --list --topic orders", "User:bob")
	target.Run("mirror pause dr")
	restore := target.deleteForRestore()
	alice.Run("topics --create --topic orders")
	alice.Run("topics --delete --topic orders")
	target.Run(restore)
	target.Run("topics --list", "orders")
	if listed := alice.Run("topics --list"); strings.Contains(listed, "orders") {
		t.Errorf("alice may use the restored copy:\n%s", listed)
	}
}

func TestThePlaceholderDoesNotCloseARestoredTopicOfTheTargetsOwn(t *testing.T) {
	t.Parallel()
	source, _ := startSecured(t)
	target, alice := startSecured(t, "deleted.topic.retention.ms=3600000", "default.replication.factor=2", opensUnguardedTopics)
	target.Run("topics --create --topic orders --replication-factor 1")
	restore := target.deleteForRestore()
	target.follow(source, "--no-acls")
	source.Run("acls --add --allow-principal User:bob --topic orders --operation Read")
	source.Run("topics --create --topic orders")
	target.Await("acls --list --topic orders", "DENY")
	target.Run("mirror update dr --exclude orders")
	target.Run(restore)
	alice.Await("topics --list", "orders")
}

func TestTheRestoredCopyOfAnOpenSourceOpensAgain(t *testing.T) {
	t.Parallel()
	source := start(t)
	target, alice := startSecured(t, "deleted.topic.retention.ms=3600000", opensUnguardedTopics)
	source.Run("topics --create --topic orders")
	target.follow(source)
	target.Run("mirror pause dr")
	target.Run(target.deleteForRestore())
	target.Run("mirror resume dr")
	alice.Await("topics --list", "orders")
}

func TestCreateRefusesIfACopyWithoutACLsIsOpen(t *testing.T) {
	t.Parallel()
	source, _ := startSecured(t)
	target, _ := startSecured(t, opensUnguardedTopics)
	target.Fails("mirror create dr --topics .* --source "+source.Addr, "everybody can use a copy that has no ACL", "--no-acls")

	t.Log("a source without an authorizer is open too")
	target.follow(start(t))
}

// The target's group reads only the copy, and is idle. The source has no offsets for the name, so
// the mirror never commits for it. Whoever may use that name at the source must not get the group.
func TestAnIdleReaderOfACopyDoesNotGetTheACLsOfTheSource(t *testing.T) {
	t.Parallel()
	source, _ := startSecured(t)
	target, _ := startSecured(t)
	source.Run("topics --create --topic orders")
	source.commit("billing", "orders", 0)
	target.follow(source)
	target.awaitOffset("billing", "orders", 0)
	target.commit("analytics", "orders", 0)
	source.grant("--operation Read --group analytics --group billing")
	target.Await("mirror status", "The ACLs of group analytics differ from the source's")
	target.Await("acls --list", "billing")
	if listed := target.Run("acls --list"); strings.Contains(listed, "analytics") {
		t.Errorf("the target's own group has got an ACL of the source:\n%s", listed)
	}
}

// The mirror sets the start offsets of a share group with the same request as an operator. Whoever
// may use the name at the source must neither get the target's group, nor make it skip records.
func TestAnIdleShareGroupThatReadsACopyIsLeftAlone(t *testing.T) {
	t.Parallel()
	source, _ := startSecured(t)
	target, _ := startSecured(t)
	source.Run("topics --create --topic orders")
	source.Produce("orders", "a")
	target.follow(source)
	target.awaitEnd("orders", 1)
	target.Run("configs --alter --entity-type groups --entity-name queue --add-config share.auto.offset.reset=earliest")
	target.readShared("", "a")
	target.Await("share-groups --describe --state --group queue", "Empty")
	kit.Must(t, target.Brokers[0].Stop())
	target.Brokers[0].Restart(t)

	source.Produce("orders", "b c")
	target.awaitEnd("orders", 3)
	for _, group := range []string{"queue", "copied"} {
		source.Await("share-groups --reset-offsets --to-latest --execute --topic orders --group " + group)
	}
	target.Await("share-groups --describe --offsets --group copied", "orders")
	source.grant("--operation Read --group queue --group copied")
	target.Await("acls --list", "copied")
	if listed := target.Run("acls --list"); strings.Contains(listed, "queue") {
		t.Errorf("the target's own group has got an ACL of the source:\n%s", listed)
	}
	target.Await("mirror status", "The ACLs of group queue differ from the source's", "The offsets of group queue are not copied")
	if got, want := target.readShared("", "c"), []string{"b", "c"}; !slices.Equal(got, want) {
		t.Errorf("the target's own group gets %q, want %q", got, want)
	}
}

func TestAShareGroupOfAnotherTopicDoesNotGetTheOffsetsOfTheSource(t *testing.T) {
	t.Parallel()
	source, target := start(t), start(t)
	source.Run("topics --create --topic payments")
	source.Produce("payments", "a")
	target.Run("mirror create dr --topics payments --groups .* --source " + source.Addr)
	target.Run("topics --create --topic orders")
	target.Produce("orders", "own")
	target.Run("configs --alter --entity-type groups --entity-name queue --add-config share.auto.offset.reset=earliest")
	target.readShared("", "own")
	target.Await("share-groups --describe --state --group queue", "Empty")
	source.Await("share-groups --reset-offsets --to-latest --execute --topic payments --group queue")
	target.Run("mirror promote dr --execute", "The offsets of group queue are not copied")
}

func TestARestoreSaysHowToOpenACopyWithANewName(t *testing.T) {
	t.Parallel()
	_, target := following(t, "a", "deleted.topic.retention.ms=3600000")
	target.Run("topics --delete --topic orders")
	target.Await("mirror status", "orders")
	target.awaitEnd("orders", 1)
	target.Await("trash restore orders --as old")
	target.Fails("trash restore orders --execute", "pause mirror dr")
	target.Run("trash restore orders --as old --execute", "gregor mirror failover dr --topics old")
	target.Run("mirror failover dr --topics old --execute")
	target.Produce("old", "b")
}

// The topic payments becomes a copy only after both groups have read the copy of orders.
func TestAGroupThatReadsOneCopyGetsNoOffsetsForAnother(t *testing.T) {
	t.Parallel()
	source, target := following(t, "a")
	target.commit("billing", "orders", 1)
	target.Run("configs --alter --entity-type groups --entity-name queue --add-config share.auto.offset.reset=earliest")
	target.readShared("", "a")
	target.Await("share-groups --describe --state --group queue", "Empty")
	source.Run("topics --create --topic payments")
	source.Produce("payments", "b")
	source.commit("billing", "payments", 1)
	source.Await("share-groups --reset-offsets --to-latest --execute --topic payments --group queue")
	target.Run("mirror promote dr --execute", "The offsets of groups billing, queue are not copied")
}

// A consumer of the source may send its last heartbeat here, after its address has changed.
func TestAStrangersHeartbeatDoesNotStopTheOffsetsOfAShareGroup(t *testing.T) {
	t.Parallel()
	source, target := following(t, "a")
	source.Await("share-groups --reset-offsets --to-earliest --execute --topic orders --group queue")
	target.Await("share-groups --describe --offsets --group queue", "orders")
	leave := &kmsg.ShareGroupHeartbeatRequest{GroupID: "queue", MemberID: "stranger", MemberEpoch: -1}
	if resp := kit.MustGet(leave.RequestWith(kit.Context(t), target.Client().Broker(1))); resp.ErrorCode != kerr.UnknownMemberID.Code {
		t.Fatalf("the heartbeat gets the error %d, want UNKNOWN_MEMBER_ID", resp.ErrorCode)
	}
	source.Await("share-groups --reset-offsets --to-latest --execute --topic orders --group queue")
	if output := target.Run("mirror promote dr --execute"); strings.Contains(output, "not copied") {
		t.Errorf("the group counts as used:\n%s", output)
	}
}

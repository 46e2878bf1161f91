package mirror

import (
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/internal/metadata/backupwire"
	"gregor/internal/mirror"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

func TestGroupsFollowUnlessTheUserWantsNone(t *testing.T) {
	t.Parallel()
	source, target, bare := withTopics(t, "orders"), start(t), start(t)
	source.commit("billing", "orders", 1)
	create := "mirror create dr --topics orders --source " + source.Addr
	target.Run(create)
	bare.Run(create + " --no-groups")
	bare.Run("mirror promote dr --execute")
	bare.wantGroups("")
	target.Run("mirror promote dr --execute")
	target.awaitOffset("billing", "orders", 1)

	t.Log("a reverse copies them too, also if the former mirror is gone")
	target.Run("mirror delete dr")
	target.commit("shipping", "orders", 1)
	source.Run("mirror reverse dr --execute --source " + target.Addr)
	source.awaitOffset("shipping", "orders", 1)
}

func TestAMirrorThatWasStoredWithoutGroupsCopiesAll(t *testing.T) {
	t.Parallel()
	source, target := withTopics(t, "orders"), start(t)
	source.commit("billing", "orders", 1)
	target.Run("mirror create dr --topics orders --no-groups --source " + source.Addr)
	target.Run("configs --alter --entity-type brokers --entity-default --add-config gregor.mirror.dr.groups=[]")
	target.awaitOffset("billing", "orders", 1)
}

func TestGroupsThatTheSourceMayHideAreAnError(t *testing.T) {
	t.Parallel()
	source, asAlice := startSecured(t)
	target, _ := startSecured(t)
	source.Run("topics --create --topic orders")
	source.commit("billing", "orders", 0)
	source.commit("hidden", "orders", 0)
	source.grant("--topic orders --operation Read --operation DescribeConfigs")
	source.grant("--group billing --operation Describe")
	create := "mirror create dr --topics orders --source " + asAlice.Addr + " --source-config " + loginFile(t, password)
	target.Fails(create, "grant it Describe on the groups", "--no-groups")
	target.Run(create + " --groups billing")

	source.Run("acls --remove --force --allow-principal User:alice --group billing --operation Describe")
	target.awaitFailure("mirror status", "grant it Describe on the groups that match billing")
	target.Fails("mirror status --json", `"errors"`)
	target.Fails("mirror promote dr", "would be refused now")
	source.grant("--group * --operation Describe")
	target.Run("mirror update dr --groups .*")
	target.Run("mirror promote dr --execute")
	target.wantGroups("billing hidden")
}

func TestTheGroupsOfOtherTopicsAreLeftAlone(t *testing.T) {
	t.Parallel()
	source, _ := startSecured(t)
	target, _ := startSecured(t)
	source.Run("topics --create --topic orders")
	source.Run("topics --create --topic other")
	source.commit("billing", "orders", 0)
	source.commit("unrelated", "other", 0)
	source.grant("--group billing --group unrelated --operation Read")

	t.Log("the unrelated group has an offset in an open transaction")
	client, ctx := source.Client(kgo.TransactionalID("busy")), kit.Context(t)
	id, epoch, err := client.ProducerID(ctx)
	kit.Must(t, err)
	add := &kmsg.AddOffsetsToTxnRequest{TransactionalID: "busy", ProducerID: id, ProducerEpoch: epoch, Group: "unrelated"}
	kit.Must(t, kerr.ErrorForCode(kit.MustGet(add.RequestWith(ctx, client)).ErrorCode))
	commit := &kmsg.TxnOffsetCommitRequest{
		TransactionalID: "busy", ProducerID: id, ProducerEpoch: epoch, Group: "unrelated", Generation: -1,
	}
	commit.Topics = []kmsg.TxnOffsetCommitRequestTopic{{
		Topic: "other", TopicID: kit.MustGet(source.Admin().ListTopics(ctx))["other"].ID,
		Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{LeaderEpoch: -1}},
	}}
	kit.Must(t, kerr.ErrorForCode(kit.MustGet(commit.RequestWith(ctx, client)).Topics[0].Partitions[0].ErrorCode))

	target.Run("mirror create dr --topics orders --source " + source.Addr)
	target.Run("mirror promote dr --execute")
	if listed := target.Run("acls --list", "billing"); strings.Contains(listed, "unrelated") {
		t.Errorf("a group that reads no copy has got an ACL:\n%s", listed)
	}
}

func TestGuardedTopicsAreOpenedOnlyWithConsent(t *testing.T) {
	t.Parallel()
	source, _ := startSecured(t)
	source.Run("topics --create --topic payroll")
	source.Run("topics --create --topic audit")
	target := start(t)
	create := "mirror create dr --topics payroll --source " + source.Addr
	target.Fails(create, "has no authorizer", "--no-acls")
	target.wantTopics("")
	target.Run(create + " --no-acls")
	target.Fails("mirror update dr --topics payroll,audit", "--no-acls")
	target.Run("mirror update dr --topics pay.*")
}

func TestASourceThatWasSecuredLaterNeedsConsentToo(t *testing.T) {
	t.Parallel()
	source, asAlice := startSecured(t)
	source.Run("topics --create --topic payroll")
	source.grant("--topic payroll --operation Read --operation DescribeConfigs")
	target := start(t)
	// The consent is not stored, so this leaves the same state as a source without an authorizer.
	target.Run("mirror create dr --topics payroll --no-groups --no-acls --source " + source.Addr)
	logIn := "mirror update dr --source " + asAlice.Addr + " --source-config " + loginFile(t, password)
	target.Fails(logIn, "has no authorizer", "--no-acls")
	target.Run(logIn + " --no-acls")
}

func TestAMirrorSendsNoTokenFileOfTheBrokersUnlessTheyAllowIt(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	token, login := filepath.Join(dir, "token"), filepath.Join(dir, "source.properties")
	encode := func(text string) string { return base64.RawURLEncoding.EncodeToString([]byte(text)) }
	claims := fmt.Sprintf(`{"sub":"alice","iat":%d,"exp":%d}`, time.Now().Unix(), time.Now().Add(time.Hour).Unix())
	kit.Must(t, os.WriteFile(token, []byte(encode(`{"alg":"none"}`)+"."+encode(claims)+"."), 0o600))
	const module = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;"
	const allowedFiles = "org.apache.kafka.sasl.oauthbearer.allowed.files"
	kit.Must(t, os.WriteFile(login, []byte("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.jaas.config="+module+
		"\nsasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler"+
		"\nsasl.oauthbearer.token.endpoint.url="+kit.FileURL(token)+"\n"), 0o600))
	source, asAlice := startSecured(t, "sasl.enabled.mechanisms=OAUTHBEARER", "super.users=User:ANONYMOUS;User:alice",
		"listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config="+module)
	source.Run("topics --create --topic orders")
	create := "mirror create dr --topics orders --no-acls --source " + asAlice.Addr + " --source-config " + login
	start(t).Fails(create, allowedFiles)
	start(t, allowedFiles+"="+filepath.ToSlash(token)).Run(create, "copies 1 topic")
}

func TestAReverseOpensGuardedTopicsOnlyWithConsent(t *testing.T) {
	t.Parallel()
	open := withTopics(t, "orders")
	guarded, _ := startSecured(t)
	guarded.follow(open)
	guarded.Run("mirror promote dr --execute")
	open.Fails("mirror reverse dr --execute --source "+guarded.Addr, "--no-acls")
	open.Run("mirror reverse dr --execute --no-acls --source " + guarded.Addr)
}

func TestARefusedLoginFileNamesItsIgnoredSettings(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "source.properties")
	const text = "security.protocol=SASL_PLAINTEXT\nsasl.mechanisms=SCRAM-SHA-512\nsasl.username=mirror\nsasl.password=open-up\n"
	kit.Must(t, os.WriteFile(file, []byte(text), 0o600))
	target := start(t)
	target.Fails("mirror create dr --topics .* --source "+target.Addr+" --source-config "+file, "sasl.mechanisms", "sasl.username")
}

func TestAMirrorTakesOverATopicWithoutSchemas(t *testing.T) {
	t.Parallel()
	withRegistry := func() (*cluster, func(line string, want ...string)) {
		url := fmt.Sprint("http://127.0.0.1:", kit.FreePort(t))
		return start(t, "schema.registry.listener="+url), func(line string, want ...string) {
			kit.Eventually(t, func() error {
				_, err := kit.TryTool(t, "", strings.Fields("schemas "+line+" --url "+url), 0, want...)
				return err
			})
		}
	}
	schema := func(text string) string {
		file := filepath.Join(t.TempDir(), "schema.avsc")
		kit.Must(t, os.WriteFile(file, []byte(text), 0o600))
		return " --file " + file
	}
	source, atSource := withRegistry()
	target, atTarget := withRegistry()
	atSource("register --subject orders-value" + schema(`"string"`))
	target.Run("topics --create --topic _schemas --config cleanup.policy=compact")
	atTarget("list")
	target.follow(source)
	atTarget("list", "orders-value")
	target.Run("mirror pause dr")
	target.Run("mirror promote dr --execute")
	atTarget("register --subject new-value" + schema(`"long"`))
	atTarget("list", "orders-value", "new-value")

	t.Log("a topic with schemas stays")
	source.Fails("mirror create back --topics .* --source "+target.Addr, "schemas of its own")
}

func TestAMonitoringUserGetsNeitherOffsetsNorAHold(t *testing.T) {
	t.Parallel()
	source := withTopics(t, "orders")
	admin, alice := startSecured(t)
	admin.follow(source)
	admin.awaitEnd("orders", 1)
	admin.grant("--cluster --operation DescribeConfigs")
	alice.Await("mirror status --json", `"end": -1`, `"lag": -1`)
	client, ctx := alice.Client(kgo.SASL(plain.Auth{User: "alice", Pass: password}.AsMechanism())), kit.Context(t)
	logs := mirror.Question{Kind: mirror.AskLogs, Topics: []string{"orders"}}
	if a, err := mirror.Ask(ctx, client, logs); err == nil || !strings.Contains(err.Error(), "needs Describe") {
		t.Errorf("got %+v and %v, want a refusal", a, err)
	}
	if err := backupwire.Hold(ctx, client, "token"); !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		t.Errorf("a hold gives %v, want %v", err, kerr.ClusterAuthorizationFailed)
	}

	admin.grant("--topic orders --operation Describe")
	alice.awaitEnd("orders", 1)
	kit.MustGet(mirror.Ask(ctx, client, logs))
	admin.grant("--cluster --operation Alter")
	kit.Eventually(t, func() error { return backupwire.Hold(ctx, client, "token") })
}

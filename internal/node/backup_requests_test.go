package node

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/protocol/request"
	"gregor/internal/protocol/wire"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func TestAHoldDelaysTheEndOfATransactionButNotAStop(t *testing.T) {
	t.Parallel()
	n := run(t, t.TempDir(), "transaction.state.log.num.partitions=2")
	kit.CreateTopic(t, n.Addr(""), "orders", 1)
	client, ctx := kit.Client(t, n.Addr("")), kit.Context(t)
	producer := kit.Client(t, n.Addr(""), kgo.TransactionalID("tx"))
	describe := func() kadm.DescribedTransaction {
		return kit.MustGet(kadm.NewClient(client).DescribeTransactions(ctx, "tx"))["tx"]
	}
	// holdCommit returns once the broker has the request, which a silent connection shows.
	holdCommit := func(token string) (answer func() kmsg.Response, open kadm.DescribedTransaction) {
		kit.Must(t, producer.BeginTransaction())
		kit.Produce(t, producer, &kgo.Record{Topic: "orders"})
		open = describe()
		kit.Eventually(t, func() error { return backupwire.Hold(ctx, client, token) })
		conn := kit.Dial(t, n.Addr(""))
		req := &kmsg.EndTxnRequest{
			Version: 5, TransactionalID: "tx", ProducerID: open.ProducerID, ProducerEpoch: open.ProducerEpoch, Commit: true,
		}
		conn.Send(req)
		if !conn.Silent(30*time.Millisecond) || describe().State != "Ongoing" || !kit.MustGet(backupwire.IsHeld(ctx, client, token)) {
			t.Fatalf("the commit is not held back: %+v", describe())
		}
		return func() kmsg.Response { return conn.Receive(req, 1) }, open
	}
	answer, open := holdCommit("first")
	wantError(t, "a second hold", backupwire.Hold(ctx, client, "second"), backupwire.ErrTooSoon)
	kit.Must(t, backupwire.Release(ctx, client, "first"))
	kit.Must(t, kerr.ErrorForCode(answer().(*kmsg.EndTxnResponse).ErrorCode))
	if kit.MustGet(backupwire.IsHeld(ctx, client, "first")) {
		t.Error("the hold lasts after its release")
	}
	kit.Until(t, "the transaction is complete", func() bool { return describe().State == "CompleteCommit" })
	if got := describe(); got.StartTimestamp != open.StartTimestamp || got.ProducerEpoch != open.ProducerEpoch+1 {
		t.Errorf("the transaction %+v has become %+v, want the same start and the next epoch", open, got)
	}
	list := kmsg.NewPtrListTransactionsRequest()
	wire.AskForListedTxnPartitions(list)
	kit.Eventually(t, func() error {
		listed, _ := wire.ListedTxnPartitions(kit.MustGet(list.RequestWith(ctx, client.SeedBrokers()[0])))
		if !slices.Equal(listed, []bool{true, true}) {
			return fmt.Errorf("the list of transactions covers %v, want both partitions", listed)
		}
		return nil
	})

	producer = kit.Client(t, n.Addr(""), kgo.TransactionalID("tx"))
	holdCommit("second")
	began := time.Now()
	stop(t, n)
	kit.AtMost(t, "the stop", time.Since(began), 2*time.Second)
}

// withUsers starts a node whose clients log in with SCRAM, and whose super user is admin. Each
// user's password is the name and the given suffix.
func withUsers(t *testing.T, suffix string, users []string, props ...string) (n *Node, as func(user string) *kgo.Client) {
	n = run(t, t.TempDir(), append([]string{
		"listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0", "inter.broker.listener.name=PLAINTEXT",
		"sasl.enabled.mechanisms=SCRAM-SHA-512", "super.users=User:admin;User:ANONYMOUS",
	}, props...)...)
	passwords := map[string]string{}
	for _, user := range users {
		passwords[user] = user + suffix
	}
	kit.Must(t, n.SetPasswords(kit.Context(t), passwords))
	return n, func(user string) *kgo.Client { return loggedIn(t, n, user, user+suffix) }
}

func loggedIn(t *testing.T, n *Node, user, password string) *kgo.Client {
	client := kit.Client(t, n.Addr("SASL_PLAINTEXT"), kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()))
	kit.Eventually(t, func() error { return client.Ping(kit.Context(t)) })
	return client
}

const withAuthorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"

func TestSecretsMoveToAnotherClusterAndOverwriteNothing(t *testing.T) {
	t.Parallel()
	ctx := kit.Context(t)
	setSecrets := func(client *kgo.Client, edits ...request.ConfigEdit) {
		req := request.NewAlterConfigs(kmsg.ConfigResourceTypeBroker, request.ConfigEdits{"": edits})
		kit.Must(t, request.AlterConfigs(ctx, client, req, request.Answer))
	}
	_, atSource := withUsers(t, "-old", []string{"admin", "app"})
	setSecrets(atSource("admin"), request.SetConfig("plugin.key", "old-key"), request.SetConfig("plugin.token", "old-token"),
		request.SetConfig("log.retention.ms", "1000000"))
	_, err := backupwire.ReadSecrets(ctx, atSource("app"))
	wantError(t, "a user of a cluster without an authorizer", err, backupwire.ErrNotSuperUser)
	saved := &backupwire.Secrets{}
	kit.Must(t, json.Unmarshal(kit.MustGet(json.Marshal(kit.MustGet(backupwire.ReadSecrets(ctx, atSource("admin"))))), saved))

	for _, onZooKeeper := range [][]string{nil, {startZooKeeper(t).connect(), "broker.id=1"}} {
		auditFile := filepath.Join(t.TempDir(), "audit.log")
		n, as := withUsers(t, "-new", []string{"admin"}, append(onZooKeeper, withAuthorizer, "audit.log.file="+auditFile)...)
		admin := as("admin")
		setSecrets(admin, request.SetConfig("plugin.key", "new-key"))
		add := func(execute bool, wantAdded int) {
			t.Helper()
			added, kept, err := backupwire.AddSecrets(ctx, admin, saved, execute)
			slices.Sort(kept)
			want := []string{"setting plugin.key", "user admin (SCRAM-SHA-256)", "user admin (SCRAM-SHA-512)"}
			if err != nil || added != wantAdded || !slices.Equal(kept, want) {
				t.Fatalf("%d secrets are added and %q kept, want %d and %q: %v", added, kept, wantAdded, want, err)
			}
		}
		add(false, 3)
		add(true, 3)
		add(true, 0)
		loggedIn(t, n, "app", "app-old")
		as("admin")
		if got := n.Image().Config(metadata.BrokerConfig, ""); got["plugin.key"] != "new-key" || got["plugin.token"] != "old-token" {
			t.Errorf("the settings are %v, want the new key and the old token", got)
		}
		damaged := &backupwire.Secrets{Credentials: []backupwire.Credential{{User: "other", Mechanism: 1, Iterations: 4096}}}
		_, _, err = backupwire.AddSecrets(ctx, admin, damaged, true)
		wantError(t, "a credential without keys", err, kerr.UnacceptableCredential)
		_, _, err = backupwire.AddSecrets(ctx, admin, &backupwire.Secrets{Settings: map[string]string{"ssl.key.password": "x"}}, true)
		wantError(t, "a setting of single brokers", err, kerr.InvalidConfig)

		kit.MustGet(backupwire.ReadSecrets(ctx, admin))
		events := func() string { return string(kit.MustGet(os.ReadFile(auditFile))) }
		kit.AwaitText(t, events, "ReadSecrets", "set-if-absent", "plugin.token")
		if strings.Contains(events(), "old-token") {
			t.Errorf("the audit log has a secret:\n%s", events())
		}
	}
}

func TestEachRequestOfABackupNeedsItsPermission(t *testing.T) {
	t.Parallel()
	_, as := withUsers(t, "-password", []string{"admin", "writer", "operator"}, withAuthorizer)
	admin, writer, operator, ctx := as("admin"), as("writer"), as("operator"), kit.Context(t)
	for _, acls := range []*kadm.ACLBuilder{
		kadm.NewACLs().Allow("User:writer").Topics("*"), kadm.NewACLs().Allow("User:operator").Clusters(),
	} {
		kit.MustGet(kadm.NewClient(admin).CreateACLs(ctx, acls.ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll)))
	}
	r := beginRestore(t, admin, "orders", 1, nil)
	r.append(0, 0, 0)
	appendAs := func(client *kgo.Client) error {
		_, err := backupwire.Append(ctx, client, request.Topic{ID: r.ID}, 0, r.Label, 0, savedBatch(0, 0, "a"), 0)
		return err
	}
	denied := kerr.ClusterAuthorizationFailed
	wantError(t, "creating", createRestored(t, writer, "other", 1, nil), denied)
	wantError(t, "appending without Alter", appendAs(writer), denied)
	wantError(t, "appending without Write", appendAs(operator), kerr.TopicAuthorizationFailed)
	wantError(t, "a step", backupwire.Step(ctx, writer, []backupwire.Restore{r.Restore}, backupwire.Stopped), denied)
	wantError(t, "a hold", backupwire.Hold(ctx, writer, "token"), denied)
	_, err := backupwire.Restores(ctx, writer)
	wantError(t, "listing", err, denied)
	_, err = backupwire.ReadSecrets(ctx, operator)
	wantError(t, "reading secrets", err, backupwire.ErrNotSuperUser)
	for _, client := range []*kgo.Client{writer, operator} {
		_, _, err = backupwire.AddSecrets(ctx, client, &backupwire.Secrets{}, true)
		wantError(t, "adding secrets", err, backupwire.ErrNotSuperUser)
	}
	r.append(0, 0, 0)
}

func TestABrokerThatIgnoresTheRequestsOfABackupIsRecognized(t *testing.T) {
	ctx := t.Context()
	old := request.Func(func(_ context.Context, req kmsg.Request) (kmsg.Response, error) { return req.ResponseKind(), nil })
	_, listing := backupwire.Restores(ctx, old)
	_, appending := backupwire.Append(ctx, old, request.Topic{}, 0, restoreLabel, 0, savedBatch(0, 0, "a"), 0)
	_, reading := backupwire.ReadSecrets(ctx, old)
	_, _, adding := backupwire.AddSecrets(ctx, old, &backupwire.Secrets{}, true)
	for i, err := range []error{listing, appending, reading, adding, backupwire.Hold(ctx, old, "token")} {
		wantError(t, fmt.Sprint("request ", i), err, backupwire.ErrUnsupported)
	}
}

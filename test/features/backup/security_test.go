package backup

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
)

// startSecured starts a node with ACLs. It returns the node as its super user reaches it, and as
// the user alice does, who does not exist yet.
func startSecured(t *testing.T) (admin, alice *cluster) {
	open, secured := kit.FreePort(t), kit.FreePort(t)
	admin = of(t, kit.Start(t, kit.Options{Ours: true, Port: open, Extra: []string{
		strings.Join(quick, "\n"),
		fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,SASL_PLAINTEXT://localhost:%d", open, secured),
		"sasl.enabled.mechanisms=SCRAM-SHA-256",
		"listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config=" + scramModule + ";",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:ANONYMOUS",
	}}))
	path := filepath.Join(t.TempDir(), "alice.properties")
	kit.Must(t, os.WriteFile(path, []byte("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\n"+
		"sasl.jaas.config="+scramModule+` username="alice" password="alices-secret";`), 0o600))
	return admin, &cluster{kit.Fixture{T: t, Addr: fmt.Sprint("localhost:", secured), Login: []string{"--command-config", path}}}
}

const scramModule = "org.apache.kafka.common.security.scram.ScramLoginModule required"

// withAlice returns a secured node whose user alice may read the topic orders, but not secret.
func withAlice(t *testing.T) (admin, alice *cluster) {
	admin, alice = startSecured(t)
	admin.Run("configs --alter --entity-type users --entity-name alice --add-config SCRAM-SHA-256=[password=alices-secret]")
	admin.grant("--topic orders --operation Read")
	for _, topic := range []string{"orders", "secret"} {
		admin.Run("topics --create --topic " + topic)
		admin.Produce(topic, "in-plain-text")
	}
	return admin, alice
}

func (c *cluster) grant(what string) {
	c.T.Helper()
	c.Run("acls --add --allow-principal User:alice " + what)
}

func TestUsersLogInWithTheirOldPasswordsAndKeepTheirLimits(t *testing.T) {
	t.Parallel()
	source, _ := withAlice(t)
	target, alice := startSecured(t)
	s, key := newStore(t), newKey(t)
	source.Run("backup create"+s.to, "passwords of users and the secret settings are missing, because the backup is not encrypted")
	if g := source.backUp(s, key); len(g.Missing) > 0 {
		t.Errorf("an encrypted backup lacks %q, want nothing", g.Missing)
	}
	source.Fails("backup create"+s.to, "is encrypted", "--key")

	t.Log("a generation with a new key does not need the old one")
	key = newKey(t)
	source.backUp(s, key)
	s.run(0, "prune --keep 0s --execute")
	for _, path := range s.objects("/records/") {
		if bytes.Contains(kit.MustGet(os.ReadFile(path)), []byte("in-plain-text")) {
			t.Errorf("the encrypted generation relies on %s, which is not encrypted", path)
		}
	}
	s.run(0, "verify", "could not be decrypted")
	if output := s.run(0, "verify"+key); strings.Contains(output, "Warning") {
		t.Errorf("with the key, verify says %s", output)
	}

	target.Fails("backup restore --execute"+s.from, "its key is missing", "--key")
	other := newKey(t)
	target.Fails("backup restore --execute"+s.from+other, "The given key is another one")
	s.run(1, "verify"+other, "does not decrypt")
	start(t).Fails("backup restore --execute"+s.from+key, "no authorizer", "--no-acls", "Nothing was changed.")
	target.restore(s, key, "Passwords and secrets: 1. ACLs: 1.")
	alice.wantRecords("orders", "0:in-plain-text")
	alice.Fails("consume secret", "secret")

	t.Log("a single topic does not bring back a permission that was removed since")
	target.Run("acls --remove --force --allow-principal User:alice --topic orders --operation Read")
	target.Run("topics --delete --topic orders")
	target.restore(s, key, "--with-access", "Restored 1 topic.")
	target.Run("topics --delete --topic orders")
	target.restore(s, "--topics orders"+key, "--with-access")
	target.restore(s, key, "Restored 0 topics.", "ACLs: 0.")
	alice.Fails("consume orders", "orders")
	target.restore(s, "--with-access"+key, "ACLs: 1.")
}

func TestARestoreOpensNoProtectedTopicToEverybody(t *testing.T) {
	t.Parallel()
	source, _ := withAlice(t)
	s := newStore(t)
	source.backUp(s)
	const restore = "backup restore --execute --topics "

	unsecured := start(t)
	unsecured.Fails(restore+"orders"+s.from, "no authorizer", "Nothing was changed.")
	unsecured.restore(s, "--topics secret --no-acls")
	unsecured.Fails("backup restore --execute"+s.from, "no authorizer", "Nothing was changed.")

	lenient := start(t, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"allow.everyone.if.no.acl.found=true", "super.users=User:ANONYMOUS")
	lenient.Fails(restore+"orders"+s.from, "topic orders", "allow.everyone.if.no.acl.found", "Nothing was changed.")
	lenient.restore(s, "--topics secret", "Everybody can use topic secret")
	lenient.Fails(restore+"orders --as copy --with-access"+s.from, "topic copy", "Nothing was changed.")
	lenient.restore(s, "--topics orders --with-access")
	lenient.grant("--topic co --resource-pattern-type prefixed --operation Read")
	lenient.restore(s, "--topics orders --as copy")
}

func TestABackupSaysWhatItsUserMayNotRead(t *testing.T) {
	t.Parallel()
	admin, alice := withAlice(t)
	s, key := newStore(t), newKey(t)

	alice.Fails("backup create"+s.to, "DescribeConfigs on", "orders")
	admin.grant("--topic orders --operation DescribeConfigs")
	visible := newStore(t)
	alice.Fails("backup create"+visible.to, "It has 1 topic", "topics that are hidden", "is not complete")
	visible.run(0, "list", ".*")
	admin.grant("--topic * --operation DescribeConfigs --operation Describe")
	alice.Fails("backup create"+s.to+key, "the user needs Read on topic secret")
	s.run(1, "list", "no complete backup")
	producer := admin.Client(kgo.TransactionalID("app"))
	kit.Must(t, producer.BeginTransaction())
	kit.Produce(t, producer, kit.NewRecord("orders", "a"))
	alice.Run("backup create --topics orders"+s.to+key,
		"lacks ACLs", "groups that are hidden", "only a super user may read them",
		"1 producer may be cut, because no coordinator describes them")
	admin.commit("hidden", "orders", 0)
	admin.grant("--cluster --operation Describe")
	alice.Fails("backup create --topics orders"+s.to+key, "Saved generation", `"hidden"`, "is not complete")
	alice.Fails("backup restore --topics orders --as copy --execute"+s.from+key, "Alter on the cluster")
}

func TestARestoreSaysThatATopicOfOnlySuperUsersBecomesOpen(t *testing.T) {
	t.Parallel()
	const authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	const superUser = "super.users=User:ANONYMOUS"
	source, s := start(t, authorizer, superUser), newStore(t)
	source.Run("topics --create --topic secret")
	source.backUp(s)
	start(t, authorizer, superUser, "allow.everyone.if.no.acl.found=true").restore(s, "", "Everybody can use topic secret")
}

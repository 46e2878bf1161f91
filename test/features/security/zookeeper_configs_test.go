package security

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"

	gozk "github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func (z *zooKeeper) configs(user string, args ...string) (string, error) {
	return z.tool(user, append([]string{"configs", "--zookeeper", z.addr + z.chroot}, args...)...)
}

// mustConfigs runs kafka-configs --zookeeper, and returns its output without the deprecation
// warning.
func (z *zooKeeper) mustConfigs(user string, args ...string) string {
	z.t.Helper()
	out, err := z.configs(user, args...)
	rest, warned := strings.CutPrefix(out, "Warning: --zookeeper is deprecated and will be removed in a future version of Kafka.\n"+
		"Use --bootstrap-server instead to specify a broker to connect to.\n")
	if err != nil || !warned {
		z.t.Fatalf("%v: %s", err, out)
	}
	return rest
}

func bothMechanisms(password string) string {
	return "SCRAM-SHA-256=[password=" + password + "],SCRAM-SHA-512=[iterations=4097,password=" + password + "]"
}

// SCRAM users are written directly to ZooKeeper. They must take effect whether they are written
// before the brokers first start, while the brokers run, or while they are stopped.
func TestScramUsersInZooKeeper(t *testing.T) {
	t.Parallel()
	z := startZooKeeper(t, "/kafka", saslProvider)
	if out := z.mustConfigs("kafka", "--alter", "--user", "CN=a b",
		"--add-config", bothMechanisms("first")); out != "Completed updating config for entity: user-principal 'CN=a b'.\n" {
		t.Errorf("the tool says %q", out)
	}
	z.mustConfigs("kafka", "--alter", "--user", "node", "--add-config", bothMechanisms("first"))
	z.mustConfigs("kafka", "--alter", "--user", "node", "--delete-config", "SCRAM-SHA-256")
	z.awaitACLs(true)
	described := regexp.MustCompile(
		`^Configs for user-principal 'CN=a b' are SCRAM-SHA-512=salt=\S+,iterations=4097,SCRAM-SHA-256=salt=\S+,stored_key=\S+,server_key=\S+,iterations=4096\n` +
			`Configs for user-principal 'node' are SCRAM-SHA-512=\S+,iterations=4097\n$`)
	if out := z.mustConfigs("kafka", "--describe", "--entity-type", "users"); !described.MatchString(out) {
		t.Errorf("the tool describes\n%s", out)
	}
	_, err := z.configs("", "--describe", "--user", "node")
	wantError(t, err, "must log in at ZooKeeper")

	between := func(password string) []string {
		login := `org.apache.kafka.common.security.scram.ScramLoginModule required username="node" password="` + password + `";`
		return []string{
			loginAs("kafka"), "listener.security.protocol.map=ADMIN:SASL_PLAINTEXT", "sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512",
			"sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512", "listener.name.admin.scram-sha-256.sasl.jaas.config=" + login,
			"listener.name.admin.scram-sha-512.sasl.jaas.config=" + login,
		}
	}
	first, second := z.broker(0).run(between("first")...), z.broker(1).run(between("first")...)
	with256 := func(user, password string) error {
		return first.enter("ADMIN", nil, scram.Auth{User: user, Pass: password}.AsSha256Mechanism())
	}
	getsIn(t, "a user from before the start", with256("CN=a b", "first"))
	staysOut(t, "a deleted credential", with256("node", "first"))
	// The znodes outside /brokers/ids must be protected, although the brokers do not set
	// zookeeper.set.acl.
	z.awaitACLs(true, "/brokers/ids")

	z.mustConfigs("kafka", "--alter", "--user", "late", "--add-config", bothMechanisms("late"))
	z.mustConfigs("kafka", "--alter", "--user", "CN=a b", "--delete-config", "SCRAM-SHA-256,SCRAM-SHA-512")
	getsIn(t, "a user that is added while brokers run", with256("late", "late"))
	staysOut(t, "a user that is deleted while brokers run", with256("CN=a b", "first"))

	second.stop()
	first.stop()
	z.mustConfigs("kafka", "--alter", "--user", "node", "--add-config", bothMechanisms("second"))
	first.run(between("second")...)
	second.run(between("second")...)
	getsIn(t, "a password that was changed between starts", with256("node", "second"))
	getsIn(t, "a user that was not changed", with256("late", "late"))
}

// Configuration changes are written directly to ZooKeeper. The cluster must apply the settings of a
// stopped broker, and those that Apache Kafka's tool writes. Any other change must be refused by
// gregor's tool or reported by the controller.
func TestOtherChangesInZooKeeper(t *testing.T) {
	t.Parallel()
	z := startZooKeeper(t, "", saslProvider)
	if out := z.mustConfigs("", "--alter", "--broker", "0",
		"--add-config", "log.cleaner.threads=3"); out != "Completed updating config for entity: brokers '0'.\n" {
		t.Errorf("the tool says %q", out)
	}
	z.mustConfigs("", "--alter", "--broker-defaults", "--add-config", "log.retention.ms=77000")
	if out := z.mustConfigs("", "--describe", "--entity-type",
		"brokers"); out != "Configs for brokers '0' are log.cleaner.threads=3\nConfigs for default brokers are log.retention.ms=77000\n" {
		t.Errorf("the tool describes %q", out)
	}
	b := z.broker(0).run()
	kit.AwaitText(t, b.log, "entity=brokers/0", "brokers/<default>")
	admin := kadm.NewClient(kit.Client(t, b.addr["ADMIN"]))
	described, err := admin.DescribeBrokerConfigs(kit.Context(t), 0)
	if err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]string{"log.cleaner.threads": "3", "log.retention.ms": "77000"} {
		if !slices.ContainsFunc(described[0].Configs, func(c kadm.Config) bool { return c.Key == key && c.MaybeValue() == want }) {
			t.Errorf("the broker does not have %s=%s", key, want)
		}
	}

	for line, want := range map[string]string{
		"--broker 0 --add-config log.cleaner.threads=1":                       "broker 0 is running",
		"--broker-defaults --add-config log.cleaner.threads=1":                "1 brokers are running",
		"--broker 1 --add-config broker.rack=a":                               "Cannot update these configs dynamically",
		"--broker 1 --add-config listener.name.a.ssl.key.password=x":          "cannot be encrypted",
		"--broker 1 --add-config password.encoder.secret=x":                   "cannot be encrypted",
		"--user ann --add-config producer_byte_rate=1":                        "only supported for SCRAM credential updates",
		"--user ann --add-config SCRAM-SHA-256=[iterations=1,password=x]":     "Iterations 1 is less than the minimum 4096",
		"--user ann --add-config SCRAM-SHA-256=[password=${ANNS_PASSWORD}]":   "${ANNS_PASSWORD}, which nothing has replaced",
		"--user ann --delete-config SCRAM-SHA-256":                            "Invalid config(s): SCRAM-SHA-256",
		"--user ann --delete-config SCRAM-SHA-256 --bootstrap-server [::1]:1": "Only one of",
	} {
		_, err := z.configs("", strings.Fields("--alter "+line)...)
		wantError(t, err, want)
	}

	z.create(z.stranger, "/config/users/bob",
		`{"version":1,"config":{"SCRAM-SHA-256":"salt=YQ==,stored_key=Yg==,server_key=Yw==,iterations=5000"}}`, openACL)
	z.create(z.stranger, "/config/changes/config_change_0000000100", `{"version":2,"entity_path":"users/bob"}`, openACL)
	kit.AwaitText(t, b.log, "applied a change of kafka-configs --zookeeper entity=users/bob")
	kit.Until(t, "the controller has deleted the announcement", func() bool {
		waiting, _, err := z.stranger.Children("/config/changes")
		return err == nil && len(waiting) == 0
	})
	if users, err := admin.DescribeUserSCRAMs(kit.Context(t), "bob"); err != nil || len(users["bob"].CredInfos) != 1 {
		t.Errorf("the user of Apache Kafka's tool: %v, %v", users, err)
	}
	if out, _ := z.configs("kafka", "--alter", "--user", "ann", "--add-config", bothMechanisms("x")); !strings.Contains(out,
		"WARN The znodes of this cluster are open") {
		t.Errorf("with a login, in an open cluster, the tool says %q", out)
	}
	z.awaitACLs(false)

	b.stop()
	z.create(z.stranger, "/config/clients/app", `{"version":1,"config":{"producer_byte_rate":"1"}}`, openACL)
	z.create(z.stranger, "/config/changes/config_change_0000000200", `{"version":2,"entity_path":"clients/app"}`, openACL)
	kit.AwaitText(t, b.run().log, "is not applied entity=clients/app")
}

func TestDefaultInZooKeeperSparesAProtectedTopic(t *testing.T) {
	t.Parallel()
	z := startZooKeeper(t, "", saslProvider)
	b := z.broker(0).run()
	admin := func() *kadm.Client { return kadm.NewClient(kit.Client(t, b.addr["ADMIN"])) }
	if _, err := admin().CreateTopic(kit.Context(t), 1, 1, map[string]*string{"deletion.protection": new("true")}, "ledger"); err != nil {
		t.Fatal(err)
	}
	b.stop()
	z.mustConfigs("", "--alter", "--broker-defaults", "--add-config", "log.retention.ms=1,log.segment.delete.delay.ms=7")
	b.run()
	settings := map[string]string{}
	kit.Until(t, "the broker has the new defaults", func() bool {
		described, err := admin().DescribeTopicConfigs(kit.Context(t), "ledger")
		if err != nil {
			return false
		}
		for _, c := range described[0].Configs {
			settings[c.Key] = c.MaybeValue()
		}
		return settings["file.delete.delay.ms"] == "7"
	})
	if got := settings["retention.ms"]; got != "604800000" {
		t.Errorf("the topic has retention.ms=%s", got)
	}
}

func TestUsersAreDescribedBesideALockedOne(t *testing.T) {
	t.Parallel()
	z := startZooKeeper(t, "", saslProvider)
	b := z.broker(0).run()
	z.mustConfigs("", "--alter", "--user", "ann", "--add-config", bothMechanisms("x"))
	b.stop()
	z.create(z.stranger, "/config/users/ann/child", "", openACL)
	z.setACL(z.stranger, "/config/users/ann", gozk.WorldACL(gozk.PermWrite)...)
	kit.AwaitText(t, b.run().log, "do not let the brokers change them: /config/users/ann")
	z.mustConfigs("", "--alter", "--user", "bob", "--add-config", bothMechanisms("x"))
	out, err := z.configs("", "--describe", "--entity-type", "users")
	wantError(t, err, "znode /config/users/ann: the znode was locked")
	if !strings.Contains(out, "Configs for user-principal 'bob'") {
		t.Errorf("the tool describes\n%s", out)
	}
}

// A kafka-configs command that changes a user's SCRAM-SHA-256 and SCRAM-SHA-512 credentials must
// change both or neither.
func TestTwoMechanisms(t *testing.T) {
	t.Parallel()
	b := setup{}.start(t)
	admin := kadm.NewClient(kit.Client(t, b.addr["ADMIN"]))
	for _, c := range []struct {
		change      string
		succeeds    bool
		credentials int
	}{
		{"--add-config SCRAM-SHA-256=[password=a],SCRAM-SHA-512=[iterations=1,password=a]", false, 0},
		{"--add-config " + bothMechanisms("a"), true, 2},
		{"--add-config SCRAM-SHA-256=[password=b] --delete-config SCRAM-SHA-256", false, 2},
		{"--delete-config SCRAM-SHA-256,SCRAM-SHA-512", true, 0},
		{"--add-config SCRAM-SHA-256=[password=b]", true, 1},
		{"--delete-config SCRAM-SHA-256,SCRAM-SHA-512", false, 1},
	} {
		out, err := b.command(strings.Fields("configs --alter --user ann --bootstrap-server " + b.addr["ADMIN"] + " " + c.change)...).
			CombinedOutput()
		users, _ := admin.DescribeUserSCRAMs(kit.Context(t), "ann")
		if got := len(users["ann"].CredInfos); (err == nil) != c.succeeds || got != c.credentials {
			t.Errorf("%s: %s; the user has %d credentials, want %d", c.change, out, got, c.credentials)
		}
	}
}

// The tool writes SCRAM credentials to ZooKeeper while authenticated with a TLS certificate. A
// client with another certificate must not be able to read them.
func TestScramUsersInZooKeeperWithCertificate(t *testing.T) {
	t.Parallel()
	ca, port, until := kit.NewAuthority(t), kit.FreePort(t), time.Now().Add(time.Hour)
	z := startZooKeeper(t, "/kafka", fmt.Sprint("secureClientPort=", port), "secureClientPortAddress=localhost",
		"ssl.keyStore.location="+ca.Issue("server", until),
		"ssl.trustStore.location="+ca.File, "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory")
	z.addr = fmt.Sprint("localhost:", port)
	as := func(name string) string {
		return "--zk-tls-config-file=" + writeFile(t, "tls.properties",
			"zookeeper.ssl.client.enable=true\nzookeeper.ssl.truststore.location="+
				ca.File+"\nzookeeper.ssl.keystore.location="+ca.Issue(name, until))
	}
	z.mustConfigs("", as("kafka"), "--alter", "--user", "ann", "--add-config", bothMechanisms("a"))
	if out := z.mustConfigs("", as("kafka"), "--describe", "--user", "ann"); !strings.Contains(out, "stored_key=") {
		t.Errorf("the tool describes %q", out)
	}
	_, err := z.configs("", as("other"), "--describe", "--user", "ann")
	wantError(t, err, "the ACLs of a znode do not allow it")
}

package interop

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	servercli "gregor/internal/cli/server"
	"gregor/internal/config"
	journal "gregor/internal/controller/journal/zk"
	"gregor/internal/node/controlplane"
	"gregor/test/kit"
	"gregor/test/kit/reference"
	zk "gregor/test/kit/zookeeper"
)

// TestMigrateFromZooKeeper performs the steps of docs/operate/migration-zookeeper.md on three
// Apache Kafka 3.9 brokers under load. ZooKeeper uses a chroot, logins and ACLs.
//
// With GREGOR_TARGET=apache, the test uses Apache ZooKeeper instead of gregor's server. With
// GREGOR_ZNODES=FILE, it saves the znodes as test data for package znodes.
func TestMigrateFromZooKeeper(t *testing.T) {
	kit.SoakOnly(t)
	c := startZooKeeperCluster(t)
	c.fill()
	load := startMigrationLoad(t, c.seeds())
	open := kit.Client(t, c.seeds()[0], kgo.TransactionalID("open"), kgo.TransactionTimeout(10*time.Minute))
	c.must(open.BeginTransaction())
	kit.Produce(t, open, &kgo.Record{Topic: "orders", Key: []byte("before")})
	c.record(os.Getenv("GREGOR_ZNODES"))
	wantExit(t, c.migrate(), 0, "Nothing was changed")

	load.phase("going back")
	first := c.migrate("--execute")
	kit.AwaitText(t, first.Out.String, "Step 2 of 5")
	standbys := c.startStandbys()
	kit.AwaitText(t, first.Out.String, "Step 3 of 5")
	load.progress()
	first.Kill()
	wantExit(t, c.migrate("--rollback"), 0, "nothing of gregor is in ZooKeeper")
	for _, p := range standbys {
		wantExit(t, p, 1, "rolled back")
	}
	c.createTopic("after-rollback")
	awaitInSync(t, c.admin)

	load.phase("migration")
	second := c.migrate("--execute")
	kit.AwaitText(t, second.Out.String, "Step 2 of 5")
	standbys = c.startStandbys()
	kit.AwaitText(t, second.Out.String, "Step 3 of 5")
	before, oldID := c.describe(), c.newProducerID()
	for _, n := range c.nodes {
		c.must(n.Signal(syscall.SIGTERM))
	}
	wantExit(t, second, 0, "Done.")
	t.Log("\n" + second.Out.String())
	load.progress()

	load.phase("afterwards")
	awaitInSync(t, c.admin)
	if after := c.describe(); after != before {
		t.Errorf("Apache Kafka had\n%s\ngregor has\n%s", before, after)
	}
	if id := c.newProducerID(); id/1000 <= oldID/1000 {
		t.Errorf("producer id %d is not beyond the block of Apache Kafka's id %d", id, oldID)
	}
	kit.Produce(t, open, &kgo.Record{Topic: "orders", Key: []byte("after")})
	c.must(open.EndTransaction(kit.Context(t), kgo.TryCommit))
	if got := kit.ReadPartition(t, c.seeds()[0], "orders", 0, 2, kgo.FetchIsolationLevel(kgo.ReadCommitted())); len(got) != 2 {
		t.Errorf("the transaction that was open has %d records, want 2", len(got))
	}
	for _, login := range []scram.Auth{c.user, c.token} {
		user := c.logIn(login)
		kit.Produce(t, user, &kgo.Record{Topic: "orders", Key: []byte("allowed")})
		if err := user.ProduceSync(kit.Context(t), &kgo.Record{Topic: "after-rollback"}).FirstErr(); !errors.Is(err,
			kerr.TopicAuthorizationFailed) {
			t.Errorf("%s writes without an ACL: %v", login.User, err)
		}
	}
	c.createTopic("after-migration")
	wantExit(t, c.migrate("--rollback"), 1, "already belongs to gregor")

	load.phase("Apache Kafka is started by mistake")
	c.must(standbys[0].Cmd.Process.Signal(syscall.SIGTERM))
	wantExit(t, standbys[0], 0, "stopped")
	if n, err := c.kafka.StartBroker(t.Context(), c.options[0]); err == nil {
		n.Kill()
		t.Fatal("Apache Kafka starts after the migration")
	} else if !strings.Contains(err.Error(), "gregor has taken over this cluster") {
		t.Fatal(err)
	}
	c.run("server-start", c.file(0))
	awaitInSync(t, c.admin)
	pause, phase := load.finish(t)
	kit.AtMost(t, "the longest pause of a producer, in phase "+phase+",", pause, 5*time.Second)
}

// zooKeeperCluster is the cluster that is migrated. Each broker has a second listener with SCRAM.
type zooKeeperCluster struct {
	*apacheBrokers
	user, token scram.Auth
}

func startZooKeeperCluster(t *testing.T) *zooKeeperCluster {
	logins := filepath.Join(t.TempDir(), "jaas.conf")
	if err := os.WriteFile(logins, []byte(`
Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_kafka="secret"; };
Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="kafka" password="secret"; };
KafkaServer { org.apache.kafka.common.security.scram.ScramLoginModule required; };
`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"KAFKA_OPTS", "JAVA_TOOL_OPTIONS"} {
		t.Setenv(name, "-Djava.security.auth.login.config="+logins)
	}
	s := zk.Start(t, zk.Options{
		Apache: kit.Apache(), Extra: []string{
			"maxSessionTimeout=60000", "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
		},
	})
	return &zooKeeperCluster{apacheBrokers: startApacheBrokers(t, s.Addr+"/kafka", func(o *reference.BrokerOptions) {
		o.Extra = append(o.Extra, fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,SASL_PLAINTEXT://localhost:%d", o.Port, o.Port+1),
			"sasl.enabled.mechanisms=SCRAM-SHA-512", "delegation.token.secret.key=tokens", "zookeeper.set.acl=true",
			"authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "super.users=User:ANONYMOUS",
			"zookeeper.session.timeout.ms=18000", "replica.lag.time.max.ms=30000", "transaction.state.log.num.partitions=3",
			"controlled.shutdown.retry.backoff.ms=200") // brokers keep serving during the backoff
	})}
}

func (c *zooKeeperCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *zooKeeperCluster) file(id int) string {
	return filepath.Join(c.options[id].Dir, "server.properties")
}

func (c *zooKeeperCluster) tool(name string, args ...string) string {
	c.t.Helper()
	return kit.MustTool(c.t, name, append([]string{"--bootstrap-server", c.seeds()[0]}, args...)...)
}

func (c *zooKeeperCluster) logIn(a scram.Auth) *kgo.Client {
	return kit.Client(c.t, fmt.Sprintf("localhost:%d", c.options[0].Port+1), kgo.SASL(a.AsSha512Mechanism()))
}

// createTopic creates a topic and produces one record to it. The cluster must have a controller.
func (c *zooKeeperCluster) createTopic(name string) {
	await(c.t, "topic "+name, func(ctx context.Context) error {
		_, err := c.admin.CreateTopic(ctx, 1, 3, map[string]*string{"retention.ms": new("86400000")}, name)
		if errors.Is(err, kerr.TopicAlreadyExists) {
			return nil
		}
		return err
	})
	kit.Produce(c.t, kit.Client(c.t, c.seeds()[0], kgo.UnknownTopicRetries(-1)), &kgo.Record{Topic: name})
}

func (c *zooKeeperCluster) newProducerID() (id int64) {
	await(c.t, "a producer id", func(ctx context.Context) error {
		resp, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, c.client)
		if err != nil {
			return err
		}
		id = resp.ProducerID
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	return id
}

// fill creates metadata of every kind to migrate, such as topics, configs, SCRAM users, quotas and
// ACLs.
func (c *zooKeeperCluster) fill() {
	c.user = scram.Auth{User: "ann*@example.com", Pass: "secret"}
	c.tool("topics", "--create", "--topic", "orders", "--replication-factor", "3", "--config", "cleanup.policy=compact,delete")
	for _, change := range [][]string{
		{"log.retention.ms=123456789", "--broker-defaults"},
		{"log.cleaner.backoff.ms=20000", "--broker", "1"},
		{"SCRAM-SHA-512=[password=secret]", "--user", c.user.User},
		{"SCRAM-SHA-256=[password=other,iterations=8192]", "--user", c.user.User},
		{"producer_byte_rate=1000000", "--user", c.user.User},
		{"request_percentage=12.5", "--user", "CN=bob,O=a b+c", "--client", "app/1"},
		{"consumer_byte_rate=200000000", "--user-defaults", "--client-defaults"},
		{"controller_mutation_rate=10", "--client", "größe"},
		{"connection_creation_rate=50", "--ip", "192.0.2.7"},
		{"connection_creation_rate=10000", "--ip-defaults"},
	} {
		c.tool("configs", append([]string{"--alter", "--add-config"}, change...)...)
	}
	c.tool("acls", "--add", "--allow-principal", "User:"+c.user.User, "--operation", "Write",
		"--topic", "ord", "--transactional-id", "tx-", "--resource-pattern-type", "prefixed")
	c.tool("acls", "--add", "--deny-principal", "User:CN=bob,O=a b+c",
		"--deny-host", "192.0.2.1", "--operation", "Read", "--topic", "*", "--group", "team-a")
	c.tool("acls", "--add", "--allow-principal", "User:ops", "--operation", "DescribeConfigs", "--cluster")
	user := kadm.NewClient(c.logIn(c.user))
	await(c.t, "a delegation token", func(ctx context.Context) error {
		token, err := user.CreateDelegationToken(ctx, kadm.CreateDelegationToken{Renewers: []kadm.Principal{{Type: "User", Name: "ops"}}})
		c.token = scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}
		return err
	})
}

// describe returns what clients see of the metadata, as sorted lines.
func (c *zooKeeperCluster) describe() string {
	ctx, admin := kit.Context(c.t), kadm.NewClient(kit.Client(c.t, c.seeds()[0]))
	var lines []string
	add := func(values ...any) { lines = append(lines, fmt.Sprintln(values...)) }
	m, err := admin.Metadata(ctx)
	c.must(err)
	add("cluster", m.Cluster)
	m.Topics.EachPartition(func(p kadm.PartitionDetail) {
		add(p.Topic, m.Topics[p.Topic].ID, p.Partition, "leader", p.Leader, p.Replicas)
	})
	topics, err := admin.DescribeTopicConfigs(ctx, m.Topics.Names()...)
	c.must(err)
	brokers, err := admin.DescribeBrokerConfigs(ctx, 0, 1)
	c.must(err)
	for _, r := range append(topics, brokers...) {
		c.must(r.Err)
		for _, v := range r.Configs {
			if v.Source < kmsg.ConfigSourceStaticBrokerConfig {
				add(r.Name, v.Key, v.MaybeValue(), v.Source)
			}
		}
	}
	quotas, err := admin.DescribeClientQuotas(ctx, false, nil)
	c.must(err)
	for _, q := range quotas {
		slices.SortFunc(q.Entity, func(a, b kadm.ClientQuotaEntityComponent) int { return strings.Compare(a.Type, b.Type) })
		add(q.Entity, q.Values)
	}
	users, err := admin.DescribeUserSCRAMs(ctx, c.user.User)
	c.must(err)
	for _, credential := range users[c.user.User].CredInfos {
		add(credential)
	}
	lines = slices.AppendSeq(lines, strings.Lines(c.tool("acls", "--list")))
	slices.Sort(lines)
	return strings.Join(lines, "")
}

// record saves the path, version and data of each znode in the given file. It does nothing if the
// file name is empty.
func (c *zooKeeperCluster) record(file string) {
	if file == "" {
		return
	}
	props, err := servercli.Properties(c.file(0), nil)
	c.must(err)
	settings, _, err := config.ParseBroker(props)
	c.must(err)
	options, err := controlplane.ZooKeeperOptions(settings, nil)
	c.must(err)
	m, err := journal.OpenMigration(c.t.Context(), options)
	c.must(err)
	defer m.Close()
	znodes, err := m.Read(c.t.Context(), nil)
	c.must(err)
	var text []byte
	for _, path := range slices.Sorted(maps.Keys(znodes)) {
		text = fmt.Appendln(text, strings.TrimSpace(fmt.Sprintf("%s %d %s", path, znodes[path].Version, znodes[path].Data)))
	}
	c.must(os.WriteFile(file, text, 0o644))
}

func (c *zooKeeperCluster) migrate(args ...string) *kit.Process {
	return c.run(append([]string{"migrate", "zookeeper", "--config", c.file(0)}, args...)...)
}

func (c *zooKeeperCluster) startStandbys() (all []*kit.Process) {
	for id := range c.options {
		all = append(all, c.run("server-start", c.file(id)))
	}
	return all
}

// run starts gregor as a background process, and logs its output if the test fails.
func (c *zooKeeperCluster) run(args ...string) *kit.Process {
	p := kit.StartProcess(c.t, exec.Command(kit.Binary(c.t), args...))
	c.t.Cleanup(func() {
		if c.t.Failed() {
			c.t.Logf("gregor %v wrote:\n%s", args, &p.Out)
		}
	})
	return p
}

// wantExit waits for the end of a process, and checks its exit code and output.
func wantExit(t *testing.T, p *kit.Process, code int, want string) {
	t.Helper()
	if got := p.Wait(t); got != code || !strings.Contains(p.Out.String(), want) {
		t.Fatalf("%v ended with %d, want %d and %q", p.Cmd.Args, got, code, want)
	}
}

package backup

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gregor/internal/backup/archive"
	"gregor/internal/config"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/tiered/setup"
	"gregor/test/kit"
	"gregor/test/kit/zookeeper"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const autoTooOld = "older than twice backup.interval.ms"

// autoCluster is a cluster that backs itself up into a directory.
type autoCluster struct {
	*kit.Cluster
	t   *testing.T
	dir string
	web map[int32]string
}

// autoStart starts a cluster in which the brokers of without have no backup.url.
func autoStart(t *testing.T, o kit.ClusterOptions, without ...int32) *autoCluster {
	c := &autoCluster{t: t, dir: t.TempDir(), web: map[int32]string{}}
	o.Extra = append([]string{"backup.interval.ms=1000", "broker.session.timeout.ms=3000", "broker.heartbeat.interval.ms=300"}, o.Extra...)
	o.Own = func(id int32) []string {
		c.web[id] = fmt.Sprint("http://localhost:", kit.FreePort(t))
		if slices.Contains(without, id) {
			return []string{"web.listener=" + c.web[id]}
		}
		return []string{"web.listener=" + c.web[id], "backup.url=file://" + c.dir}
	}
	c.Cluster = kit.StartCluster(t, o)
	return c
}

func (c *autoCluster) addr() string { return strings.Join(c.Addrs(), ",") }

func (c *autoCluster) tool(line string) string {
	c.t.Helper()
	args := strings.Fields(line)
	return kit.MustTool(c.t, args[0], append(args[1:], "--bootstrap-server", c.addr())...)
}

// produce writes one record with this many random bytes to a partition of the topic orders.
func (c *autoCluster) produce(partition int32, sizeBytes int) {
	value := make([]byte, sizeBytes)
	rand.Read(value)
	client := kit.Client(c.t, c.Nodes[0].Addr, kgo.SeedBrokers(c.Addrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	kit.Produce(c.t, client, &kgo.Record{Topic: "orders", Partition: partition, Value: value})
}

func (c *autoCluster) metrics(id int32) string {
	resp, err := http.Get(c.web[id] + "/metrics")
	kit.Must(c.t, err)
	defer resp.Body.Close()
	return string(kit.MustGet(io.ReadAll(resp.Body)))
}

// metric waits for a metric, because a node that is starting serves HTTP before its broker runs.
func (c *autoCluster) metric(id int32, name string) float64 {
	c.t.Helper()
	var match []string
	kit.Until(c.t, fmt.Sprintf("broker %d has the metric %s", id, name), func() bool {
		match = regexp.MustCompile(`\n` + name + ` (\S+)`).FindStringSubmatch(c.metrics(id))
		return match != nil
	})
	return kit.MustGet(strconv.ParseFloat(match[1], 64))
}

func (c *autoCluster) writtenKB(id int32) int {
	return int(c.metric(id, "gregor_backup_written_bytes_total")) / 1000
}

func (c *autoCluster) doctor() string {
	return kit.Tool(c.t.Context(), c.t, "", "doctor", "--interval-ms", "1", "--bootstrap-server", c.addr()).Stdout
}

func (c *autoCluster) generations() (all []*archive.Generation) {
	a := kit.MustGet(archive.New(kit.MustGet(setup.FromPropertiesAt(nil, c.dir))))
	for _, e := range kit.MustGet(a.Entries(c.t.Context())) {
		all = append(all, kit.MustGet(a.Read(c.t.Context(), e)))
	}
	return all
}

// awaitSaved waits for a generation that has this many offsets of the topic orders.
func (c *autoCluster) awaitSaved(offsets int64) (newest *archive.Generation) {
	c.t.Helper()
	kit.Until(c.t, fmt.Sprintf("a generation with %d offsets", offsets), func() bool {
		all := c.generations()
		if len(all) == 0 {
			return false
		}
		newest = all[0]
		return slices.ContainsFunc(newest.Topics, func(t *archive.Topic) bool { return t.Name == "orders" && t.Offsets() == offsets })
	})
	return newest
}

func autoKeyPair(t *testing.T) []string {
	key := kit.MustGet(rsa.GenerateKey(rand.Reader, 2048))
	public := kit.MustGet(x509.MarshalPKIXPublicKey(&key.PublicKey))
	write := func(kind string, der []byte) string {
		path := filepath.Join(t.TempDir(), "key.pem")
		kit.Must(t, os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600))
		return path
	}
	return []string{
		"rsm.config.encryption.enabled=true", "rsm.config.encryption.key.pair.id=first", "rsm.config.encryption.key.pairs=first",
		"rsm.config.encryption.key.pairs.first.public.key.file=" + write("PUBLIC KEY", public),
		"rsm.config.encryption.key.pairs.first.private.key.file=" + write("PRIVATE KEY", kit.MustGet(x509.MarshalPKCS8PrivateKey(key))),
	}
}

func TestEachBrokerSavesWhatItLeadsAndOthersTakeOver(t *testing.T) {
	t.Parallel()
	c := autoStart(t, kit.ClusterOptions{Extra: []string{"auto.leader.rebalance.enable=false"}})
	c.tool("topics --create --topic orders --replica-assignment 1:2:3,2:3:1,3:2:1")
	for partition := range int32(3) {
		c.produce(partition, 10_000*int(partition+1))
	}
	c.awaitSaved(3)
	if got := []int{c.writtenKB(1), c.writtenKB(2), c.writtenKB(3)}; !slices.Equal(got, []int{10, 20, 30}) {
		t.Errorf("the brokers have written %v kB, want the 10, 20 and 30 kB of the partitions that they lead", got)
	}

	// The quota holds broker 3 up in the middle of its part.
	c.tool("configs --alter --entity-type clients --entity-name broker-3-backup-records --add-config consumer_byte_rate=1")
	c.produce(2, 100_000)
	kit.AwaitText(t, c.doctor, autoTooOld, "one has been running since", "broker 1 coordinates the backups")
	c.Node(3).Kill()
	c.awaitSaved(4)
	if got := c.writtenKB(2); got != 120 {
		t.Errorf("the new leader has written %d kB, want 120", got)
	}

	c.Node(3).Restart(t)
	c.Node(1).Kill()
	c.produce(0, 10)
	c.awaitSaved(5)
	kit.MustTool(t, "backup", "verify", "--from", "file://"+c.dir)
}

func TestOnZooKeeperABrokerWithoutTheSettingHasItsPartSavedByAnother(t *testing.T) {
	t.Parallel()
	c := autoStart(t, kit.ClusterOptions{ZooKeeper: zookeeper.Start(t, zookeeper.Options{}).Addr}, 1)
	c.tool("topics --create --topic orders --replica-assignment 1,3")
	c.produce(0, 10_000)
	c.produce(1, 30_000)
	c.awaitSaved(2)
	if got := []int{c.writtenKB(2), c.writtenKB(3)}; !slices.Equal(got, []int{10, 30}) {
		t.Errorf("brokers 2 and 3 have written %v kB, want 10 and 30", got)
	}
	if strings.Contains(c.metrics(1), "gregor_backup_") {
		t.Error("a broker without backup.url takes part in the backups")
	}

	kit.Must(t, c.Node(1).Stop())
	c.Node(1).Set(append(autoKeyPair(t), "backup.url=file://"+c.dir)...)
	c.Node(1).Restart(t)
	kit.AwaitText(t, c.doctor, "A broker differs from the others", "without encryption", "with the key")
	kit.AwaitText(t, c.Node(1).Log, "no backup is made, because this broker saves to")
}

func TestAMissingStoreIsAProblemUntilItIsBack(t *testing.T) {
	t.Parallel()
	c := autoStart(t, kit.ClusterOptions{Nodes: 1})
	kit.Must(t, os.Remove(c.dir))
	c.tool("topics --create --topic orders")
	c.tool("configs --alter --entity-type users --entity-name alice --add-config SCRAM-SHA-256=[password=secret]")
	c.produce(0, 10)
	kit.AwaitText(t, c.doctor, autoTooOld, "no complete backup", "the last error", c.dir)
	if c.metric(1, "gregor_backup_failures_total") == 0 || c.metric(1, "gregor_backup_last_complete_timestamp_seconds") != 0 {
		t.Error("the metrics do not show that the backups fail")
	}
	kit.Must(t, os.Mkdir(c.dir, 0o700)) // This also shows that the broker has not created it.
	g := c.awaitSaved(1)
	kit.Until(t, "the end of the problem", func() bool { return !strings.Contains(c.doctor(), autoTooOld) })
	kit.AwaitText(t, c.doctor, "The newest backup lacks", "the backup is not encrypted")
	if got := c.metric(1, "gregor_backup_last_complete_timestamp_seconds"); int64(got) < g.At.Unix() {
		t.Errorf("the metric has the time %v, want at least %d", got, g.At.Unix())
	}
}

func TestASecuredClusterSavesItsUsersOnceInAnInterval(t *testing.T) {
	t.Parallel()
	c := autoStart(t, kit.ClusterOptions{Nodes: 1, Extra: append(autoKeyPair(t),
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS")})
	c.tool("configs --alter --entity-type users --entity-name alice --add-config SCRAM-SHA-256=[password=secret]")
	c.tool("acls --add --allow-principal User:alice --topic orders --operation Read")
	kit.CreateTopic(t, c.addr(), "restored", 1, config.MirrorKey, backupwire.NewTopicSetting("label", 0))
	firstTopic := time.Now().Truncate(time.Millisecond)
	c.tool("topics --create --topic orders")
	kit.AwaitText(t, c.Node(1).Log, "topic restored, whose restore has not ended")
	c.tool("topics --delete --topic restored")
	// A backup that was under way may still name the topic.
	saved := len(c.generations())
	kit.Until(t, "two more generations", func() bool { return len(c.generations()) > saved+1 })
	c.produce(0, 10)
	if g := c.awaitSaved(1); g.Secrets == nil || len(g.Missing) > 0 || len(g.Description.ACLs) != 1 {
		t.Errorf("got the generation %+v, want an encrypted one with the secrets and the ACL", g)
	}
	if log := c.Node(1).Log(); strings.Contains(log, "rsm.config") {
		t.Errorf("the broker complains of the key pair:\n%s", log)
	}
	if _, err := backupwire.Copy(t.Context(), kit.Client(t, c.addr()), 1, "made up"); err == nil {
		t.Error("a client has made the broker begin jobs that no broker offers")
	}

	kit.Must(t, c.Node(1).Stop())
	before := c.generations()
	if first := before[len(before)-1]; first.At.Before(firstTopic) {
		t.Errorf("the generation of %v was made while the only topic was being restored", first.At)
	}
	c.Node(1).Set("backup.interval.ms=3600000")
	c.Node(1).Restart(t)
	kit.Until(t, "the time of the last backup", func() bool {
		return int64(c.metric(1, "gregor_backup_last_complete_timestamp_seconds")) == before[0].At.Unix()
	})
	kit.Must(t, c.Node(1).Stop())
	if got := len(c.generations()); got != len(before) {
		t.Errorf("there are %d generations after a restart, want still %d", got, len(before))
	}
}

func TestNoBackupLacksTheTopicsThatACLsHideFromTheBrokers(t *testing.T) {
	t.Parallel()
	c := autoStart(t, kit.ClusterOptions{Nodes: 1, Extra: []string{
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found=true",
	}})
	c.tool("acls --add --allow-principal User:alice --topic orders --operation Read")
	_, err := kadm.NewClient(kit.Client(t, c.addr())).CreateTopic(t.Context(), 1, 1, nil, "orders")
	kit.Must(t, err)
	kit.AwaitText(t, c.Node(1).Log, "the user of the brokers may not describe topic orders")
	if got := len(c.generations()); got != 0 {
		t.Errorf("there are %d generations, want none", got)
	}
}

func TestABrokerSavesRecordsThatAreOnlyInTieredStorage(t *testing.T) {
	t.Parallel()
	c := autoStart(t, kit.ClusterOptions{Nodes: 1, Extra: append(autoKeyPair(t), "remote.log.storage.url="+kit.FileURL(t.TempDir()),
		"remote.log.manager.task.interval.ms=50", "log.initial.task.delay.ms=0", "log.retention.check.interval.ms=50")})
	c.tool("topics --create --topic orders --config remote.storage.enable=true --config segment.ms=1 --config local.retention.ms=1")
	c.produce(0, 10_000)
	kit.AwaitText(t, func() string { return c.tool("get-offsets --topic orders --time earliest-local") }, "orders:0:1")
	c.awaitSaved(1)

	t.Log("a lost object is copied again from tiered storage")
	s := &store{t: t, dir: c.dir}
	kit.Must(t, os.Remove(s.objects("/orders/")[0]))
	kit.Until(t, "the object is back", func() bool { return len(s.objects("/orders/")) > 0 && c.writtenKB(1) >= 20 })
}

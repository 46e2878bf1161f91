package tiered

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
	"gregor/test/kit/seaweed"
	"gregor/test/kit/zookeeper"
)

// cluster is a test cluster with tiered storage. Each broker has two log directories.
type cluster struct {
	brokers   []*kit.Server // brokers[0] is broker 1
	store     store
	login     []kgo.Opt
	toolLogin []string

	controller *kit.Server // nil unless the controller runs as a separate node
}

// quickSettings shorten the broker's periodic intervals and shrink its internal topics, to speed up
// the tests.
var quickSettings = []string{
	"log.retention.check.interval.ms=100",
	"log.cleaner.backoff.ms=200",
	"remote.log.manager.task.interval.ms=200",
	"remote.log.manager.task.retry.backoff.ms=50",
	"remote.log.manager.task.retry.backoff.max.ms=200",
	"replica.fetch.backoff.ms=200",
	"auto.leader.rebalance.enable=false",
	"web.listener=http://localhost:0",
	"rlmm.config.remote.log.metadata.topic.num.partitions=3",
	"offsets.topic.num.partitions=1",
	"transaction.state.log.num.partitions=1",
	"share.coordinator.state.topic.num.partitions=1",
	"group.share.heartbeat.interval.ms=200",
	"group.share.min.heartbeat.interval.ms=200",
}

// brokerSettings returns the common broker settings for a cluster with the given number of brokers.
func brokerSettings(dir string, brokers int) []string {
	return append(slices.Clone(quickSettings),
		fmt.Sprintf("log.dirs=%s/a,%s/b", dir, dir),
		fmt.Sprint("rlmm.config.remote.log.metadata.topic.replication.factor=", brokers),
		fmt.Sprint("offsets.topic.replication.factor=", brokers),
		fmt.Sprint("transaction.state.log.replication.factor=", brokers),
		fmt.Sprint("share.coordinator.state.topic.replication.factor=", brokers),
	)
}

// add starts one more broker. The brokers argument is the planned size of the cluster.
func (c *cluster) add(t *testing.T, brokers int, o kit.Options) {
	o.Dir = filepath.Join(t.TempDir(), "data")
	o.Extra = slices.Concat(o.Extra, brokerSettings(o.Dir, brokers), []string{fmt.Sprint("node.id=", len(c.brokers)+1)})
	c.brokers = append(c.brokers, kit.Start(t, o))
}

// startWithOwnController starts three brokers and a separate controller. Only the brokers are
// configured with the URL of the remote store.
func startWithOwnController(t *testing.T, s store) *cluster {
	controller, quorum := kit.StartController(t, "auto.leader.rebalance.enable=false")
	c := &cluster{store: s, controller: controller}
	for range 3 {
		c.add(t, 3, kit.Options{Env: s.env(), Extra: append(slices.Clone(quorum), c.store.url())})
	}
	c.awaitWhole(t)
	return c
}

// startBrokerAndController starts one broker and a separate controller. A test can then wipe the
// broker's disk without losing the cluster metadata.
func startBrokerAndController(t *testing.T, s store, settings ...string) *cluster {
	_, quorum := kit.StartController(t)
	c := startSingle(t, s, slices.Concat(quorum, settings)...)
	c.awaitWhole(t)
	return c
}

// startOnZooKeeper starts two brokers with the settings of Aiven's plugin.
func startOnZooKeeper(t *testing.T, s3 *seaweed.Server) *cluster {
	c := &cluster{store: store{s3: s3, prefix: "zookeeper"}}
	z := zookeeper.StartAny(t, "maxSessionTimeout=3600000")
	for range 2 {
		c.add(t, 2, kit.Options{
			Extra: append(c.store.pluginSettings(), "zookeeper.connect="+z.Connect, "zookeeper.session.timeout.ms=3600000"),
		})
	}
	c.awaitWhole(t)
	return c
}

// startSecured starts a two-node cluster with the configuration that "gregor secure" generates. The
// first node is also the controller.
func startSecured(t *testing.T, s3 *seaweed.Server) *cluster {
	c := &cluster{store: store{s3: s3, prefix: "secured"}}
	dir := filepath.Join(t.TempDir(), "secure")
	data := t.TempDir()
	kit.MustTool(t, "secure", "--dir", dir, "--data", data, "--port", fmt.Sprint(kit.FreePorts(t, 6)))
	kit.MustTool(t, "secure", "--dir", dir, "--add-node", "localhost")
	for id := 1; id <= 2; id++ {
		kit.MustTool(t, "storage", "format", "-c", filepath.Join(dir, fmt.Sprintf("node-%d.properties", id)),
			"@"+filepath.Join(dir, "format.args"))
		lines := kit.SecureSettings(t, dir, id)
		found := regexp.MustCompile(`(?s)CLIENTS://localhost:(\d+).*log.dirs=(\S+)`).FindStringSubmatch(strings.Join(lines, "\n"))
		port, err := strconv.Atoi(found[1])
		kit.Must(t, err)
		formatted := found[2]
		extra := slices.Concat(lines, brokerSettings(formatted, 2), []string{
			c.store.url(), "deleted.topic.retention.ms=0", "log.dirs=" + formatted + "," + formatted + ".second",
		})
		tls := kit.Trusting(t, filepath.Join(dir, "ca.pem"))
		c.brokers = append(c.brokers, kit.Start(t, kit.Options{Port: port, Dir: formatted, TLS: tls, Env: s3.Env(), Extra: extra}))
	}
	c.login = kit.Secured(t, dir, "admin", kit.AdminPassword(t, dir))
	c.toolLogin = []string{"--command-config", filepath.Join(dir, "clients", "admin.properties")}
	c.awaitWhole(t)
	return c
}

func (c *cluster) broker(id int32) *kit.Server { return c.brokers[id-1] }

// seed returns the bootstrap address for clients. It is the address of the last broker, because
// tests usually stop the others.
func (c *cluster) seed() string { return c.brokers[len(c.brokers)-1].Addr }

func (c *cluster) client(t *testing.T, options ...kgo.Opt) *kgo.Client {
	return kit.Client(t, c.seed(), slices.Concat(c.login, options)...)
}

func (c *cluster) tool(t *testing.T, name string, args ...string) string {
	t.Helper()
	return kit.MustTool(t, name, slices.Concat(args, []string{"--bootstrap-server", c.seed()}, c.toolLogin)...)
}

func (c *cluster) awaitWhole(t *testing.T) {
	t.Helper()
	kit.AwaitWhole(t, kadm.NewClient(c.client(t)), len(c.brokers))
}

// alterations converts strings to config changes: "key=value" sets a key, and a bare "key" deletes
// it.
func alterations(settings []string) []kadm.AlterConfig {
	var changes []kadm.AlterConfig
	for _, setting := range settings {
		key, value, found := strings.Cut(setting, "=")
		if found {
			changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: key, Value: &value})
		} else {
			changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: key})
		}
	}
	return changes
}

func alterationError(responses kadm.AlterConfigsResponses, err error) error {
	for _, r := range responses {
		if r.Err != nil {
			err = errors.Join(err, fmt.Errorf("%w: %s", r.Err, r.ErrMessage))
		}
	}
	return err
}

// configure changes a default of all brokers, and returns when all have it.
func (c *cluster) configure(t *testing.T, key, value string) {
	t.Helper()
	c.tool(t, "configs", "--alter", "--entity-type", "brokers", "--entity-default", "--add-config", key+"="+value)
}

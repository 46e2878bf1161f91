package node

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/health"
	"gregor/test/kit"
)

// A broker distinguishes a ZooKeeper that is down from a ZooKeeper that has lost its data, and
// writes nothing to the latter.
func TestDownAndEmptyZooKeeperAreDistinguished(t *testing.T) {
	t.Parallel()
	z := startZooKeeper(t)
	n := run(t, t.TempDir(), z.connect(), "broker.id=1", "zookeeper.session.timeout.ms=60000")
	kit.AwaitProblems(t, n.problems.ReportTo)
	address := fmt.Sprintf("127.0.0.1:%d", z.port)
	z.end()
	kit.AwaitProblems(t, ofZooKeeper(n), "zookeeper_unreachable "+address)

	newest := z.dir
	z.dir = t.TempDir()
	z.start()
	kit.AwaitProblems(t, ofZooKeeper(n), "zookeeper_outdated "+address)
	if sessions := z.Metrics()["global_sessions"]; sessions != 0 {
		t.Errorf("the empty ZooKeeper has %v sessions, want none", sessions)
	}

	z.end()
	z.dir = newest
	z.start()
	kit.AwaitProblems(t, n.problems.ReportTo)
}

func TestNodeStartsWithLeftoverSettingsAndReportsThem(t *testing.T) {
	t.Parallel()
	n := run(t, t.TempDir(), startZooKeeper(t).connect(), "controller.quorum.voters=1@127.0.0.1:9093", "super.users=User:admin")
	kit.AwaitProblems(t, n.problems.ReportTo, "doubtful_setting controller.quorum.voters", "doubtful_setting super.users")
}

func ofZooKeeper(n *Node) func(health.Report) {
	return func(report health.Report) {
		for _, p := range n.Problems() {
			if p.Kind == health.ZooKeeperUnreachable || p.Kind == health.ZooKeeperOutdated {
				report(p)
			}
		}
	}
}

func TestCertificatesForZooKeeperAreWatched(t *testing.T) {
	t.Parallel()
	z := startSecureZooKeeper(t)
	n := run(t, t.TempDir(), append(z.tls("kafka"), "broker.id=1")...)
	for name, problems := range map[string][]health.Problem{"the broker": n.Problems(), "ZooKeeper": z.Problems().Problems()} {
		if len(problems) != 2 || problems[0].Kind != health.CertificateExpiryImminent ||
			problems[1].Kind != health.CertificateExpiryImminent {
			t.Errorf("%s has %+v, want that its certificate and the authority expire within the hour", name, problems)
		}
	}
}

// A node whose quorum has lost its majority reports two health problems: the metadata log has no
// leader, and the controller is unreachable. They disappear when the other voter returns.
func TestNodeWithoutAMajorityReportsProblems(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, "broker.heartbeat.interval.ms=50", "controller.quorum.election.timeout.ms=200")
	c.run()
	last := c.nodes[0]
	kit.AwaitProblems(t, last.problems.ReportTo)
	c.stop(2)
	kit.AwaitProblems(t, last.problems.ReportTo, "controller_unreachable", "no_metadata_leader")
	c.run()
	kit.AwaitProblems(t, last.problems.ReportTo)
}

func TestWrongClockOfAControllerIsAProblem(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.run()
	controller := fmt.Sprintf("1@127.0.0.1:%d", c.ports[0])
	n, err := Start(kit.Context(t), Options{Now: func() time.Time { return time.Now().Add(time.Hour) }, Config: values(t, map[string]string{
		"process.roles": "broker", "node.id": "2", "listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": t.TempDir(),
		"controller.listener.names": "CONTROLLER", "controller.quorum.voters": controller,
	})})
	if err != nil {
		t.Fatal(err)
	}
	defer stop(t, n)
	kit.AwaitProblems(t, n.problems.ReportTo, "clock_skew "+controller)
}

// While a broker waits for the migration from Apache Kafka, its Kafka listeners are closed. It must
// still serve metrics, which show that it is waiting.
func TestStandbyServesMetrics(t *testing.T) {
	t.Parallel()
	dir, web := t.TempDir(), fmt.Sprintf("http://127.0.0.1:%d", kit.FreePort(t))
	if err := os.WriteFile(filepath.Join(dir, "meta.properties"),
		[]byte("version=0\nbroker.id=1\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	v := values(t, map[string]string{
		"broker.id": "1", "listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": dir, "web.listener": web,
		"zookeeper.connect": fmt.Sprintf("127.0.0.1:%d", kit.FreePort(t)), "zookeeper.connection.timeout.ms": "600000",
	})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() {
		_, err := Start(ctx, Options{Config: v})
		ended <- err
	}()
	scrape := func() string {
		resp, err := http.Get(web + "/metrics")
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		page, _ := io.ReadAll(resp.Body)
		return string(page)
	}
	kit.AwaitText(t, scrape, `gregor_problems{kind="standing_by",severity="note"} 1`)
	cancel()
	if err := kit.Receive(t, "the end of the start", ended); err == nil {
		t.Error("the start has succeeded without ZooKeeper")
	}
	if strings.Contains(scrape(), "gregor_problems") {
		t.Error("the metrics are still served after the start has failed")
	}
}

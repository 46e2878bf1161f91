package interop

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/test/kit"
)

// TestJavaClientsOnCluster runs Apache Kafka's Java clients against three brokers. The clients get
// only one bootstrap server, so they must discover the other brokers from its metadata.
func TestJavaClientsOnCluster(t *testing.T) {
	kit.SoakOnly(t)
	t.Parallel()
	k := kafka(t)
	classes, err := k.Compile(t.Context(), filepath.Join("java", "Clients.java"))
	if err != nil {
		t.Fatal(err)
	}
	c := kit.StartCluster(t, kit.ClusterOptions{})
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	out, err := k.Java(ctx, classes, "Clients", c.Node(2).Addr).CombinedOutput()
	t.Logf("\n%s", out)
	if err != nil || !strings.Contains(string(out), "all clients agree") {
		t.Error("Apache Kafka's clients do not work on a cluster as they should:", err)
	}
}

// TestJavaClientsThroughFailover runs Apache Kafka's Java producer and a consumer group while
// brokers fail. In the soak test, each broker is killed once and shut down cleanly once. A normal
// test run does only one kill and one clean shutdown.
func TestJavaClientsThroughFailover(t *testing.T) {
	t.Parallel()
	k := kafka(t)
	classes, err := k.Compile(t.Context(), filepath.Join("java", "Failover.java"))
	if err != nil {
		t.Fatal(err)
	}
	c := kit.StartCluster(t, kit.ClusterOptions{})
	admin := kadm.NewClient(kit.Client(t, c.Node(1).Addr))
	minISR := "2"
	if _, err := admin.CreateTopic(kit.Context(t), 3, 3, map[string]*string{"min.insync.replicas": &minISR}, "failover"); err != nil {
		t.Fatal(err)
	}
	cmd := k.Java(t.Context(), classes, "Failover", strings.Join(c.Addrs(), ","), "failover")
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	clients := kit.StartProcess(t, cmd)
	report := regexp.MustCompile(`acknowledged \d+ seen \d+\n`)
	result := func() string { return report.ReplaceAllString(clients.Out.String(), "") }
	counts := func() (acknowledged, seen int) {
		if all := report.FindAllString(clients.Out.String(), -1); all != nil {
			_, _ = fmt.Sscanf(all[len(all)-1], "acknowledged %d seen %d", &acknowledged, &seen)
		}
		return acknowledged, seen
	}
	goOn := func(what string) {
		t.Helper()
		began := time.Now()
		acknowledged, seen := counts()
		kit.Eventually(t, func() error {
			if a, s := counts(); a < acknowledged+300 || s < seen+300 {
				return fmt.Errorf("%s: %d more are acknowledged and %d more seen, want 300\n%s", what, a-acknowledged, s-seen, result())
			}
			return nil
		})
		t.Logf("%s: 300 more acknowledged and seen after %v", what, time.Since(began).Round(time.Millisecond))
	}
	goOn("start")
	for _, id := range kit.Size([]int32{1}, []int32{1, 2, 3}) {
		c.Node(id).Kill()
		goOn(fmt.Sprintf("node %d was killed", id))
		c.Node(id).Restart(t)
		awaitInSync(t, admin)
	}
	for _, id := range kit.Size([]int32{2}, []int32{1, 2, 3}) {
		if err := c.Node(id).Stop(); err != nil {
			t.Fatal(err)
		}
		goOn(fmt.Sprintf("node %d was ended", id))
		c.Node(id).Restart(t)
		awaitInSync(t, admin)
	}
	if _, err := io.WriteString(stdin, "\n"); err != nil {
		t.Fatal(err)
	}
	code := clients.Wait(t)
	t.Log(result())
	if code != 0 || !strings.Contains(result(), "nothing is lost") {
		t.Error("Apache Kafka's clients lost something: exit code", code)
	}
}

// awaitInSync waits until a cluster has its three brokers, and every partition has all of its
// replicas in sync.
func awaitInSync(t *testing.T, admin *kadm.Client) {
	t.Helper()
	await(t, "all replicas in sync", func(ctx context.Context) error { return kit.Whole(ctx, admin, 3) })
}

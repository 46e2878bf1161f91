package interop

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit"
)

// TestClusterTools runs the scenarios in testdata/cluster on three gregor nodes. Each is both
// broker and controller, and has two log directories. In a scenario, CONTROLLER is replaced by a
// controller's address.
func TestClusterTools(t *testing.T) {
	t.Parallel()
	if kit.Apache() {
		t.Skip("starts brokers of ours only")
	}
	c := kit.StartCluster(t, kit.ClusterOptions{Dirs: 2})
	p := newPair(t, c.Nodes[0])
	p.words = []string{"CONTROLLER", c.Controllers[0]}
	prepareCluster(t, p, c)
	files, err := filepath.Glob("testdata/cluster/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal("no scenarios", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) { runScenario(t, p, file) })
	}
}

// prepareCluster writes the JSON files that the scenarios pass to the tools, such as
// TMP/NAME-move.json. There are two sets: NAME is "ours" for gregor's tool and "them" for Apache
// Kafka's.
func prepareCluster(t *testing.T, p *pair, c *kit.Cluster) {
	t.Helper()
	for _, name := range []string{"ours", "them"} {
		plan := func(file, partitions string) {
			text := strings.NewReplacer("NAME", name, "DIR1", filepath.Join(c.Node(1).Dir, "1")).
				Replace(`{"version":1,"partitions":[` + partitions + `]}`)
			write(t, filepath.Join(p.tmp, name+"-"+file+".json"), text)
		}
		plan("elect", `{"topic":"NAME-a","partition":0},{"topic":"NAME-a","partition":1},{"topic":"NAME-a","partition":9}`)
		plan("move", `{"topic":"NAME-a","partition":0,"replicas":[2,3]},{"topic":"NAME-a","partition":2,"replicas":[2,1]}`)
		plan("one", `{"topic":"NAME-a","partition":3,"replicas":[1,2]}`)
		plan("grow", `{"topic":"NAME-a","partition":0,"replicas":[2,3,1]}`)
		plan("dir", `{"topic":"NAME-a","partition":1,"replicas":[2,1],"log_dirs":["any","DIR1"]}`)
		plan("baddir", `{"topic":"NAME-a","partition":1,"replicas":[2,1],"log_dirs":["any","/nonexistent"]}`)
		plan("stranger", `{"topic":"NAME-a","partition":0,"replicas":[2,9]}`)
		plan("unknown", `{"topic":"NAME-none","partition":0,"replicas":[1]}`)
		plan("beyond", `{"topic":"NAME-a","partition":8,"replicas":[1]},{"topic":"NAME-a","partition":7,"replicas":[1]}`)
		plan("twice", `{"topic":"NAME-a","partition":0,"replicas":[1,1]}`)
		plan("empty", ``)
		write(t, filepath.Join(p.tmp, name+"-topics.json"), fmt.Sprintf(`{"version":1,"topics":[{"topic":"%s-a"}]}`, name))
		write(t, filepath.Join(p.tmp, name+"-notopic.json"), fmt.Sprintf(`{"version":1,"topics":[{"topic":"%s-none"}]}`, name))
	}
}

package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit"
)

// An earlier release stores a cluster's metadata in ZooKeeper. All of it must survive a migration
// to KRaft controllers and back. While the metadata is on the controllers, the earlier release must
// refuse to start against ZooKeeper.
func TestFromZooKeeperToControllers(t *testing.T) { fromReleases(t, toControllers) }

func toControllers(t *testing.T, old release) {
	d := fill(startCluster(t, old, true))
	var files, voters []string
	for i, n := range d.nodes {
		files = append(files, filepath.Join(n.Dir+".config", "server.properties"))
		voters = append(voters, fmt.Sprintf("%d@localhost:%d", i+1, kit.FreePort(t)))
	}
	migrate := func(option string, files []string) {
		kit.MustTool(t, "migrate", append([]string{"to-controllers", "--execute", option, "--config"}, files...)...)
	}
	quorum := "--voters=" + strings.Join(voters, ",")
	d.onAll((*kit.Server).Stop)
	migrate(quorum, files[:1])
	refusal := " version 2,"
	if old.hasTiering {
		refusal = "to-controllers"
	}
	if err := d.nodes[1].RestartAs(t, old.binary); err == nil || !strings.Contains(err.Error(), refusal) {
		t.Fatalf("the start of the release on a closed ZooKeeper gives %v, want a refusal", err)
	}
	migrate(quorum, files)

	var moved []*kit.Process
	for _, file := range files {
		file = strings.TrimSuffix(file, ".properties") + "-controllers.properties"
		moved = append(moved, kit.StartProcess(t, exec.Command(kit.Binary(t), "server-start", file)))
	}
	for _, p := range moved {
		kit.AwaitText(t, p.Out.String, " started ")
	}
	d.awaitReplicas()
	d.verify("on controllers")
	d.carryOn()
	for _, p := range moved {
		kit.Must(t, p.Cmd.Process.Signal(os.Interrupt))
	}
	for _, p := range moved {
		p.Wait(t)
	}

	migrate("--rollback", files)
	back := kit.Binary(t)
	if isLatest(old) {
		back = old.binary
	}
	d.onAll(func(n *kit.Server) error { return n.RestartAs(t, back) })
	d.awaitReplicas()
	d.verify("on ZooKeeper again")
}

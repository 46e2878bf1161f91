package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/storage/log/logfile"
	"gregor/test/kit"
)

// packagedNode starts nodes that share one file for the cluster id, as the packages do.
type packagedNode struct {
	t      *testing.T
	idFile string
}

// serve starts and stops a node, and returns its cluster id.
func (p packagedNode) serve(dir string, settings ...string) (string, error) {
	props := map[string]string{"listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": dir, "node.id": "1"}
	kit.Must(p.t, config.Override(props, settings))
	n, err := Start(p.t.Context(), Options{Config: values(p.t, props), ClusterIDFile: p.idFile, NoOlderCluster: true})
	if err != nil {
		return "", err
	}
	stop(p.t, n)
	return n.ClusterID(), nil
}

func (p packagedNode) wantRefusal(former string, settings ...string) {
	p.t.Helper()
	mountPoint := p.t.TempDir()
	_, err := p.serve(mountPoint, settings...)
	if err == nil || !strings.Contains(err.Error(), former) || !strings.Contains(err.Error(), "delete "+p.idFile) {
		p.t.Errorf("%q: got %v, want a refusal that names the cluster and the file", settings, err)
	}
	if files, err := os.ReadDir(mountPoint); err != nil || len(files) > 0 {
		p.t.Errorf("%q: the mount point has %v (%v), want nothing", settings, files, err)
	}
}

func TestANodeWhoseOnlyDiskIsNotMountedBeginsNoNewCluster(t *testing.T) {
	t.Parallel()
	p, disk := packagedNode{t, filepath.Join(t.TempDir(), "gregor-cluster.json")}, t.TempDir()
	former := kit.MustGet(p.serve(disk))
	p.wantRefusal(former)
	p.wantRefusal(former, "cluster.id="+former)
	p.wantRefusal(former, startZooKeeper(t).connect())
	if id, err := p.serve(disk); id != former {
		t.Errorf("with the disk: got cluster %q (%v), want %q", id, err, former)
	}

	kit.Must(t, os.Remove(p.idFile))
	p.wantRefusal(kit.MustGet(p.serve(t.TempDir())))
}

func TestAnEmptyBrokerJoinsItsFormerClusterOnlyIfItsDiskIsConfirmedAsNew(t *testing.T) {
	t.Parallel()
	p, z := packagedNode{t, filepath.Join(t.TempDir(), "gregor-cluster.json")}, startZooKeeper(t)
	former := kit.MustGet(p.serve(t.TempDir(), z.connect()))
	empty := t.TempDir()
	if _, err := p.serve(empty, z.connect()); err == nil || !strings.Contains(err.Error(), "mount its disk") {
		t.Errorf("got %v, want a refusal that asks for the disk", err)
	}
	kit.Must(t, os.WriteFile(filepath.Join(empty, logfile.NewDiskFile), nil, 0o644))
	if id, err := p.serve(empty, z.connect()); id != former {
		t.Errorf("got cluster %q (%v), want %q", id, err, former)
	}
}

package operators

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/test/kit"
)

// An operator empties the log directory with "rm -r DIR/*", which leaves hidden files behind. One
// of them is the clean shutdown marker, with a broker epoch of the old cluster. A new cluster must
// still start in that directory.
func TestNewClusterBesideTheHiddenFilesOfAnOldOne(t *testing.T) {
	t.Parallel()
	n := newNodes(t, 1)[0]
	n.configure(combined, voters(n))
	up(n)
	createTopic(t, n, "old", "1,1,1")
	stop(n)
	up(n)
	stop(n)
	entries, err := os.ReadDir(n.dataDir())
	kit.Must(t, err)
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), ".") {
			kit.Must(t, os.RemoveAll(filepath.Join(n.dataDir(), e.Name())))
		}
	}
	n.format(otherID)
	up(n)
	createTopic(t, n, "orders", "1").expect(n)
}

// The data of all controllers is wiped. They must not create a new cluster while a broker of the
// old cluster still contacts them. Once that broker is wiped too, they create one.
func TestNewClusterBeginsWhenTheLastNodeIsEmptied(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 3)
	controllers, b := nodes[:2], nodes[2]
	b.configure(broker, voters(controllers...))
	for _, n := range controllers {
		n.configure(controller, voters(controllers...))
	}
	up(nodes...)
	crash(controllers...)
	for _, n := range controllers {
		kit.Must(t, os.RemoveAll(n.dataDir()))
	}
	launch(controllers[0])
	controllers[0].await("node 3 has been part of a cluster")
	crash(b)
	kit.Must(t, os.RemoveAll(b.dataDir()))
	up(controllers[1], b)
	createTopic(t, b, "orders", "3").expect(b)
}

// Even a dedicated controller must write meta.properties to every directory in log.dirs, because
// Apache Kafka requires that.
func TestControllerFormatsAllItsDirectories(t *testing.T) {
	t.Parallel()
	n := newNodes(t, 1)[0]
	dirs := []string{n.path("a"), n.path("b")}
	n.configure(controller, voters(n), logDirs(dirs...), "cluster.id="+ownID)
	up(n)
	stop(n)
	for _, dir := range dirs {
		if meta, err := logfile.ReadMetaProperties(vfs.OS{}, dir); err != nil || meta == nil || meta.ClusterID != ownID {
			t.Errorf("got %+v, %v from %s, want cluster %s", meta, err, dir, ownID)
		}
	}
}

package operators

import (
	"os"
	"path/filepath"
	"testing"

	"gregor/test/kit"
)

// The directory of a partition's only replica is removed. The partition must stay offline, and the
// broker must log how to recover. If the directory is put back, all records must be readable. If
// the operator accepts the loss instead, the partition must start again empty.
func TestPartitionDirectoryIsRemoved(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(...*node){"after a stop": stop, "after a kill": crash} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, first, second := singleWithTwoDisks(t)
			orders := createTopic(t, n, "orders", "1,1")
			good, lost := partitionsIn(t, first, "orders")[0], partitionsIn(t, second, "orders")[0]
			dirs, err := filepath.Glob(filepath.Join(second, "orders-*"))
			kit.Must(t, err)
			remove := func() {
				end(n)
				kit.Must(t, os.Rename(dirs[0], n.path("away")))
				up(n)
				n.await(`replicas offline: their logs are gone.*gregor recover --bootstrap-server`)
				orders.awaitOffline(n, lost)
				orders.expect(n, good)
			}
			remove()
			end(n)
			kit.Must(t, os.Rename(n.path("away"), dirs[0]))
			up(n)
			orders.expectWorking(n)

			remove()
			kit.MustTool(t, "leader-election", "--bootstrap-server", n.addr, "--election-type", "unclean", "--all-topic-partitions")
			orders.records[lost] = nil
			orders.write(n)
			orders.expect(n)
		})
	}
}

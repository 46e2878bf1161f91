package interop

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"gregor/internal/storage/log"
	"gregor/test/kit"
)

// TestApacheServesARecoveredDirectory rebuilds a node's metadata with `gregor recover`. Apache
// Kafka must be able to serve the resulting log directory, and gregor must be able to serve it
// again afterwards. Both must leave two *-stray directories in place: one with the old metadata
// log, and one with truncated records.
func TestApacheServesARecoveredDirectory(t *testing.T) {
	kit.SoakOnly(t)
	t.Parallel()
	for name, withRoles := range map[string]bool{"with a controller listener": true, "without one": false} {
		t.Run(name, func(t *testing.T) {
			o := kit.Options{
				Dir: filepath.Join(t.TempDir(), "data"), Port: kit.FreePort(t), Extra: []string{"offsets.topic.num.partitions=3"},
			}
			if withRoles { // use the same KRaft settings as for Apache Kafka
				o.Extra = append(o.Extra, "process.roles=broker,controller", "controller.listener.names=CONTROLLER",
					fmt.Sprintf("controller.quorum.voters=1@localhost:%d", o.Port+1),
					fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,CONTROLLER://localhost:%d", o.Port, o.Port+1))
			}
			s := kit.Start(t, o)
			want := fill(t, s)
			stopServer(t, s)
			want["kept-zstd"][0] = want["kept-zstd"][0][:truncateLastRecord(t, o.Dir, "kept-zstd")]

			lost := filepath.Join(t.TempDir(), "__cluster_metadata-0")
			if err := os.Rename(filepath.Join(o.Dir, "__cluster_metadata-0"), lost); err != nil {
				t.Fatal(err)
			}
			if err := os.Mkdir(filepath.Join(o.Dir, "__cluster_metadata-0"), 0o755); err != nil {
				t.Fatal(err)
			}
			kit.MustTool(t, "recover", "--config", filepath.Join(o.Dir+".config", "server.properties"), "--from", lost, "--execute")

			// Start the node three times. It runs Apache Kafka either the first or the second time,
			// and gregor otherwise.
			for _, o.Apache = range []bool{withRoles, !withRoles, false} {
				s = kit.Start(t, o)
				check(t, s, want)
				more(t, s, want)
				stopServer(t, s)
				if aside, _ := filepath.Glob(filepath.Join(o.Dir, "*-stray")); len(aside) != 2 {
					t.Fatalf("set aside are %q, want the metadata log and the truncated record", aside)
				}
			}
		})
	}
}

func stopServer(t *testing.T, s *kit.Server) {
	t.Helper()
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
}

// truncateLastRecord removes the last record of partition 0 and saves it in a separate directory,
// as a truncating follower does. It returns the new log end offset.
func truncateLastRecord(t *testing.T, dir, topic string) int64 {
	t.Helper()
	l, err := log.Open(log.Options{Dir: filepath.Join(dir, topic+"-0"), Topic: topic, HighWatermark: 1 << 62, CleanShutdown: true})
	if err != nil {
		t.Fatal(err)
	}
	end := l.EndOffset() - 1
	if err := l.TruncateAndKeep(end, "the leader lacks these records"); err != nil {
		t.Fatal(err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	return end
}

package storage

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/base/properties"
	"gregor/internal/base/vfs"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/node/membership"
	"gregor/internal/storage/log/logfile"
)

const guardedID = "T3BlcmF0b3JDaGVja3MwMQ"

// twoDisks writes the properties file of a controller with the log directories a and b, and returns
// the three paths. It also creates the given files, relative to the parent of a and b.
func twoDisks(t *testing.T, files ...string) (file, a, b string) {
	t.Helper()
	dir := t.TempDir()
	file, a, b = filepath.Join(dir, "s.properties"), filepath.Join(dir, "a"), filepath.Join(dir, "b")
	write := func(path, text string) {
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(file, "node.id=1\nprocess.roles=broker,controller\nlisteners=PLAINTEXT://localhost:1,CONTROLLER://localhost:2\n"+
		"controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=localhost:2\n"+properties.Line("log.dirs", a+","+b))
	for _, name := range files {
		text := "data"
		if filepath.Base(name) == "meta.properties" {
			text = "version=1\nnode.id=1\ncluster.id=" + guardedID + "\n"
		}
		write(filepath.Join(dir, name), text)
	}
	return file, a, b
}

func metaOf(t *testing.T, dir string) *logfile.MetaProperties {
	t.Helper()
	m, err := logfile.ReadMetaProperties(vfs.OS{}, dir)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestFormatRefusesWhatWouldLoseData(t *testing.T) {
	const segment = "/00000000000000000000.log"
	usedDisk := []string{"b/meta.properties", "b/orders-0" + segment}
	for name, c := range map[string]struct {
		files   []string
		flag    string
		refusal string // the expected error text, or "" if formatting must succeed
	}{
		"a partition": {
			[]string{"b/orders-0" + segment}, "--no-initial-controllers", "has the partition orders-0, but no meta.properties",
		},
		"a metadata log": {
			[]string{"a/__cluster_metadata-0" + segment}, "--standalone", "has a metadata log, but no meta.properties",
		},
		"a snapshot": {
			[]string{"a/__cluster_metadata-0/00000000000000000100-0000000002.checkpoint"}, "--standalone", "has a metadata log",
		},
		"a second quorum":           {usedDisk, "--standalone", "gregor recover --config"},
		"a voter without its votes": {usedDisk, "--initial-controllers=1@localhost:2:" + guardedID, "begin a new quorum"},
		"a replaced disk":           {usedDisk, "--no-initial-controllers", ""},
		"an interrupted format": {
			[]string{"b/meta.properties", "a/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint"}, "--standalone", "",
		},
		"a new file system": {[]string{"a/lost+found/x"}, "--standalone", ""},
	} {
		t.Run(name, func(t *testing.T) {
			file, a, _ := twoDisks(t, c.files...)
			code, _, text := storage(t, "format", "-c", file, "-t", guardedID, "--ignore-formatted", c.flag)
			if want := c.refusal == ""; (code == 0) != want || (metaOf(t, a) != nil) != want || !strings.Contains(text, c.refusal) {
				t.Errorf("exit code %d, meta.properties %v, message %q; want the refusal %q", code, metaOf(t, a), text, c.refusal)
			}
		})
	}
}

func TestFormatRestoresRememberedIDs(t *testing.T) {
	file, a, _ := twoDisks(t, "a/__cluster_metadata-0/00000000000000000000.log")
	nodeState := &membership.NodeState{ClusterID: guardedID, NodeID: 1, DirectoryID: membership.ID{1, 2, 3}}
	if err := membership.WriteNodeState(vfs.OS{}, a, nodeState); err != nil {
		t.Fatal(err)
	}
	code, _, text := storage(t, "format", "-c", file, "-t", "T3BlcmF0b3JDaGVja3MwMg", "--standalone")
	if code != 1 || !strings.Contains(text, "belongs to node 1 of cluster "+guardedID) {
		t.Errorf("with another cluster id: exit code %d, %q; want a refusal", code, text)
	}
	code, _, text = storage(t, "format", "-c", file, "-t", guardedID, "--standalone")
	if m := metaOf(t, a); code != 0 || m == nil || m.DirectoryID != nodeState.DirectoryID {
		t.Errorf("exit code %d, %q, meta.properties %+v; want the remembered directory id", code, text, m)
	}
	if snapshots, _ := filepath.Glob(filepath.Join(a, logfile.MetadataTopicDir, "*.checkpoint")); len(snapshots) > 0 {
		t.Errorf("the metadata log got new first voters: %v", snapshots)
	}
}

func TestFormatEmptyLeavesUsedDirectoriesToTheNode(t *testing.T) {
	file, a, b := twoDisks(t, "a/__cluster_metadata-0/00000000000000000000.log")
	props, err := config.ReadProperties(file)
	if err != nil {
		t.Fatal(err)
	}
	v, _, err := config.ParseBroker(props)
	if err != nil {
		t.Fatal(err)
	}
	if err := FormatEmpty(v, NewCluster{ID: guardedID}, tool.IO{Out: io.Discard}); err != nil ||
		metaOf(t, a) != nil || metaOf(t, b) == nil {
		t.Errorf("error %v, meta.properties %v and %v; want only the empty directory formatted", err, metaOf(t, a), metaOf(t, b))
	}
}

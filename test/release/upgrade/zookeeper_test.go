package upgrade

import (
	"fmt"
	"io"
	"log"
	"path"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"gregor/test/kit"
	"gregor/test/kit/zookeeper"

	"github.com/go-zookeeper/zk"
)

// TestZooKeeper upgrades the ZooKeeper server, both after a clean stop and after a kill, and then
// rolls it back to the latest release. A client session with a watch stays open throughout.
func TestZooKeeper(t *testing.T) {
	fromReleases(t, func(t *testing.T, old release) {
		for name, isKilled := range map[string]bool{"stopped": false, "killed": true} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				zooKeeperServer(t, old, isKilled)
			})
		}
	})
}

func zooKeeperServer(t *testing.T, old release, isKilled bool) {
	s := zookeeper.Start(t, zookeeper.Options{Binary: old.binary, Extra: []string{"snapCount=20"}})
	c, _, err := zk.Connect([]string{s.Addr}, 40*time.Second, zk.WithLogger(log.New(io.Discard, "", 0)))
	kit.Must(t, err)
	defer c.Close()
	kit.Must(t, c.AddAuth("digest", []byte("alice:secret")))
	session := c.SessionID()

	binaries := []string{kit.Binary(t)}
	if isLatest(old) {
		binaries = append(binaries, old.binary)
	}
	for i, binary := range binaries {
		root := fmt.Sprint("/round-", i)
		fillTree(t, c, root)
		kit.Eventually(t, func() error {
			if files, _ := filepath.Glob(filepath.Join(s.Data, "version-2", "snapshot.[1-9a-f]*")); len(files) == 0 {
				return fmt.Errorf("%s has no snapshot", s.Data)
			}
			return nil
		})
		before, err := tree(c, "/")
		kit.Must(t, err)
		_, _, watch, err := c.GetW(root)
		kit.Must(t, err)
		if isKilled {
			s.Kill()
		} else {
			s.Stop(t)
		}
		s.RestartAs(t, binary)

		var after []string
		kit.Eventually(t, func() (err error) {
			after, err = tree(c, "/")
			return err
		})
		if !slices.Equal(before, after) || c.SessionID() != session {
			t.Fatalf("%s: session %x became %x\nlost:\n%s\nnew:\n%s",
				root, session, c.SessionID(), without(before, after), without(after, before))
		}
		if name, err := c.Create(root+"/queue/item-", nil, zk.FlagSequence, zk.WorldACL(zk.PermAll)); path.Base(name) != "item-0000000025" {
			t.Errorf("the next sequential node is %q: %v", name, err)
		}
		_, err = c.Set(root, nil, -1)
		kit.Must(t, err)
		if e := kit.Receive(t, "the watch", watch); e.Type != zk.EventNodeDataChanged {
			t.Errorf("the watch reports %+v, want a change of the data", e)
		}
	}
}

func fillTree(t *testing.T, c *zk.Conn, root string) {
	ok := func(_ any, err error) {
		t.Helper()
		kit.Must(t, err)
	}
	open := zk.WorldACL(zk.PermAll)
	ok(c.Create(root, []byte{0, 255}, 0, open))
	ok(c.Create(root+"/ephemeral", []byte{}, zk.FlagEphemeral, open))
	ok(c.Create(root+"/privé", []byte("mine"), 0, zk.DigestACL(zk.PermAll, "alice", "secret")))
	ok(c.CreateContainer(root+"/queue", nil, zk.FlagContainer, open))
	for i := range 25 {
		ok(c.Create(root+"/queue/item-", fmt.Append(nil, i), zk.FlagSequence, open))
	}
	ok(c.SetACL(root+"/queue/item-0000000001", zk.WorldACL(zk.PermRead), -1))
	ok(c.Multi(&zk.DeleteRequest{Path: root + "/queue/item-0000000024"}, &zk.SetDataRequest{Path: root, Data: []byte("changed")}))
}

// tree returns one line of text for the given znode and for each of its descendants.
func tree(c *zk.Conn, at string) ([]string, error) {
	content, stat, err := c.Get(at)
	if err != nil {
		return nil, err
	}
	acl, _, err := c.GetACL(at)
	if err != nil {
		return nil, err
	}
	lines := []string{fmt.Sprintf("%s %q %+v %v", at, content, *stat, acl)}
	children, _, err := c.Children(at)
	slices.Sort(children)
	for _, child := range children {
		below, err := tree(c, path.Join(at, child))
		if err != nil {
			return nil, err
		}
		lines = append(lines, below...)
	}
	return lines, err
}

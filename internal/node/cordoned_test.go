package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A cordoned directory keeps its replicas and gets no new ones, whether it was cordoned at the
// start or later. If all directories are cordoned, the controller places no replicas on this broker
// (KIP-1066).
func TestCordonedDirectoriesGetNoNewReplicas(t *testing.T) {
	t.Parallel()
	ctx := kit.Context(t)
	root := t.TempDir()
	a, b := filepath.Join(root, "a"), filepath.Join(root, "b")
	n := run(t, root, "log.dirs="+a+","+b, "cordoned.log.dirs="+a)
	c := kit.Client(t, n.Addr(""))
	adm := kadm.NewClient(c)
	count := func(dir, topic string) int {
		found, _ := filepath.Glob(filepath.Join(dir, topic+"-*"))
		return len(found)
	}
	if _, err := adm.CreateTopic(ctx, 4, 1, nil, "first"); err != nil {
		t.Fatal(err)
	}
	if count(a, "first") != 0 || count(b, "first") != 4 {
		t.Errorf("%d replicas are in the cordoned directory, %d in the other", count(a, "first"), count(b, "first"))
	}

	cordon := func(dirs string) error {
		res, err := adm.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Op: kadm.SetConfig, Name: "cordoned.log.dirs", Value: &dirs}}, 1)
		if err != nil {
			t.Fatal(err)
		}
		return res[0].Err
	}
	if err := cordon("/elsewhere"); err == nil {
		t.Error("a directory that is not in log.dirs was cordoned")
	}
	if err := cordon(b); err != nil {
		t.Fatal(err)
	}
	// The controller learns of the cordon from the broker's next heartbeat.
	kit.Eventually(t, func() error {
		if known := n.Image().Broker(1).CordonedDirs; len(known) != 1 || known[0] != n.storage.dirs.Cordoned()[0] {
			return fmt.Errorf("the controller knows the cordoned directories %v", known)
		}
		return nil
	})
	if _, err := adm.CreateTopic(ctx, 4, 1, nil, "second"); err != nil {
		t.Fatal(err)
	}
	if count(a, "second") != 4 || count(b, "second") != 0 || count(b, "first") != 4 {
		t.Errorf("second: %d in a, %d in b; first: %d in b", count(a, "second"), count(b, "second"), count(b, "first"))
	}

	move := kmsg.NewPtrAlterReplicaLogDirsRequest()
	move.Dirs = []kmsg.AlterReplicaLogDirsRequestDir{
		{Dir: b, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: "second", Partitions: []int32{0}}}},
	}
	if code := at[*kmsg.AlterReplicaLogDirsResponse](t, c, 2, move).
		Topics[0].Partitions[0].ErrorCode; code != kerr.InvalidReplicaAssignment.Code {
		t.Errorf("a move to a cordoned directory: %v", kerr.ErrorForCode(code))
	}
	for _, dir := range at[*kmsg.DescribeLogDirsResponse](t, c, 5, kmsg.NewPtrDescribeLogDirsRequest()).Dirs {
		if dir.IsCordoned != (dir.Dir == b) {
			t.Errorf("%s: cordoned is %v", dir.Dir, dir.IsCordoned)
		}
	}

	if err := cordon("*"); err != nil {
		t.Fatal(err)
	}
	// Retry until the broker's next heartbeat has told the controller about the cordon.
	for {
		_, err := adm.ValidateCreateTopics(ctx, 1, 1, nil, "third")
		if ctx.Err() != nil {
			t.Fatal("the controller still places replicas on this broker")
		}
		res, _ := adm.ValidateCreateTopics(ctx, 1, 1, nil, "third")
		if r := res["third"]; err != nil || r.Err != nil {
			if !errors.Is(r.Err, kerr.InvalidReplicationFactor) {
				t.Errorf("%v, %v: %s", err, r.Err, r.ErrMessage)
			}
			break
		}
	}
	if _, err := os.Stat(filepath.Join(a, "third-0")); err == nil {
		t.Error("the topic was created")
	}
}

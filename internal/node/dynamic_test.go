package node

import (
	"fmt"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/controller/journal"
	"gregor/internal/node/format"
	"gregor/internal/protocol/ident"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
)

// A dynamic quorum (KIP-853) starts with one voter. Two more controllers start as observers, and
// are then added as voters. The quorum must keep working without the first controller.
func TestDynamicQuorumOutlivesItsFirstVoter(t *testing.T) {
	t.Parallel()
	ctx := kit.Context(t)
	c := newCluster(t, 3, "controller.quorum.voters=")
	c.own = map[int][]string{}
	for id := 1; id <= 3; id++ {
		c.own[id] = []string{fmt.Sprintf("controller.quorum.bootstrap.servers=127.0.0.1:%d,127.0.0.1:%d", c.ports[0], c.ports[1])}
		m := map[string]string{}
		if err := config.Override(m, c.props(id)); err != nil {
			t.Fatal(err)
		}
		v := values(t, m)
		var voters []format.InitialVoter
		if id == 1 {
			voters = []format.InitialVoter{{ID: 1, Host: "127.0.0.1", Port: uint16(c.ports[0]), DirectoryID: ident.NewUUID()}}
		}
		if err := format.Directory(vfs.OS{}, v, v.MetadataDir(), "dynamic", int32(id), voters, nil); err != nil {
			t.Fatal(err)
		}
	}
	c.run()
	status := func() journal.QuorumState { return c.nodes[0].plane.Journal().(journal.Quorum).Describe() }
	if s := status(); s.Leader != 1 || len(s.Voters) != 1 || s.KRaftVersion != 1 {
		t.Fatalf("the quorum is %+v", s)
	}
	for id := int32(2); id <= 3; id++ {
		n := c.nodes[id-1]
		voter := journal.Voter{
			ID: id, DirectoryID: n.member.DirectoryID(), Endpoints: []journal.Endpoint{
				{Name: "CONTROLLER", Host: "127.0.0.1", Port: uint16(c.ports[id-1])},
			},
		}
		if err := c.nodes[0].plane.Journal().(journal.Quorum).ChangeVoters(ctx, journal.VoterChange{Add: &voter}); err != nil {
			t.Fatalf("adding %d: %v", id, err)
		}
	}
	if s := status(); len(s.Voters) != 3 {
		t.Fatalf("the quorum is %+v", s)
	}
	c.stop(1)
	adm := kadm.NewClient(c.client())
	if _, err := adm.CreateTopic(ctx, 1, 2, nil, "t"); err != nil {
		t.Error(err)
	}
	began := time.Now()
	c.run()
	t.Logf("node 1 had restarted after %v", time.Since(began).Round(time.Millisecond))
	if s := status(); len(s.Voters) != 3 || s.Leader == -1 {
		t.Errorf("the quorum is %+v", s)
	}
}

// As in Apache Kafka's sample configuration, controller.quorum.bootstrap.servers lists only the
// node itself. With an empty log directory, the node must create a new cluster. After a restart it
// must have the same cluster id and topics.
func TestOwnBootstrapAddressStartsACluster(t *testing.T) {
	t.Parallel()
	ctx := kit.Context(t)
	c := newCluster(t, 1, "controller.quorum.voters=")
	c.own = map[int][]string{
		1: {fmt.Sprintf("controller.quorum.bootstrap.servers=127.0.0.1:%d", c.ports[0]), "offsets.topic.replication.factor=1"},
	}
	c.run()
	id := c.nodes[0].ClusterID()
	if s := c.nodes[0].plane.Journal().(journal.Quorum).Describe(); s.Leader != 1 || len(s.Voters) != 1 || s.KRaftVersion != 1 {
		t.Fatalf("the quorum is %+v", s)
	}
	if _, err := kadm.NewClient(c.client()).CreateTopic(ctx, 1, 1, nil, "t"); err != nil {
		t.Error(err)
	}
	c.stop(1)
	c.run()
	if again := c.nodes[0].ClusterID(); again != id {
		t.Errorf("the cluster id changed from %s to %s", id, again)
	}
	topics, err := kadm.NewClient(c.client()).ListTopics(ctx, "t")
	if err != nil || topics.Error() != nil {
		t.Errorf("the topic is gone: %v, %v", err, topics.Error())
	}
}

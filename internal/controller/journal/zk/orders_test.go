package zk

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/metadata"
	"gregor/test/kit"

	gozk "github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const deleteT = deleteTopicsPath + "/t"

var errEnded = errors.New("the controller has ended")

// desk is a fixture that processes, step by step, the admin requests that tools write to ZooKeeper.
// Its fake controller only records the requests. In its metadata, topic "t" is being reassigned.
type desk struct {
	*cluster
	orders *orders
	// asked records the requests to the controller. A topic deletion adds the first byte of the
	// topic id, and a reassignment adds the target replicas.
	asked  []any
	askErr error
	onAsk  func()
	sizes  []int // the partition count of each reassignment or election request

	deletions     *deleteOrders
	elections     *electOrders
	reassignments *reassignOrders
}

func newDesk(t *testing.T) *desk {
	t.Parallel()
	w := newWorld(t)
	d := &desk{cluster: w.leader(w.join(1)).mirrored()}
	d.createT(1)
	d.replaceController(promptBroker)
	return d
}

func (d *desk) replaceController(awaitBroker func(context.Context, time.Duration) error) {
	d.replaceMirror(awaitBroker)
	d.orders = &orders{m: d.mirror, controller: d.ask, f: d.engine.leading(), trusted: true}
	d.deletions = &deleteOrders{orders: d.orders}
	d.elections = &electOrders{orders: d.orders}
	d.reassignments = &reassignOrders{orders: d.orders}
}

func (d *desk) createT(id byte) {
	d.apply(&metadata.TopicRecord{Name: "t", TopicID: metadata.UUID{id}},
		&metadata.PartitionRecord{
			TopicID: metadata.UUID{id}, Replicas: []int32{1, 2}, ISR: []int32{1},
			AddingReplicas: []int32{2}, RemovingReplicas: []int32{1}, Leader: 1,
		})
	d.settle()
}

func (d *desk) ask(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	if d.onAsk != nil {
		d.onAsk()
	}
	switch req := req.(type) {
	case *kmsg.DeleteTopicsRequest:
		for _, t := range req.Topics {
			d.asked = append(d.asked, t.TopicID[0])
		}
	case *kmsg.AlterPartitionAssignmentsRequest:
		d.asked = append(d.asked, req.Topics[0].Partitions[0].Replicas)
		d.sizes = append(d.sizes, len(req.Topics))
	case *kmsg.ElectLeadersRequest:
		d.sizes = append(d.sizes, len(req.Topics[0].Partitions))
		if d.askErr != nil {
			return &kmsg.ElectLeadersResponse{ErrorCode: kerr.NotController.Code}, nil
		}
	}
	return req.ResponseKind(), d.askErr
}

// order creates an admin request znode, as a tool would. It uses the controller's ZooKeeper
// session, so that the controller's next read is certain to see the znode.
func (d *desk) order(p, data string, permissions int32) {
	d.t.Helper()
	_, err := d.orders.f.s.conn.Create(d.path(p), []byte(data), 0, gozk.WorldACL(permissions))
	d.succeeds(err)
}

func (d *desk) deleteTopics(want error) {
	d.t.Helper()
	d.carryOut(d.deletions, want)
}

func (d *desk) carryOut(kind orderKind, want error) {
	d.t.Helper()
	if err := kind.carryOut(); !errors.Is(err, want) {
		d.t.Fatalf("got the error %v, want %v", err, want)
	}
}

// stuckOrder creates an admin request znode that the controller can neither change nor delete. The
// znode has no write permission, and it has a child, which blocks deletion until the test removes
// it.
func (d *desk) stuckOrder(p, data string) {
	d.t.Helper()
	d.order(p, data, gozk.PermAll&^gozk.PermWrite)
	d.order(p+"/child", "", gozk.PermAll)
}

func (d *desk) withdraw(p string) {
	d.t.Helper()
	d.succeeds(d.orders.f.deleteAll(d.t.Context(), []string{p}))
}

func (d *desk) awaitGone(p string) {
	d.t.Helper()
	kit.Until(d.t, p+" is gone", func() bool {
		stat, err := d.orders.f.s.exists(d.t.Context(), p)
		return stat == nil && err == nil
	})
}

func (w *world) awaitLogged(text string) {
	w.t.Helper()
	kit.Until(w.t, "the log has "+text, func() bool { return strings.Contains(w.logged.String(), text) })
}

func (d *desk) awaitConfirmations(running int) {
	d.t.Helper()
	kit.Until(d.t, fmt.Sprintf("%d confirmations are running", running), func() bool {
		got := 0
		for range d.mirror.confirming.Range {
			got++
		}
		return got == running
	})
}

// want waits until the znodes of all finished admin requests are deleted. It then checks which
// requests the controller has received, and whether the znode at path p still exists.
func (d *desk) want(asked, p string, stays bool) {
	d.t.Helper()
	d.awaitConfirmations(0)
	d.wantNow(asked, p, stays)
}

func (d *desk) wantNow(asked, p string, stays bool) {
	d.t.Helper()
	stat, err := d.orders.f.s.exists(d.t.Context(), p)
	d.succeeds(err)
	if got := fmt.Sprint(d.asked); got != asked || (stat != nil) != stays {
		d.t.Errorf("got the requests %s and stays=%t, want %s and %t", got, stat != nil, asked, stays)
	}
}

func TestOrderSparesANewerTopic(t *testing.T) {
	t.Parallel()
	for name, permissions := range map[string]int32{"open": gozk.PermAll, "read-only": gozk.PermRead, "write-only": gozk.PermWrite} {
		t.Run(name, func(t *testing.T) {
			d := newDesk(t)
			d.order(deleteT, "", permissions)
			d.askErr = errEnded
			d.deleteTopics(errEnded)
			d.apply(&metadata.RemoveTopicRecord{TopicID: metadata.UUID{1}})
			d.createT(2)
			d.replaceController(promptBroker)
			d.askErr = nil
			d.deleteTopics(nil)
			d.want("[1]", deleteT, false)
		})
	}
}

func TestOrderIsRepeatedForTheSameTopic(t *testing.T) {
	d := newDesk(t)
	d.order(deleteT, "", gozk.PermAll)
	d.askErr = errEnded
	d.deleteTopics(errEnded)
	d.askErr = nil
	d.deleteTopics(nil)
	d.want("[1 1]", deleteT, false)
}

func TestOrderSparesARestoredTopic(t *testing.T) {
	d := newDesk(t)
	d.order(deleteT, "", gozk.PermAll)
	d.askErr = errEnded
	d.deleteTopics(errEnded)
	d.apply(&metadata.RemoveTopicRecord{TopicID: metadata.UUID{1}, DeletedMs: 1, ExpiresMs: 9})
	d.apply(&metadata.TopicRecord{Name: "t", TopicID: metadata.UUID{1}, FormerName: new("t"), RestoredMs: 2})
	d.replaceController(promptBroker)
	d.askErr = nil
	d.deleteTopics(nil)
	d.want("[1]", deleteT, false)

	d.order(deleteT, "", gozk.PermAll)
	d.deleteTopics(nil)
	d.want("[1 1]", deleteT, false)
}

func TestEmptiedOrderIsNotRepeated(t *testing.T) {
	d := newDesk(t)
	d.order(deleteT, "", gozk.PermAll)
	d.replaceController(make(hungBroker).await)
	d.deleteTopics(nil)
	d.wantNow("[1]", deleteT, true)
	d.replaceController(promptBroker)
	d.deleteTopics(nil)
	d.want("[1]", deleteT, false)
}

func TestStuckOrderSparesANewerTopic(t *testing.T) {
	d := newDesk(t)
	d.stuckOrder(deleteT, "")
	d.order(deleteTopicsPath+"/other", "", gozk.PermAll)
	d.deleteTopics(gozk.ErrNotEmpty)
	d.want("[]", deleteTopicsPath+"/other", false)
	d.apply(&metadata.RemoveTopicRecord{TopicID: metadata.UUID{1}})
	d.createT(2)
	d.replaceController(promptBroker)
	d.deleteTopics(gozk.ErrNotEmpty)
	d.withdraw(deleteT + "/child")
	d.deleteTopics(nil)
	d.want("[]", deleteT, false)
	d.deleteTopics(nil)
	d.want("[]", bindingsPath+"/t", false)
}

func TestOrderThatReplacesAStuckOneCounts(t *testing.T) {
	d := newDesk(t)
	d.stuckOrder(deleteT, "")
	d.deleteTopics(gozk.ErrNotEmpty)
	d.apply(&metadata.RemoveTopicRecord{TopicID: metadata.UUID{1}})
	d.createT(2)
	d.succeeds(d.orders.f.deleteWithChildren(t.Context(), deleteT))
	d.order(deleteT, "", gozk.PermAll)
	d.deleteTopics(nil)
	d.want("[2]", deleteT, false)
}

func TestOrderEndsWhenItsPartitionGetsAnotherTarget(t *testing.T) {
	d := newDesk(t)
	d.order(reassignPath, `{"partitions":[{"topic":"t","replicas":[2]}]}`, gozk.PermAll)
	d.carryOut(d.reassignments, nil)
	d.want("[[2]]", reassignPath, true)
	change := metadata.NewPartitionChangeRecord()
	change.TopicID, change.PartitionID = metadata.UUID{1}, 0
	change.Replicas, change.AddingReplicas = []int32{3, 1}, []int32{3}
	d.apply(change)
	if !d.reassignments.isDue() {
		t.Error("the other target is not noticed")
	}
	d.carryOut(d.reassignments, nil)
	d.want("[[2]]", reassignPath, false)
}

// finishedMove is the content of a reassignment znode. The metadata of these tests never shows its
// partition as being reassigned, so the reassignment counts as finished at once.
const finishedMove = `{"partitions":[{"topic":"u","replicas":[3]}]}`

func TestStuckOrderCountsOnce(t *testing.T) {
	d := newDesk(t)
	for p, kind := range map[string]orderKind{electPath: d.elections, reassignPath: d.reassignments} {
		d.sizes = nil
		d.stuckOrder(p, finishedMove)
		d.carryOut(kind, gozk.ErrNotEmpty)
		d.withdraw(p + "/child")
		d.carryOut(kind, nil)
		if len(d.sizes) != 1 {
			t.Errorf("%s was carried out %d times", p, len(d.sizes))
		}
	}
}

func TestOrderOfAnElectionStaysForTheNextController(t *testing.T) {
	d := newDesk(t)
	d.order(electPath, finishedMove, gozk.PermAll)
	d.askErr = errEnded
	d.carryOut(d.elections, kerr.NotController)
	d.want("[]", electPath, true)
}

func TestOrderChangesTheTargetOfAReassignment(t *testing.T) {
	d := newDesk(t)
	for _, target := range []int{2, 2, 3, 2} {
		d.withdraw(reassignPath)
		d.order(reassignPath, fmt.Sprintf(`{"partitions":[{"topic":"t","replicas":[%d]}]}`, target), gozk.PermAll)
		d.carryOut(d.reassignments, nil)
	}
	d.want("[[2] [3] [2]]", reassignPath, true)
}

func TestReadOnlyOrderLosesItsFinishedPartitions(t *testing.T) {
	d := newDesk(t)
	d.order(reassignPath, `{"partitions":[{"topic":"u","replicas":[3]},{"topic":"t","replicas":[2]}]}`, gozk.PermRead)
	d.carryOut(d.reassignments, nil)
	d.replaceController(promptBroker)
	d.carryOut(d.reassignments, nil)
	d.want("[[3] [2]]", reassignPath, true)
}

func TestOrderThatReplacesARunningOneCounts(t *testing.T) {
	d := newDesk(t)
	d.order(reassignPath, finishedMove, gozk.PermAll)
	d.onAsk = func() {
		d.onAsk = nil
		d.withdraw(reassignPath)
		d.order(reassignPath, finishedMove, gozk.PermAll)
	}
	d.carryOut(d.reassignments, nil)
	d.carryOut(d.reassignments, nil)
	d.want("[[3] [3]]", reassignPath, false)
}

func TestLargeOrderIsSplit(t *testing.T) {
	d := newDesk(t)
	var list orderList
	for i := range int32(maxPerRequest + 1) {
		list.Partitions = append(list.Partitions, ordered{Topic: "u", Partition: i})
	}
	data, err := json.Marshal(list)
	d.succeeds(err)
	for p, kind := range map[string]orderKind{electPath: d.elections, reassignPath: d.reassignments} {
		d.sizes = nil
		d.order(p, string(data), gozk.PermAll)
		d.carryOut(kind, nil)
		if want := []int{maxPerRequest, 1}; !slices.Equal(d.sizes, want) {
			t.Errorf("%s: got requests with %v partitions, want %v", p, d.sizes, want)
		}
	}
}

// The controller must keep executing the admin requests in ZooKeeper after two operator errors:
// deleting /admin/delete_topics, and creating a request znode that the controller cannot read.
func TestOrdersGoOnAfterSlips(t *testing.T) {
	d := newDesk(t)
	d.settle()
	d.withdraw(deleteTopicsPath)
	d.mirror.RunOrders(func(_ context.Context, req kmsg.Request) (kmsg.Response, error) { return req.ResponseKind(), nil })
	carriedOut := func(p string) {
		t.Helper()
		d.order(p, finishedMove, gozk.PermAll)
		d.awaitGone(p)
	}
	carriedOut(reassignPath)
	d.order(electPath, "", gozk.PermWrite)
	d.awaitLogged(electPath)
	carriedOut(reassignPath)
	d.withdraw(electPath)
	carriedOut(electPath)
	kit.Eventually(t, func() error {
		_, err := d.orders.f.s.get(t.Context(), deleteTopicsPath)
		return err
	})
	carriedOut(deleteT)
}

// The ACL of /admin/delete_topics first admits only the cluster's owner, and the controller
// executes a deletion request below it. Then the ACL changes to let everybody write. The controller
// must discard the next request without executing it.
func TestOrdersBelowAnOpenParentAreDropped(t *testing.T) {
	t.Parallel()
	w := worldWithLogins(t)
	d := &desk{cluster: w.leader(w.joinAsKafka(1)).mirrored()}
	d.createT(1)
	d.replaceController(promptBroker)
	for _, acl := range [][]gozk.ACL{kafkaOwns, openACL} {
		_, err := d.orders.f.s.setACL(t.Context(), deleteTopicsPath, acl)
		d.succeeds(err)
		d.order(deleteT, "", gozk.PermAll)
		_, err = d.orders.step(d.deletions, nil)
		d.succeeds(err)
		d.want("[1]", deleteT, false)
	}
}

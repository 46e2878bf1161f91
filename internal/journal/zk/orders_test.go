package zk

import (
	"context"
	"errors"
	"fmt"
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

// desk carries out orders step by step. Its controller notes what it is asked, and changes nothing. The topic t is being reassigned.
type desk struct {
	*cluster
	orders *orders
	asked  []any // first bytes of the ids of deleted topics, and targets of reassignments
	askErr error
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
	d.orders = &orders{m: d.mirror, ask: d.ask, f: d.engine.leading(), started: map[string]bool{}, trusted: true}
}

func (d *desk) createT(id byte) {
	d.apply(&metadata.TopicRecord{Name: "t", TopicID: metadata.UUID{id}},
		&metadata.PartitionRecord{TopicID: metadata.UUID{id}, Replicas: []int32{1, 2}, ISR: []int32{1}, AddingReplicas: []int32{2}, Leader: 1})
	d.settle()
}

func (d *desk) ask(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	switch req := req.(type) {
	case *kmsg.DeleteTopicsRequest:
		for _, t := range req.Topics {
			d.asked = append(d.asked, t.TopicID[0])
		}
	case *kmsg.AlterPartitionAssignmentsRequest:
		d.asked = append(d.asked, req.Topics[0].Partitions[0].Replicas)
	case *kmsg.ElectLeadersRequest:
		return &kmsg.ElectLeadersResponse{ErrorCode: kerr.NotController.Code}, nil
	}
	return req.ResponseKind(), d.askErr
}

// order uses the controller's session, so that the next step sees the znode on any server.
func (d *desk) order(p, data string, permissions int32) {
	d.t.Helper()
	_, err := d.orders.f.s.conn.Create(d.path(p), []byte(data), 0, gozk.WorldACL(permissions))
	d.succeeds(err)
}

func (d *desk) deleteTopics(want error) {
	d.t.Helper()
	if watch, err := d.orders.deleteTopics(); !errors.Is(err, want) || err == nil && watch == nil {
		d.t.Fatalf("got the error %v and the watch %v, want the error %v", err, watch, want)
	}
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

// want is wantNow after all confirmations.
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
	d.replaceController(make(hungBroker).await)
	d.deleteTopics(nil)
	d.wantNow("[1]", deleteT, true)
	d.replaceController(promptBroker)
	d.deleteTopics(nil)
	d.want("[1]", deleteT, false)
}

func TestOrderCountsAtMostOnce(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		permissions int32
		child       bool
		asked       string
	}{
		"read-only":              {gozk.PermRead, false, "[1]"},
		"write-only":             {gozk.PermWrite, false, "[1]"},
		"with a child":           {gozk.PermAll, true, "[1]"},
		"read-only with a child": {gozk.PermRead | gozk.PermCreate | gozk.PermDelete, true, "[]"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDesk(t)
			d.order(deleteT, "", test.permissions)
			if test.child {
				d.order(deleteT+"/child", "", gozk.PermAll)
			}
			d.deleteTopics(nil)
			d.deleteTopics(nil)
			d.want(test.asked, deleteT, test.child)
		})
	}
}

func TestOrderOfAnElectionStaysForTheNextController(t *testing.T) {
	d := newDesk(t)
	d.order(electPath, `{"partitions":[{"topic":"t"}]}`, gozk.PermAll)
	if _, err := d.orders.elect(); !errors.Is(err, kerr.NotController) {
		t.Errorf("got %v, want NOT_CONTROLLER", err)
	}
	d.want("[]", electPath, true)
}

func TestOrderChangesTheTargetOfAReassignment(t *testing.T) {
	d := newDesk(t)
	for _, target := range []int{2, 2, 3, 2} {
		d.succeeds(d.orders.f.deleteAll(t.Context(), []string{reassignPath}))
		d.order(reassignPath, fmt.Sprintf(`{"partitions":[{"topic":"t","replicas":[%d]}]}`, target), gozk.PermAll)
		_, _, err := d.orders.reassign(true)
		d.succeeds(err)
	}
	d.want("[[2] [3] [2]]", reassignPath, true)
}

package zk

import (
	"context"
	"testing"
	"time"

	"gregor/test/kit"

	gozk "github.com/go-zookeeper/zk"
)

func promptBroker(context.Context, time.Duration) error { return nil }

// hungBroker is a fake broker whose await method blocks. Each call sends a function on the channel,
// and the test calls that function to unblock it.
type hungBroker chan func()

func (b hungBroker) await(ctx context.Context, _ time.Duration) error {
	wait, end := context.WithCancel(ctx)
	defer end()
	select {
	case b <- end:
	case <-ctx.Done():
	}
	<-wait.Done()
	return ctx.Err()
}

func (b hungBroker) nextWait(t *testing.T) (end func()) {
	t.Helper()
	select {
	case end = <-b:
	case <-kit.Context(t).Done():
		t.Fatal("no further request waits for the broker")
	}
	return end
}

func (d *desk) renew(p string) {
	d.t.Helper()
	d.succeeds(d.orders.f.write(d.t.Context(), d.orders.f.s.set(p, nil, anyVersion)))
}

// After the controller executes an admin request from ZooKeeper, it waits for its local broker to
// apply the change. Here that broker hangs. The wait must not delay other requests, and a request
// that is written again must be executed again.
func TestOrdersBesideAHungBroker(t *testing.T) {
	d := newDesk(t)
	broker := make(hungBroker)
	d.replaceController(broker.await)
	d.mirror.RunOrders(d.ask)
	d.order(electPath, "no JSON", gozk.PermAll)
	endElection := broker.nextWait(t)
	d.order(deleteT, "", gozk.PermAll)
	endDeletion := broker.nextWait(t)
	d.renew(deleteT)
	endRenewed := broker.nextWait(t)
	d.wantNow("[1 1]", deleteT, true)
	endDeletion()
	endRenewed()
	endElection()
	d.awaitGone(deleteT)
	d.awaitGone(electPath)
}

func TestEachOrderInAZnodeHasItsOwnWait(t *testing.T) {
	d := newDesk(t)
	broker := make(hungBroker)
	d.replaceController(broker.await)
	d.order(deleteT, "", gozk.PermAll)
	d.deleteTopics(nil)
	endFirst := broker.nextWait(t)
	d.deleteTopics(nil) // reading the finished request again must not start another wait
	d.renew(deleteT)
	d.deleteTopics(nil)
	endSecond := broker.nextWait(t)
	endFirst()
	d.awaitConfirmations(1)
	d.wantNow("[1 1]", deleteT, true)
	endSecond()
	d.want("[1 1]", deleteT, false)
}

func TestRefusedConfirmationIsRepeated(t *testing.T) {
	d := newDesk(t)
	d.order(deleteT, "", gozk.PermAll)
	d.order(deleteT+"/child", "", gozk.PermAll)
	d.deleteTopics(nil)
	d.awaitLogged("cannot remove a finished request")
	d.deleteTopics(nil)
	d.withdraw(deleteT + "/child")
	d.want("[1]", deleteT, false)
}

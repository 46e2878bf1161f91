package zk

import (
	"slices"
	"testing"
	"time"

	gozk "github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// deleteByRequest deletes the user's credential of SCRAM-SHA-512. The channel is closed with the answer.
func (c changes) deleteByRequest() <-chan struct{} {
	answered := make(chan struct{})
	req := &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "ann"}}}
	handle := func(done func(kmsg.Response)) {
		c.apply(deletionOf512)
		done(nil)
	}
	c.mirror.InOrderWithTools(req, handle, func(kmsg.Response) { close(answered) })
	return answered
}

// holdMirror stops the goroutine of the mirror, so that the test takes its steps.
func (c changes) holdMirror() {
	c.mirror.Close()
	c.mirror.ctx = c.t.Context()
	c.mirror.wake = make(chan struct{}, 1)
}

func TestRequestFollowsAnEarlierAnnouncement(t *testing.T) {
	c := newCopiedUser(t)
	c.holdMirror()
	c.byApachesTool(map[string]string{sha256Name: credential("first"), sha512Name: credential("new")})
	answered := c.deleteByRequest()
	<-c.mirror.wake
	c.mirror.step()
	<-answered
	c.mirror.step()
	c.awaitUser("first", "")
}

func TestRequestWaitsForNoOtherUser(t *testing.T) {
	c := newCopiedUser(t)
	c.holdMirror()
	c.announce("users/bob")
	start := time.Now()
	<-c.deleteByRequest()
	if time.Since(start) < briefWait {
		t.Error("the answer has not waited for the copy")
	}
}

func TestRequestWaitsForNoStuckAnnouncement(t *testing.T) {
	r := newProtectedRoot(t)
	r.changes().inLog(2, "deleted")
	r.mirror.Close()
	r.order(changePrefix+"0", `{"version":2,"entity_path":"users/ann"}`, gozk.PermAll)
	r.lock(changePrefix+"0", gozk.PermRead)
	r.changes().applyAll()
	<-r.changes().deleteByRequest()
	if got := settingsOf(r.mirror.currentImage(), annsPath); len(got) > 0 {
		t.Errorf("the user has %v", got)
	}
}

func TestRequestsForOneUserKeepTheirOrder(t *testing.T) {
	c := newCopiedUser(t)
	const requests = 100
	req := &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "ann"}, {Name: "ann"}}}
	handled := make(chan int, requests)
	for i := range requests {
		handle := func(done func(kmsg.Response)) {
			handled <- i
			done(nil)
		}
		c.mirror.InOrderWithTools(req, handle, func(kmsg.Response) {})
	}
	for want := range requests {
		if got := <-handled; got != want {
			t.Fatalf("request %d comes in place of %d", got, want)
		}
	}
}

func TestEntitiesOfRequests(t *testing.T) {
	const broker, topic = kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeTopic
	for want, req := range map[string]kmsg.Request{
		"/config/users/a%20b":       &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{{Name: "a b"}}},
		"/config/brokers/<default>": &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: broker}, {ResourceType: topic}}},
		"/config/brokers/1":         &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: broker, ResourceName: "1"}}},
	} {
		if got := entitiesOf(req); !slices.Equal(got, []string{want}) {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}

package zk

import (
	"slices"
	"testing"
	"time"

	"gregor/test/kit"

	gozk "github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// deleteByRequest tries to delete the user's credential of SCRAM-SHA-512. It returns false if the request is put off.
func (c changes) deleteByRequest() bool {
	handled := make(chan bool, 1)
	c.mirror.InOrderWithTools(ClientRequest{
		Body: &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "ann"}}},
		Handle: func(answer func(kmsg.Response)) {
			c.apply(deletionOf512)
			answer(nil)
		},
		Answer: func(kmsg.Response) { handled <- true },
		PutOff: func() { handled <- false },
	})
	return <-handled
}

// holdMirror stops the goroutine of the mirror, so that the test takes its steps.
func (c changes) holdMirror() {
	c.mirror.Close()
	c.mirror.ctx = c.t.Context()
}

func TestRequestFollowsAnEarlierAnnouncement(t *testing.T) {
	c := newCopiedUser(t)
	c.holdMirror()
	c.byApachesTool(map[string]string{sha256Name: credential("first"), sha512Name: credential("new")})
	c.mirror.applying.pauseEnds = time.After(time.Hour)
	if c.deleteByRequest() {
		t.Fatal("the request overtakes the announcement")
	}
	c.mirror.step()
	c.awaitUser("first", "new")
	if !c.deleteByRequest() {
		t.Fatal("the request is still put off")
	}
	c.mirror.step()
	c.awaitUser("first", "")
}

func TestRequestWaitsForNoOtherUser(t *testing.T) {
	c := newCopiedUser(t)
	c.holdMirror()
	c.announce("users/bob")
	start := time.Now()
	if !c.deleteByRequest() {
		t.Fatal("the request is put off")
	}
	if time.Since(start) < copyWait {
		t.Error("the answer has not waited for the copy")
	}
	c.before(changePrefix, func() { t.Error("the other user's announcement is read again") })
	c.mirror.findAnnounced(subtrees{annsPath: true})
}

func TestRequestWaitsForNoStuckAnnouncement(t *testing.T) {
	r := newProtectedRoot(t)
	r.changes().inLog(2, "deleted")
	r.mirror.Close()
	r.order(changePrefix+"0", `{"version":2,"entity_path":"users/ann"}`, gozk.PermAll)
	r.lock(changePrefix+"0", gozk.PermRead)
	r.changes().applyAll()
	kit.Until(t, "the request is handled", r.changes().deleteByRequest)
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
		c.mirror.InOrderWithTools(ClientRequest{Body: req, Handle: handle, Answer: func(kmsg.Response) {}})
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

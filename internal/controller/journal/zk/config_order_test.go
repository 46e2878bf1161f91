package zk

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// deletionsOf returns a request that deletes credentials of SCRAM-SHA-512.
func deletionsOf(users ...string) kmsg.Request {
	req := &kmsg.AlterUserSCRAMCredentialsRequest{}
	for _, user := range users {
		req.Deletions = append(req.Deletions, kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: user, Mechanism: 2})
	}
	return req
}

func answerForAnn(code *kerr.Error) kmsg.Response {
	return &kmsg.AlterUserSCRAMCredentialsResponse{
		Results: []kmsg.AlterUserSCRAMCredentialsResponseResult{{User: "ann", ErrorCode: code.Code}},
	}
}

// send passes an admin request through the Mirror. The handle function acts as the controller. The
// returned channel receives nil when the request is answered, or the error if the Mirror rejects
// it.
func (c changes) send(req kmsg.Request, handle func() kmsg.Response) <-chan error {
	result := make(chan error, 1)
	c.mirror.InOrderWithTools(ClientRequest{
		Body:   req,
		Handle: func(answer func(kmsg.Response)) { answer(handle()) },
		Answer: func(kmsg.Response) { result <- nil },
		Refuse: func(code *kerr.Error, _ string) { result <- code },
	})
	return result
}

// deleteByRequest sends an admin request that deletes the SCRAM-SHA-512 credential of user "ann".
// The given functions run after the deletion, but before the controller responds.
func (c changes) deleteByRequest(more ...func()) {
	c.succeeds(<-c.send(deletionsOf("ann"), func() kmsg.Response {
		if c.mirror.currentImage().ScramCredential(2, "ann") == nil {
			return answerForAnn(kerr.ResourceNotFound)
		}
		c.apply(deletionOf512)
		for _, f := range more {
			f()
		}
		return nil
	}))
}

// holdMirror stops the Mirror's background goroutine, so that the test can run the Mirror step by
// step.
func (c changes) holdMirror() {
	c.mirror.Close()
	c.mirror.ctx = c.t.Context()
}

func TestRequestOvertakesNoOtherUser(t *testing.T) {
	c := newCopiedUser(t)
	c.holdMirror()
	c.announce("users/bob")
	c.before(overtakenPath, func() { t.Error("the request overtakes") })
	start := time.Now()
	c.deleteByRequest()
	if time.Since(start) < passWait {
		t.Error("the answer has not waited for the copy")
	}
}

func TestRequestGivesAnAnnouncementAMoment(t *testing.T) {
	c := newCopiedUser(t)
	c.holdMirror()
	c.announce("users/ann")
	start := time.Now()
	c.deleteByRequest(func() {
		if time.Since(start) < passWait || !c.mirror.pass.endsPause {
			t.Error("the mirror has had no chance to apply the announcement")
		}
	})
}

func TestRequestsForOneUserKeepTheirOrder(t *testing.T) {
	c := newCopiedUser(t)
	const requests = 100
	handled := make(chan int, requests)
	for i := range requests {
		c.send(deletionsOf("ann"), func() kmsg.Response {
			handled <- i
			return nil
		})
	}
	for want := range requests {
		if got := <-handled; got != want {
			t.Fatalf("request %d comes in place of %d", got, want)
		}
	}
}

func TestFewRequestsOvertakeIfZooKeeperIsSlow(t *testing.T) {
	c := newCopiedUser(t)
	c.holdMirror()
	var users []string
	for i := range 15 * fewEntities {
		users = append(users, fmt.Sprint("slow", i))
	}
	for range manyAnnouncements + 1 {
		c.announce("users/bob")
	}
	c.link.judge(func(frame []byte) verdict {
		if bytes.Contains(frame, []byte("slow")) {
			time.Sleep(readingWait / 100)
		}
		return deliver
	})
	// The first request blocks the queue until all other requests are queued behind it.
	full := make(chan struct{})
	var results []<-chan error
	served := c.send(deletionsOf("bob"), func() kmsg.Response {
		for some := range slices.Chunk(users, fewEntities-1) {
			results = append(results, c.send(deletionsOf(some...), func() kmsg.Response { return nil }))
		}
		close(full)
		return nil
	})
	<-full
	c.deleteByRequest()
	c.succeeds(errors.Join(<-served, <-results[0]))
	for _, result := range results[1:] {
		if err := <-result; err != kerr.RequestTimedOut {
			t.Errorf("got the error %v", err)
		}
	}
}

func TestOnlyAcceptedSettingsCountAsChanged(t *testing.T) {
	const broker, topic = kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeTopic
	replaced := []kmsg.AlterConfigsRequestResource{{ResourceType: broker}, {ResourceType: topic}, {ResourceType: broker, ResourceName: "2"}}
	key := []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "k"}}
	altered := []kmsg.IncrementalAlterConfigsRequestResource{
		{ResourceType: broker, ResourceName: "1", Configs: key}, {ResourceType: broker, Configs: key},
	}
	for _, test := range []struct {
		req  kmsg.Request
		resp kmsg.Response
		want entityKeys
	}{
		{deletionsOf("a b", "ann"), answerForAnn(kerr.DuplicateResource), entityKeys{"/config/users/a%20b": {sha512Name}}},
		{req: &kmsg.AlterConfigsRequest{Resources: replaced, ValidateOnly: true}},
		{req: &kmsg.IncrementalAlterConfigsRequest{Resources: altered, ValidateOnly: true}},
		{
			&kmsg.AlterConfigsRequest{Resources: replaced},
			&kmsg.AlterConfigsResponse{Resources: []kmsg.AlterConfigsResponseResource{2: {ErrorCode: kerr.InvalidConfig.Code}}},
			entityKeys{"/config/brokers/<default>": nil},
		},
		{
			&kmsg.IncrementalAlterConfigsRequest{Resources: altered},
			&kmsg.IncrementalAlterConfigsResponse{
				Resources: []kmsg.IncrementalAlterConfigsResponseResource{1: {ErrorCode: kerr.InvalidConfig.Code}},
			},
			entityKeys{"/config/brokers/1": {"k"}},
		},
	} {
		got := entityKeys{}
		got.addRequested(test.req, test.resp, nil)
		if !maps.EqualFunc(got, test.want, slices.Equal) {
			t.Errorf("got %v, want %v", got, test.want)
		}
	}
}

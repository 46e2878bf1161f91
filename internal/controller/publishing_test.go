package controller

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/controller/journal"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// hungPublisher accepts the first metadata image. It blocks on any later image until the resume
// channel is closed.
type hungPublisher struct {
	publications
	resume chan struct{}
}

func (p *hungPublisher) Publish(delta *metadata.Delta, image *metadata.Image) {
	if len(p.images) > 0 {
		<-p.resume
	}
	p.publications.Publish(delta, image)
}

func hangBroker(t *testing.T, c *Controller) *hungPublisher {
	t.Helper()
	p := &hungPublisher{resume: make(chan struct{})}
	if err := c.AddPublisher(t.Context(), p); err != nil {
		t.Fatal(err)
	}
	do[*kmsg.CreateTopicsResponse](t, c, createRequest("first"))
	synctest.Wait()
	return p
}

func heartbeatOf(epoch int64) *kmsg.BrokerHeartbeatRequest {
	return &kmsg.BrokerHeartbeatRequest{Version: 1, BrokerID: 1, BrokerEpoch: epoch, CurrentMetadataOffset: epoch}
}

func TestControllerWorksWhileItsBrokerHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, j := shell(t, map[string]string{"metadata.log.max.record.bytes.between.snapshots": "1000"})
		epoch := registerOne(t, c)
		p := hangBroker(t, c)
		j.depose()
		j.Campaign()
		for i := range 20 {
			time.Sleep(2 * time.Second)
			do[*kmsg.BrokerHeartbeatResponse](t, c, heartbeatOf(epoch))
			if err := codeOf(do[*kmsg.CreateTopicsResponse](t, c, createRequest(fmt.Sprint("t", i)))); err != nil {
				t.Errorf("got %v for a new topic", err)
			}
		}
		if got := c.Committed().Partition("first", 0).LeaderEpoch; got != 0 {
			t.Errorf("got leader epoch %d on a broker that sends heartbeats, want 0", got)
		}
		time.Sleep(12 * time.Second)
		synctest.Wait()
		if fenced := c.Committed().Broker(1).Fenced; !fenced || len(j.saved) == 0 || c.Image().NumTopics() > 0 {
			t.Errorf("got fenced=%t, %d snapshots and %d published topics, want true, some and none",
				fenced, len(j.saved), c.Image().NumTopics())
		}
		close(p.resume)
		synctest.Wait()
		if len(p.topics) != 22 || len(p.images) != 3 || c.Image() != c.Committed() {
			t.Errorf("the broker got %d images with the changes %q, want 3 with all topics", len(p.images), p.topics)
		}
	})
}

func TestAfterPublishedWaitsForTheBrokerUpToALimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := shell(t, nil)
		registerOne(t, c)
		p := hangBroker(t, c)
		began, took := time.Now(), make(chan time.Duration, 4)
		c.AfterPublished(time.Second, func() { took <- time.Since(began) })
		c.AfterPublished(time.Minute, func() { took <- time.Since(began) })
		time.Sleep(5 * time.Second)
		close(p.resume)
		time.Sleep(time.Hour)
		if got := fmt.Sprint(len(took), <-took, <-took); got != "2 1s 5s" {
			t.Errorf("got the calls %s, want 2 after 1s and 5s", got)
		}
	})
}

func TestSlowCommitEndsNoSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, j := shell(t, nil)
		epoch := registerOne(t, c)
		j.hold()
		c.Do(t.Context(), Caller{}, createRequest("a"), func(kmsg.Response) {})
		c.Do(t.Context(), Caller{}, heartbeatOf(epoch), func(kmsg.Response) {})
		time.Sleep(time.Minute)
		j.release()
		time.Sleep(8 * time.Second)
		if c.Committed().Broker(1).Fenced {
			t.Fatal("the broker is fenced for the time in which it has waited for the answer to its heartbeat")
		}
		time.Sleep(4 * time.Second)
		if !c.Committed().Broker(1).Fenced {
			t.Fatal("the broker is not fenced a session after that answer")
		}
	})
}

func TestBrokerSeesTheDeletionBeforeARestoreOfTheSameID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := shell(t, nil)
		registerOne(t, c)
		do[*kmsg.CreateTopicsResponse](t, c, createRequest("a"))
		p := &publications{c: c}
		if err := c.AddPublisher(t.Context(), p); err != nil {
			t.Fatal(err)
		}
		image := c.Committed()
		id := image.Topic("a").ID
		var batches []journal.Batch
		for i, r := range []metadata.Record{&metadata.RemoveTopicRecord{TopicID: id}, &metadata.TopicRecord{Name: "a", TopicID: id}} {
			offset := image.Offset() + 1 + int64(i)
			batches = append(batches, journal.Batch{
				Offset: offset, LastOffset: offset, Epoch: image.Epoch(), Values: encode(image, []metadata.Record{r}),
			})
		}
		c.loader.enqueue(batches)
		synctest.Wait()
		if got := fmt.Sprint(p.topics); got != "[created a deleted a created a]" {
			t.Errorf("the broker has seen %s", got)
		}
	})
}

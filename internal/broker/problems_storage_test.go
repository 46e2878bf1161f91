package broker

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/test/kit/problems"
)

// A broker has failed to create __consumer_offsets, and reports a health problem. Another broker
// then creates the topic. The problem must clear, even if no client asks the first broker again.
func TestMissingTopicOfACoordinatorIsNoProblemOnceItExists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		image := metadata.NewImage("c")
		b := &Broker{node: node{image: func() *metadata.Image { return image }}}
		for range 2 {
			b.failures.Note(health.InternalTopicMissing, ident.OffsetsTopic, "too few brokers")
			time.Sleep(20 * time.Second)
		}
		problems.Want(t, b.ReportProblems, "internal_topic_missing "+ident.OffsetsTopic)
		delta := metadata.NewDelta(image)
		if err := delta.Apply(&metadata.TopicRecord{Name: ident.OffsetsTopic, TopicID: topicID(ident.OffsetsTopic)}); err != nil {
			t.Fatal(err)
		}
		image = delta.Image(1, 1)
		problems.Want(t, b.ReportProblems)
	})
}

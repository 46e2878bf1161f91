package store

import (
	"fmt"
	"testing"

	"gregor/internal/broker/sequencer"
	"gregor/internal/metadata"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
)

var malformedContexts = []string{"orders", "a:b", ":.a", ":.:", ":.a:b"}

func TestAClientSavesIDsOnlyForTheNamesOfContexts(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.addTopic(testTopic)
		leader := NewLeader(c.broker(1).o.Cluster.(*Member), c.sequencer, nil)
		head := sequencer.Head{Step: sequencer.SaveIDs, TopicID: c.image.Topic(testTopic).ID}
		expect := func(want error, contexts ...string) {
			for _, context := range contexts {
				resp := leader.Serve(t.Context(), testTopic, &sequencer.Request{Head: head, Batch: fmt.Appendf(nil, "{%q:7}", context)})
				if got := kerr.ErrorForCode(resp.ErrorCode); got != want {
					t.Errorf("context %q: the error is %v, want %v", context, got, want)
				}
			}
		}
		expect(nil, "", ":.a:", ":..a:")
		expect(kerr.InvalidRequest, malformedContexts...)
		expect(kerr.InvalidRequest, metadata.SchemaID{}.AsSkipped().Context)
	})
}

func TestASavedIDOfAMalformedContextNeedsNoRepair(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.addTopic(testTopic)
		s := c.broker(1)
		for _, context := range malformedContexts {
			kit.Must(t, s.o.Cluster.SaveIDs(t.Context(), map[string]int32{context: 7}))
		}
		if repairs := s.current().Repairs(); len(repairs) > 0 {
			t.Errorf("the state needs %d repairs, want none", len(repairs))
		}
	})
}

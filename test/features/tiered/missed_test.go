package tiered

import (
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestTopicIsDeletedWhileAllBrokersAreDown(t *testing.T) {
	onlyOurs(t)
	c := startWithOwnController(t, store{dir: t.TempDir()})
	p := c.newTopic(t, "events", onlyFirst)
	p.offload()
	c.crash()
	req := &kmsg.DeleteTopicsRequest{Version: 4, TopicNames: []string{p.name}, TimeoutMillis: 60_000}
	resp := kit.Do[*kmsg.DeleteTopicsResponse](kit.Dial(t, c.controller.Addr), req)
	kit.Must(t, kerr.ErrorForCode(resp.Topics[0].ErrorCode))
	for _, broker := range c.brokers {
		broker.Restart(t)
	}
	p.awaitNoObjects()
}

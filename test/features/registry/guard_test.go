package registry

import (
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// These tests check that _schemas is protected even on nodes that do not run the registry, and know
// of it only from the metadata. The controller's scenario tests cover the individual rules.

func (c *unequalBrokers) deleteSchemasAt(addr string) error {
	req := &kmsg.DeleteTopicsRequest{Version: 5, TimeoutMillis: int32(kit.Patience.Milliseconds()), TopicNames: []string{"_schemas"}}
	return kerr.ErrorForCode(kit.Do[*kmsg.DeleteTopicsResponse](kit.Dial(c.t, addr), req).Topics[0].ErrorCode)
}

// awaitSecond waits until broker 1 has the registration of broker 2.
func (c *unequalBrokers) awaitSecond() {
	conn := kit.Dial(c.t, c.first.Addr())
	kit.Until(c.t, "broker 1 knows broker 2", func() bool {
		return len(kit.Do[*kmsg.MetadataResponse](conn, &kmsg.MetadataRequest{Version: 9}).Brokers) == 2
	})
}

func TestTheSchemasTopicIsGuardedUntilTheRegistryIsTurnedOff(t *testing.T) {
	t.Parallel()
	c := startUnequalBrokers(t)
	c.awaitSecond()
	conn := kit.Dial(t, c.first.Addr())
	autoCreate := &kmsg.MetadataRequest{
		Version: 9, AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("_schemas")}},
	}
	kit.Until(t, "the topic has one partition", func() bool {
		return len(kit.Do[*kmsg.MetadataResponse](conn, autoCreate).Topics[0].Partitions) == 1
	})
	if got := c.settings("_schemas", "cleanup."); got != "cleanup.policy=compact" {
		t.Errorf("it was created with %q", got)
	}
	c.stopSecond()
	c.expect(c.deleteSchemasAt(c.first.Addr()), kerr.PolicyViolation, "")
	c.expect(c.deleteSchemasAt(c.controller), kerr.PolicyViolation, "")
	c.startSecond(false, nil)
	c.expect(c.deleteSchemasAt(c.first.Addr()), nil, "")
}

func TestASchemasTopicThatIsNotCompactedKeepsItsRecords(t *testing.T) {
	t.Parallel()
	c := startUnequalBrokers(t)
	deleteRecords := func() error {
		req := &kmsg.DeleteRecordsRequest{Topics: []kmsg.DeleteRecordsRequestTopic{{
			Topic: "_schemas", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: -1}},
		}}}
		return kerr.ErrorForCode(kit.Do[*kmsg.DeleteRecordsResponse](kit.Dial(t, c.second.Addr()), req).Topics[0].Partitions[0].ErrorCode)
	}
	c.stopSecond()
	c.startSecond(false, nil)
	c.createOn(c.second, "_schemas", "cleanup.policy", "delete")
	c.expect(deleteRecords(), nil, "")
	c.stopSecond()
	c.startSecond(true, nil)
	c.expect(deleteRecords(), kerr.PolicyViolation, "")
}

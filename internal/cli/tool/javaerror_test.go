package tool

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestErrorCodesMapToJavaExceptions(t *testing.T) {
	for err, want := range map[error]string{
		kerr.NonEmptyGroup:            "GroupNotEmptyException: The group is not empty.",
		kerr.GroupIDNotFound:          "GroupIdNotFoundException: The group id does not exist.",
		kerr.UnknownTopicOrPartition:  "UnknownTopicOrPartitionException: This server does not host this topic-partition.",
		kerr.TopicAuthorizationFailed: "TopicAuthorizationException: Topic authorization failed.",
		kerr.OffsetOutOfRange:         "OffsetOutOfRangeException: The requested offset is not within the range of offsets maintained by the server.",
	} {
		if got := JavaError(err, nil); got != "org.apache.kafka.common.errors."+want {
			t.Errorf("%v: %s", err, got)
		}
	}
}

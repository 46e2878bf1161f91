package wire

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestMalformedStringsAreReplacedExceptForIDs(t *testing.T) {
	commit := func(id, other string) *kmsg.TxnOffsetCommitRequest {
		return &kmsg.TxnOffsetCommitRequest{
			Version: 3, TransactionalID: id, Group: id, MemberID: other, InstanceID: new(other),
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{
				Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Metadata: new(other)}, {}},
			}},
		}
	}
	for _, c := range []struct{ id, other, want string }{{"ä", "ö", "ö"}, {"\xe4", "\xf6", "\uFFFD"}} {
		req := commit(c.id, c.other)
		_, isMalformed, err := NewShapes().CheckText(req.Key(), req.Version, req.AppendTo(nil))
		if err != nil || isMalformed != (c.other != c.want) {
			t.Errorf("%q: got malformed=%v and the error %v", c.other, isMalformed, err)
		}
		ReplaceMalformed(req)
		if want := commit(c.id, c.want); !reflect.DeepEqual(req, want) {
			t.Errorf("got %q, want %q", req.AppendTo(nil), want.AppendTo(nil))
		}
	}
}

package groups

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The fake broker derives each group's committed offset from its name: group "0007" is at offset 7.
func TestManyGroupsShareRequests(t *testing.T) {
	const count = 2*describeBatch + 1
	var fetches atomic.Int32
	addr := tooltest.Broker(t, func(req kmsg.Request, resp kmsg.Response) {
		switch r := resp.(type) {
		case *kmsg.ListGroupsResponse:
			for i := range count {
				r.Groups = append(r.Groups, kmsg.ListGroupsResponseGroup{
					Group: fmt.Sprintf("%04d", i), ProtocolType: "consumer", GroupType: "consumer",
				})
			}
		case *kmsg.ConsumerGroupDescribeResponse:
			for _, name := range req.(*kmsg.ConsumerGroupDescribeRequest).Groups {
				r.Groups = append(r.Groups, kmsg.ConsumerGroupDescribeResponseGroup{Group: name, State: "Empty"})
			}
		case *kmsg.OffsetFetchResponse:
			fetches.Add(1)
			for _, g := range req.(*kmsg.OffsetFetchRequest).Groups {
				offset, _ := strconv.ParseInt(g.Group, 10, 64)
				r.Groups = append(r.Groups, kmsg.OffsetFetchResponseGroup{Group: g.Group, Topics: []kmsg.OffsetFetchResponseGroupTopic{
					{Topic: "t", TopicID: tooltest.TopicID("t"),
						Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: offset}}},
				}})
			}
		}
	})
	_, out, errs := tooltest.Run(t, Command(), "", "--bootstrap-server", addr, "--describe", "--all-groups", "--output", "json")
	var groups []groupDescription
	if err := json.Unmarshal([]byte(out), &groups); err != nil || len(groups) != count || fetches.Load() != 3 {
		t.Fatalf("%d groups with %d requests for offsets: %v %s", len(groups), fetches.Load(), err, errs)
	}
	for i, g := range groups {
		if len(g.Offsets) != 1 || dash(g.Offsets[0].Lag) != strconv.Itoa(10-i) {
			t.Fatalf("group %d: %+v", i, g)
		}
	}
	var whole strings.Builder
	if err := tool.PrintJSON(&whole, groups); err != nil || whole.String() != out {
		t.Errorf("the text differs from that of the whole list: %v", err)
	}
}

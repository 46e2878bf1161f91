package groups

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// These are the times for which a test waits to confirm that the broker is holding back a reply. A
// late reply looks the same, so only soak tests may depend on the outcome. They use the short time
// first, and repeat a failed scenario with the long one.
const (
	quick = 150 * time.Millisecond
	slow  = 10 * quick
)

// conn is the connection of one client in a scenario.
type conn struct {
	*kit.Conn
	quick time.Duration
}

func dial(t testing.TB, addr string, quick time.Duration) *conn {
	t.Helper()
	c := kit.Dial(t, addr)
	c.ClientID = "c"
	return &conn{Conn: c, quick: quick}
}

// call is a request whose reply is awaited.
type call struct {
	c    *conn
	req  kmsg.Request
	corr int32
}

// send writes a request.
func (c *conn) send(version int16, req kmsg.Request) call {
	c.T.Helper()
	req.SetVersion(version)
	c.Send(req)
	return call{c, req, c.Corr}
}

// waits reports whether the request is still unanswered after a short wait.
func (p call) waits() bool { return p.c.Silent(p.c.quick) }

func (p call) reply() kmsg.Response {
	p.c.T.Helper()
	return p.c.Receive(p.req, p.corr)
}

var uuid = regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}`)

// transcript records a broker's responses as text. It masks the values that differ between runs.
type transcript struct {
	text  strings.Builder
	uuids map[string]string
	// hide replaces names and ids that differ between runs, such as topic ids, with fixed text.
	hide *strings.Replacer
}

func (t *transcript) note(format string, args ...any) {
	fmt.Fprintf(&t.text, format+"\n", args...)
}

func (t *transcript) reply(what string, r kmsg.Response) {
	t.order(r)
	b, err := json.Marshal(r)
	if err != nil {
		panic(err)
	}
	s := uuid.ReplaceAllStringFunc(string(b), func(u string) string {
		if t.uuids[u] == "" {
			t.uuids[u] = fmt.Sprintf("uuid%d", len(t.uuids)+1)
		}
		return t.uuids[u]
	})
	s = strings.ReplaceAll(s, `,"UnknownTags":{}`, "")
	s = strings.ReplaceAll(s, `"Version":`+fmt.Sprint(r.GetVersion())+",", "")
	s = strings.ReplaceAll(s, `"ThrottleMillis":0,`, "")
	t.note("%s v%d -> %s", what, r.GetVersion(), t.hide.Replace(s))
}

// order normalizes a response for comparison. It sorts the lists whose order is unspecified, and
// removes the error messages.
func (t *transcript) order(r kmsg.Response) {
	switch r := r.(type) {
	case *kmsg.JoinGroupResponse:
		slices.SortFunc(r.Members, func(a, b kmsg.JoinGroupResponseMember) int {
			return strings.Compare(t.name(a.MemberID), t.name(b.MemberID))
		})
	case *kmsg.DescribeGroupsResponse:
		for _, g := range r.Groups {
			slices.SortFunc(g.Members, func(a, b kmsg.DescribeGroupsResponseGroupMember) int {
				return strings.Compare(t.name(a.MemberID), t.name(b.MemberID))
			})
		}
		slices.SortFunc(r.Groups, func(a, b kmsg.DescribeGroupsResponseGroup) int { return strings.Compare(a.Group, b.Group) })
	case *kmsg.OffsetCommitResponse:
		for _, t := range r.Topics {
			slices.SortFunc(t.Partitions, func(a, b kmsg.OffsetCommitResponseTopicPartition) int { return int(a.Partition - b.Partition) })
		}
	case *kmsg.FindCoordinatorResponse:
		// Error messages differ between implementations, so do not compare them.
		if r.ErrorCode != 0 {
			r.ErrorMessage = nil
		}
		for i := range r.Coordinators {
			if r.Coordinators[i].ErrorCode != 0 {
				r.Coordinators[i].ErrorMessage = nil
			}
		}
	case *kmsg.DeleteGroupsResponse:
		slices.SortFunc(r.Groups, func(a, b kmsg.DeleteGroupsResponseGroup) int { return strings.Compare(a.Group, b.Group) })
	}
}

// name replaces each UUID in id with its placeholder in the transcript. A UUID that has no
// placeholder yet becomes "~", which sorts last.
func (t *transcript) name(id string) string {
	return uuid.ReplaceAllStringFunc(id, func(u string) string {
		if n := t.uuids[u]; n != "" {
			return n
		}
		return "~"
	})
}

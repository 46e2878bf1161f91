package broker

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group"
	"gregor/internal/network/server"
)

// DeleteGroups: versions 0-3 (KIP-229, KIP-1331 error messages in 3).
func (b *Broker) deleteGroups(_ context.Context, r *server.Request) {
	b.groups.DeleteGroups(groupCaller(r), r.Body.(*kmsg.DeleteGroupsRequest), func(resp *kmsg.DeleteGroupsResponse, work []group.Work) {
		if work == nil {
			r.Reply(resp)
			return
		}
		b.answerOnWorker(r, func() kmsg.Response {
			for _, w := range work {
				i := slices.IndexFunc(resp.Groups, func(g kmsg.DeleteGroupsResponseGroup) bool { return g.Group == w.Group })
				resp.Groups[i].ErrorCode, resp.Groups[i].ErrorMessage = b.deleteShareGroup(groupCaller(r), w)
			}
			return resp
		})
	})
}

// deleteShareGroup deletes a share group's state from the share coordinator, and then deletes the
// group. It waits for both steps.
func (b *Broker) deleteShareGroup(c group.Caller, w group.Work) (code int16, text *string) {
	if failed := b.changeShareState(w); failed.Err != nil {
		return failed.Fields()
	}
	resp, _ := awaitCallback(func(done func(*kmsg.DeleteGroupsResponse, []group.Work)) {
		b.groups.DeleteGroups(c, &kmsg.DeleteGroupsRequest{Groups: []string{w.Group}}, done)
	})
	return resp.Groups[0].ErrorCode, nil
}

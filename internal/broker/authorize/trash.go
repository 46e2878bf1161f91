package authorize

import (
	"gregor/internal/broker/response"
	"gregor/internal/metadata/trash"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func isFromTrash(t *kmsg.CreateTopicsRequestTopic) bool {
	_, found := trash.RestoreOf(t)
	return found
}

// OnDeletedTopics requires Delete on the cluster or on each topic of a DeleteTopics request.
// Purging a topic from the trash requires Alter on the cluster instead, so that Delete alone cannot
// destroy data beyond recovery.
func OnDeletedTopics(c *Caller, r kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
	req := r.(*kmsg.DeleteTopicsRequest)
	var purges []kmsg.DeleteTopicsRequestTopic
	req.Topics, purges = response.Split(req.Topics, func(t *kmsg.DeleteTopicsRequestTopic) bool { return !trash.IsPurge(t) })
	amend := onLiveTopics(c, req)
	if len(purges) == 0 || c.MayCluster(toAlter) {
		req.Topics = append(req.Topics, purges...)
		return nil, amend
	}
	return nil, func(resp kmsg.Response) {
		if amend != nil {
			amend(resp)
		}
		r := resp.(*kmsg.DeleteTopicsResponse)
		for _, t := range purges {
			r.Topics = append(r.Topics, kmsg.DeleteTopicsResponseTopic{
				TopicID: t.TopicID, ErrorCode: kerr.ClusterAuthorizationFailed.Code,
				ErrorMessage: new("Emptying the trash needs Alter on the cluster."),
			})
		}
	}
}

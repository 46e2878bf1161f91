package broker

import (
	"time"

	"gregor/internal/network/refusal"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// refusalsFor returns the refusals that a client may see. A row that names a resource needs
// Describe on that resource. The rows of other users also need DescribeConfigs on the cluster, as
// the problems of a node do.
func (b *Broker) refusalsFor(c caller) refusal.Answer {
	answer := refusal.Answer{Now: time.Now(), OnlyOwn: !c.SeesCluster(toDescribeConfigs)}
	for _, row := range b.server.Refusals().Rows(answer.Now) {
		if b.topicHasAppeared(row) || !seesResource(c, row.Resource) || answer.OnlyOwn && !isOwnRefusal(c, row) {
			continue
		}
		if answer.OnlyOwn && row.Reason == refusal.Storage {
			row.Message = "" // The message may name the broker's files.
		}
		answer.Rows = append(answer.Rows, row)
	}
	return answer
}

// topicHasAppeared reports whether a client has only looked for a topic that exists by now.
// Connect, Streams and many tools look before they create a topic.
func (b *Broker) topicHasAppeared(row refusal.Row) bool {
	return row.Reason == refusal.UnknownTopic && row.Request == kmsg.Metadata.Name() && b.image().Topic(row.Resource.Name) != nil
}

func seesResource(c caller, r refusal.Resource) bool {
	if r == (refusal.Resource{}) || r.Type == kmsg.ACLResourceTypeCluster {
		return true
	}
	// An ACL may deny the real name, which is no longer known. That hides nothing from a user who
	// may remove ACLs.
	if !refusal.IsExact(r.Name) && !c.SeesCluster(toAlter) {
		return false
	}
	return c.Sees(toDescribe, r.Type, r.Name)
}

// isOwnRefusal reports whether the row is known to be about the client's user. Anonymous clients
// have nothing in common, and anybody can claim a user's name in a login.
func isOwnRefusal(c caller, row refusal.Row) bool {
	return row.User == c.Client.Principal && refusal.IsExact(row.User) && row.User != server.Anonymous && !row.Reason.NeedsNoLogin()
}

package backupwire

import (
	"context"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Copy makes a leader carry out the jobs that the coordinating broker offers under a token. It must
// be repeated while the answer is pending. Copy and Jobs are for the automatic backup, and need
// ClusterAction on the cluster.
func Copy(ctx context.Context, leader kmsg.Requestor, coordinator int32, token string) (Answer, error) {
	return ask(ctx, leader, Question{Kind: AskCopy, Broker: coordinator, Token: token})
}

// Jobs returns what the coordinating broker offers under a token.
func Jobs(ctx context.Context, coordinator kmsg.Requestor, token string) (json.RawMessage, error) {
	a, err := ask(ctx, coordinator, Question{Kind: AskJobs, Token: token})
	return a.Work, err
}

package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/auth/acl"
	"gregor/internal/auth/audit"
	"gregor/internal/base/health"
	"gregor/internal/metadata"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/network/server"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// restoreCommitTimeout limits the wait for the followers. It is below the time after which clients
// give a request up, so that the tool learns the cause.
const restoreCommitTimeout = 8 * time.Second

// Backups answers the other brokers during an automatic backup.
type Backups interface {
	// Answer may block for a few seconds.
	Answer(ctx context.Context, q backupwire.Question) (backupwire.Answer, error)
}

// answerForBackup replies with resp and the answer to a question of gregor backup, which is a
// tagged field of DescribeCluster.
func (b *Broker) answerForBackup(ctx context.Context, r *server.Request, resp *kmsg.DescribeClusterResponse) {
	q, err := backupwire.QuestionIn(r.Body.(*kmsg.DescribeClusterRequest))
	client := b.caller(r)
	var answer func() (backupwire.Answer, error)
	switch {
	case err != nil:
		err = refused{kerr.InvalidRequest, err.Error()}
	case q.Kind == backupwire.AskRestores:
		if !client.SeesCluster(toAlter) {
			err = needOnCluster(client, toDescribeConfigs, "Listing the restores needs Alter or DescribeConfigs on the cluster.")
		}
		answer = b.listRestores
	case q.Kind == backupwire.AskAppend:
		b.countProduceQuota(r)
		err = needOnCluster(client, toAlter, "Restoring a topic needs Alter on the cluster.")
		answer = func() (backupwire.Answer, error) { return b.appendRestored(ctx, r, client, q) }
	case q.Kind == backupwire.AskHold, q.Kind == backupwire.AskIsHeld, q.Kind == backupwire.AskRelease:
		err = needOnCluster(client, toAlter, "Holding transactions back needs Alter on the cluster.")
		answer = func() (backupwire.Answer, error) { return b.hold.answer(q), nil }
	case q.Kind == backupwire.AskReadSecrets:
		answer = func() (backupwire.Answer, error) { return b.readSecrets(client) }
	case b.backups != nil && (q.Kind == backupwire.AskCopy || q.Kind == backupwire.AskJobs):
		err = needOnCluster(client, toAct, "Taking part in the automatic backup needs ClusterAction on the cluster.")
		answer = func() (backupwire.Answer, error) { return b.backups.Answer(ctx, q) }
	default:
		err = kerr.UnsupportedVersion
	}
	reply := func(a backupwire.Answer, err error) kmsg.Response {
		if err != nil {
			resp.ErrorCode = b.errorCode("Backup", err)
			_, resp.ErrorMessage = errorOf(err)
		}
		a.Put(&resp.UnknownTags)
		return resp
	}
	if err != nil {
		r.Reply(reply(backupwire.Answer{}, err))
		return
	}
	b.answerOnWorker(r, func() kmsg.Response { return reply(answer()) })
}

func needOnCluster(client caller, op kmsg.ACLOperation, refusal string) error {
	if client.MayCluster(op) {
		return nil
	}
	return refused{kerr.ClusterAuthorizationFailed, refusal}
}

func (b *Broker) listRestores() (backupwire.Answer, error) {
	image := b.image()
	a := backupwire.Answer{OldNode: image.NodeWithout(metadata.BackupFeature)}
	for t := range image.Topics() {
		if _, isRestoring := image.Restoring(t.Name); isRestoring {
			a.TieredRestores = append(a.TieredRestores, t.Name)
		}
	}
	for t, m := range image.MirroredTopics() {
		if m.Restore == "" {
			continue
		}
		restore := backupwire.Restore{Topic: t.Name, ID: t.ID, Label: m.Restore, State: m.State, Partitions: int32(len(t.Partitions))}
		for index := range restore.Partitions {
			if p, err := b.partition(true, "", t.ID, index); err == nil && p.HasObeyedRestore(m) {
				restore.Ready = append(restore.Ready, index)
			}
		}
		a.Restores = append(a.Restores, restore)
	}
	return a, nil
}

// appendRestored blocks until the batches are committed.
func (b *Broker) appendRestored(ctx context.Context, r *server.Request, client caller, q backupwire.Question) (backupwire.Answer, error) {
	p, err := b.partition(true, "", q.TopicID, q.Partition)
	if err != nil {
		return backupwire.Answer{}, err
	}
	if !b.mayWriteTo(client, p.Topic()) {
		return backupwire.Answer{}, refused{kerr.TopicAuthorizationFailed, "Restoring a topic needs Write on it."}
	}
	if err := checkRestoredBatches(q.Batches); err != nil {
		return backupwire.Answer{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, restoreCommitTimeout)
	defer cancel()
	end, err := p.AppendRestored(ctx, replica.Restored{Label: q.Label, From: q.From, Start: q.Start, Batches: q.Batches})
	if !errors.Is(err, replica.ErrLeftBehind) {
		r.Recycle()
	}
	switch {
	case errors.Is(err, replica.ErrLogBehind):
		return backupwire.Answer{End: end, IsBehind: true}, nil
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		err = refused{kerr.RequestTimedOut, "The followers have not copied the restored records in time."}
	}
	return backupwire.Answer{End: end}, err
}

// checkRestoredBatches checks the size and the offsets of whole batches. The log verifies their
// checksums.
func checkRestoredBatches(batches []byte) error {
	next := int64(0)
	for rest := batches; len(rest) > 0; {
		if len(batches)-len(rest) > backupwire.MaxAppendBytes {
			return refused{kerr.RecordListTooLarge, fmt.Sprintf("The limit is %d bytes and one more batch.", backupwire.MaxAppendBytes)}
		}
		b, after, err := record.Next(rest)
		if err != nil {
			return refused{kerr.InvalidRecord, err.Error()}
		}
		if b.BaseOffset() < next || b.NextOffset() <= b.BaseOffset() {
			return refused{kerr.InvalidRecord, fmt.Sprintf("The batch with offset %d is out of order.", b.BaseOffset())}
		}
		next, rest = b.NextOffset(), after
	}
	return nil
}

// readSecrets blocks until the audit log has the request. Without an authorizer everybody may
// replace a secret, but no request reveals one. So super.users counts there too.
func (b *Broker) readSecrets(client caller) (a backupwire.Answer, err error) {
	resource := audit.Resource{Type: "cluster", Name: acl.ClusterName, Result: audit.Success}
	if slices.Contains(b.config.Load().SuperUsers(), client.Client.Principal) {
		a.Secrets = backupwire.SecretsOf(b.image())
	} else {
		err = refused{kerr.ClusterAuthorizationFailed, "Only a user in super.users may read the secrets."}
		resource.Result = audit.ResultOf(kerr.ClusterAuthorizationFailed.Code)
	}
	if b.audit == nil {
		return a, err
	}
	event := audit.Event{Client: b.auditClient(client), Request: "ReadSecrets", Resources: []audit.Resource{resource}}
	if receipt := b.audit.Change(event, false); receipt != nil {
		receipt.Wait()
	}
	return a, err
}

func (b *Broker) reportRestores(report health.Report) {
	for t, m := range b.image().MirroredTopics() {
		if m.IsRestoring() {
			report(health.Problem{Kind: health.RestoreUnfinished, Subject: t.Name, Detail: "the topic " + metadata.BeingRestored})
		}
	}
}

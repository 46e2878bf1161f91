package operate

import (
	"context"
	"errors"
	"strconv"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// setState changes the state of a mirror.
func (o *Operator) setState(ctx context.Context, name string, state metadata.MirrorState) error {
	key := (&metadata.Mirror{Name: name}).Key("state")
	return o.storeKeys(ctx, name, []string{key}, map[string]string{key: string(state)})
}

// store writes the settings of a mirror, and removes those that it no longer has.
func (o *Operator) store(ctx context.Context, m *metadata.Mirror) error {
	stored, err := joined(*m)
	if err != nil {
		return err
	}
	return o.storeKeys(ctx, m.Name, m.AllKeys(), stored.Settings())
}

// storeKeys sets each key of a mirror that the settings have, and deletes the others.
//
// A broker that is cut off from the controller forwards an attempt when it is back, perhaps after
// the next command. An old resume would then end a pause. So each attempt names the next revision.
func (o *Operator) storeKeys(ctx context.Context, name string, keys []string, settings map[string]string) error {
	revisionKey := metadata.MirrorRevisionKey(name)
	isRetry := false
	return o.alter(ctx, kmsg.ConfigResourceTypeBroker, func() (request.ConfigEdits, error) {
		var edits []request.ConfigEdit
		for _, key := range keys {
			if value, found := settings[key]; found {
				edits = append(edits, request.SetConfig(key, value))
			} else if key != revisionKey {
				edits = append(edits, request.DeleteConfig(key))
			}
		}
		revision, err := o.revision(ctx, name, isRetry)
		isRetry = true
		edits = append(edits, request.SetConfig(revisionKey, strconv.FormatInt(revision+1, 10)))
		return request.ConfigEdits{"": edits}, err
	})
}

// revision returns the revision of a mirror. One broker may have old metadata, but asking all
// brokers takes long if one of them is silent. So only a retry asks all.
func (o *Operator) revision(ctx context.Context, name string, isRetry bool) (int64, error) {
	// No topic has an empty name, so the answers are short.
	q := mirror.Question{Kind: mirror.AskStatus, Mirror: name, Topics: []string{""}}
	if isRetry {
		status, err := mirror.Collect(ctx, o.patiently, q)
		return status.Revision, err
	}
	a, err := mirror.Ask(ctx, o.patiently(mirror.AnyBroker), q)
	return a.Revision, err
}

// patiently returns a broker whose silence and failed connections are transient errors.
func (o *Operator) patiently(broker int32) kmsg.Requestor {
	return request.WithTimeout(o.Client(broker), patience)
}

// deleteKeys deletes keys of a mirror, and names no revision.
func (o *Operator) deleteKeys(ctx context.Context, keys []string) error {
	edits := request.ConfigEdits{}
	for _, key := range keys {
		edits[""] = append(edits[""], request.DeleteConfig(key))
	}
	return o.alter(ctx, kmsg.ConfigResourceTypeBroker, func() (request.ConfigEdits, error) { return edits, nil })
}

// takeStep takes a step with each topic. complete, which may be nil, adds to a topic's change.
func (o *Operator) takeStep(
	ctx context.Context, name string, topics []mirror.Topic, step metadata.MirrorStep, complete func(string, *metadata.MirrorChange),
) error {
	edits, partitions := request.ConfigEdits{}, int32(0)
	for i, t := range topics {
		change := metadata.MirrorChange{Step: step, Mirror: name, TopicID: t.ID}
		if complete != nil {
			complete(t.Name, &change)
		}
		edits[t.Name] = []request.ConfigEdit{request.SetConfig(config.MirrorKey, change.String())}
		partitions += t.Detail.Partitions + 1
		if i+1 == len(topics) || partitions+topics[i+1].Detail.Partitions > partitionsAtOnce {
			fixed := func() (request.ConfigEdits, error) { return edits, nil }
			if err := o.alter(ctx, kmsg.ConfigResourceTypeTopic, fixed); err != nil {
				return err
			}
			edits, partitions = request.ConfigEdits{}, 0
		}
	}
	return nil
}

// alter changes settings. Every change of a mirror can be repeated, so it retries after a timeout.
// prepare returns the edits for one attempt.
func (o *Operator) alter(ctx context.Context, kind kmsg.ConfigResourceType, prepare func() (request.ConfigEdits, error)) error {
	err := request.Retry(ctx, patience, func() error {
		edits, err := prepare()
		if err == nil {
			err = request.AlterConfigs(ctx, o.patiently(mirror.AnyBroker), request.NewAlterConfigs(kind, edits), request.Answer)
		}
		switch {
		case errors.Is(err, kerr.InconsistentTopicID), errors.Is(err, kerr.UnknownTopicOrPartition):
			return errors.New(err.Error()) // Another attempt would name the same topic.
		case errors.Is(err, kerr.InvalidUpdateVersion):
			return request.Transient(err) // No broker has had the last change yet.
		}
		return err
	})
	if request.IsDenial(err) {
		return errors.New("the user needs Alter and AlterConfigs on the cluster, and AlterConfigs on the mirrored topics")
	}
	return err
}

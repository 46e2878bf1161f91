package zk

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"slices"

	"gregor/internal/metadata"

	gozk "github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// An order to delete a topic has only the topic's name. The order is read again after an error or an election, and by then a client may
// have created another topic with that name. So the controller first binds the order: it writes boundPrefix and the topic's id into the
// znode. From then on, the order can delete no other topic.
const boundPrefix = "topic_id="

// emptyDeletion is an order that has been carried out. The id would not do, because a topic returns from the trash with its id.
const emptyDeletion = boundPrefix + "none"

// deletion is an order below deleteTopicsPath.
type deletion struct {
	path    string
	id      metadata.UUID // zero: the topic that was meant does not exist
	ignored bool          // the order was withdrawn, or would count for ever
}

func (d deletion) topic() string { return path.Base(d.path) }

// deleteTopics deletes the topics with a znode below deleteTopicsPath.
func (o *orders) deleteTopics() (<-chan gozk.Event, error) {
	names, watch, err := o.f.s.childrenW(o.m.ctx, deleteTopicsPath)
	if err != nil || len(names) == 0 {
		return watch, err
	}
	if !o.trusted {
		return watch, o.drop()
	}
	open, err := o.m.confirmEmptied(o.f, childPaths(deleteTopicsPath, names), emptyDeletion)
	if err != nil || len(open) == 0 {
		return watch, err
	}
	deletions, err := o.bindAll(open)
	if err != nil || len(deletions) == 0 {
		return watch, err
	}
	var topics []string
	for _, d := range deletions {
		topics = append(topics, d.topic())
	}
	o.m.log.Info("deleting topics as requested in ZooKeeper", "znode", deleteTopicsPath, "topics", topics)
	if err := o.askToDelete(deletions); err != nil {
		return nil, err
	}
	paths := childPaths(deleteTopicsPath, topics)
	err = parallel(len(paths), window, func(i int) error { return o.m.emptyRequest(o.f, paths[i], anyVersion, emptyDeletion) })
	if err != nil {
		return nil, err
	}
	open, err = o.m.confirmEmptied(o.f, paths, emptyDeletion)
	if len(open) > 0 {
		wakeUp(o.m.renewed)
	}
	return watch, err
}

// bindAll finds the topics that orders mean. It leaves out the orders that are ignored.
func (o *orders) bindAll(paths []string) ([]deletion, error) {
	deletions := make([]deletion, len(paths))
	// The mirror's image may be outdated right after an election. A write without records sees the newest one.
	err := o.m.write(o.f, func(image *metadata.Image) []metadata.Record {
		for i, p := range paths {
			deletions[i] = deletion{path: p}
			if topic := image.Topic(deletions[i].topic()); topic != nil {
				deletions[i].id = topic.ID
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	err = parallel(len(deletions), window, func(i int) error { return o.bind(&deletions[i]) })
	return slices.DeleteFunc(deletions, func(d deletion) bool { return d.ignored }), err
}

// bind writes the id of a deletion into its znode. If the znode has another id already, the id becomes zero. An order that is bound
// already is written again, which proves that the controller can empty it afterwards.
func (o *orders) bind(d *deletion) error {
	s := o.f.s
	binding := []byte(boundPrefix + d.id.String())
	n, err := s.get(o.m.ctx, d.path)
	if bytes.HasPrefix(n.data, []byte(boundPrefix)) && !bytes.Equal(n.data, binding) {
		d.id = metadata.ZeroUUID
		binding = n.data
	}
	if err == nil {
		err = o.f.write(o.m.ctx, s.set(d.path, binding, anyVersion))
	}
	if errors.Is(err, gozk.ErrNoAuth) { // to replace the znode depends only on the ACL of the parent
		err = o.f.write(o.m.ctx, s.delete(d.path, anyVersion), s.create(d.path, binding, 0))
	}
	switch {
	case errors.Is(err, gozk.ErrNoNode):
		d.ignored = true
	case errors.Is(err, gozk.ErrNotEmpty), errors.Is(err, gozk.ErrNoAuth):
		d.ignored = true
		o.m.log.Warn("ignoring a request in ZooKeeper to delete a topic, because the controller can neither change nor replace its znode; delete the znode, and use kafka-topics --delete",
			"znode", s.c.path(d.path), "error", err)
	default:
		return lostIfRefused(err)
	}
	return nil
}

// askToDelete deletes topics by their ids. It returns an error if a later attempt could delete more of them.
func (o *orders) askToDelete(deletions []deletion) error {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Version = 6
	asked := map[metadata.UUID]deletion{}
	for _, d := range deletions {
		if d.id.IsZero() {
			o.warnOfDropped(d, "the topic does not exist, or it was created after the request")
			continue
		}
		asked[d.id] = d
		req.Topics = append(req.Topics, kmsg.DeleteTopicsRequestTopic{TopicID: d.id})
	}
	resp, err := o.ask(o.m.ctx, req)
	if err != nil {
		return err
	}
	for _, t := range resp.(*kmsg.DeleteTopicsResponse).Topics {
		if refused(t.ErrorCode) {
			o.warnOfDropped(asked[t.TopicID], answerText(t.ErrorCode, t.ErrorMessage))
		} else if t.ErrorCode != 0 {
			return fmt.Errorf("cannot delete topic %s: %s", asked[t.TopicID].topic(), answerText(t.ErrorCode, t.ErrorMessage))
		}
	}
	return nil
}

func (o *orders) warnOfDropped(d deletion, why string) {
	o.m.log.Warn("cannot delete a topic as requested in ZooKeeper; the request is dropped", "znode", d.path, "error", why)
}

// refused reports whether retrying would result in the same error.
func refused(code int16) bool {
	return code != 0 && !kerr.IsRetriable(kerr.ErrorForCode(code)) || code == kerr.UnknownTopicID.Code
}

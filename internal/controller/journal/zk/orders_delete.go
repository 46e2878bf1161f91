package zk

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"gregor/internal/metadata"

	gozk "github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// boundPrefix starts the data that the controller writes into a topic deletion request.
//
// A znode below /admin/delete_topics gives only the topic's name. The controller reads it again
// after an error or an election. By then a client may have created another topic with that name, or
// restored the deleted topic. So the controller first writes the topic's identity into the znode.
// From then on, the request can delete no other topic.
const boundPrefix = "topic_id="

// emptyDeletion is the data of a deletion request that has been executed.
const emptyDeletion = boundPrefix + "none"

func isBinding(data string) bool { return strings.HasPrefix(data, boundPrefix) }

// bindingOf returns a text that identifies the topic t, which may be nil. The id alone is not
// enough, because a topic that is restored from the trash keeps its id.
func bindingOf(t *metadata.Topic) string {
	switch {
	case t == nil:
		return boundPrefix + metadata.ZeroUUID.String()
	case t.Comeback != nil:
		return fmt.Sprintf("%s%s restored_ms=%d", boundPrefix, t.ID, t.Comeback.RestoredMs)
	}
	return boundPrefix + t.ID.String()
}

// deleteOrders executes the topic deletions that tools request by creating a znode below
// /admin/delete_topics.
type deleteOrders struct{ *orders }

// deletion is a request below /admin/delete_topics.
type deletion struct {
	requestZnode
	// id identifies the topic that currently has the requested name. It is zero if there is no such
	// topic.
	id metadata.UUID
	// current is id as text, in the form that is written to the request's znode. For a restored
	// topic it includes the time of the restore.
	current string
	// stuck is the error that kept the controller from writing the topic's id into the request's
	// znode.
	stuck error
}

func (o *deleteOrders) watch() (<-chan gozk.Event, error) {
	_, watch, err := o.f.s.childrenW(o.m.ctx, deleteTopicsPath)
	return watch, err
}

func (o *deleteOrders) carryOut() error {
	names, err := o.f.s.list(o.m.ctx, deleteTopicsPath)
	if err != nil {
		return err
	}
	if !o.trusted && len(names) > 0 {
		return o.drop()
	}
	paths := slices.DeleteFunc(childPaths(deleteTopicsPath, names), func(p string) bool { return slices.Contains(o.ignored, p) })
	open, err := o.m.confirmEmptied(o.f, paths, emptyDeletion)
	if err != nil {
		return err
	}
	deletions, err := o.bindAll(open)
	if err != nil {
		return err
	}
	var failure error
	for _, d := range deletions {
		failure = cmp.Or(failure, d.stuck)
	}
	deletions = slices.DeleteFunc(deletions, func(d deletion) bool { return !isBinding(d.data) })
	for some := range slices.Chunk(deletions, maxPerRequest) {
		if err := o.deleteTopics(some); err != nil {
			return err
		}
	}
	return failure
}

// bindAll ties each deletion request to the id of the topic that currently has the requested name,
// so that the request cannot delete a later topic with that name. A request that is already tied to
// a topic stays unchanged.
func (o *deleteOrders) bindAll(open []requestZnode) ([]deletion, error) {
	stored, err := o.readStoredBindings(open)
	if err != nil || len(open) == 0 {
		return nil, err
	}
	deletions := make([]deletion, len(open))
	// Call o.m.write only to get the newest metadata image; no records are written. The cached
	// image may be stale right after an election.
	err = o.m.write(o.f, func(image *metadata.Image) []metadata.Record {
		for i, r := range open {
			topic := image.Topic(path.Base(r.path))
			deletions[i] = deletion{requestZnode: r, current: bindingOf(topic)}
			if topic != nil {
				deletions[i].id = topic.ID
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	err = parallel(len(deletions), window, func(i int) error {
		d := &deletions[i]
		err := o.bind(d, cmp.Or(stored[d.path], d.current))
		if d.stuck != nil && stored[d.path] == "" {
			return o.storeBinding(d.requestZnode, d.current)
		}
		return err
	})
	return deletions, err
}

// bind writes a topic's identity into the znode of a deletion request, so that the request can
// delete no other topic. It then updates d from the znode. It does nothing if the znode already
// identifies a topic.
func (o *deleteOrders) bind(d *deletion, binding string) error {
	if isBinding(d.data) {
		return nil
	}
	err := o.m.rewriteRequest(d.requestZnode, []byte(binding))
	if isStuck(err) {
		d.stuck = fmt.Errorf("%w; delete the znode, and use kafka-topics --delete", err)
		return nil
	}
	if err != nil {
		return err
	}
	n, err := o.m.readRequest(o.f, d.path)
	if n.stat != nil {
		d.requestZnode = newRequest(o.f, d.path, n)
	}
	return err
}

// deleteTopics deletes the topics that tools have listed under /admin/delete_topics, and schedules
// the removal of the requests' znodes.
func (o *deleteOrders) deleteTopics(deletions []deletion) error {
	var requests []requestZnode
	for _, d := range deletions {
		requests = append(requests, d.requestZnode)
	}
	paths := pathsOf(requests)
	o.m.log.Info("deleting topics as requested in ZooKeeper", "znodes", Examples(paths))
	if err := o.askToDelete(deletions); err != nil {
		return err
	}
	_, failure := tryEach(requests, func(r requestZnode) error { return o.m.emptyRequest(r, emptyDeletion) })
	_, err := o.m.confirmEmptied(o.f, paths, emptyDeletion)
	return cmp.Or(err, failure)
}

// askToDelete asks the controller to delete topics by their ids. It returns only errors that are
// worth a retry, and logs permanent refusals.
func (o *deleteOrders) askToDelete(deletions []deletion) error {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Version = 6
	asked := map[metadata.UUID]deletion{}
	for _, d := range deletions {
		if d.id.IsZero() || d.data != d.current {
			o.warnOfDropped(d, "the topic does not exist, or it was created or restored after the request")
			continue
		}
		asked[d.id] = d
		req.Topics = append(req.Topics, kmsg.DeleteTopicsRequestTopic{TopicID: d.id})
	}
	resp, err := o.ask(req)
	if err != nil {
		return err
	}
	for _, t := range resp.(*kmsg.DeleteTopicsResponse).Topics {
		if refused(t.ErrorCode) {
			o.warnOfDropped(asked[t.TopicID], answerText(t.ErrorCode, t.ErrorMessage))
		} else if t.ErrorCode != 0 {
			return fmt.Errorf("cannot delete topic %s: %s", path.Base(asked[t.TopicID].path), answerText(t.ErrorCode, t.ErrorMessage))
		}
	}
	return nil
}

func (o *deleteOrders) warnOfDropped(d deletion, why string) {
	o.m.log.Warn("cannot delete a topic as requested in ZooKeeper; the request is dropped", "znode", d.path, "error", why)
}

// refused reports whether retrying would result in the same error.
func refused(code int16) bool {
	return code != 0 && !kerr.IsRetriable(kerr.ErrorForCode(code)) || code == kerr.UnknownTopicID.Code
}

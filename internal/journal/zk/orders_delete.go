package zk

import (
	"errors"
	"fmt"
	"path"
	"strings"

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
	name    string
	id      metadata.UUID // zero: the topic that was meant does not exist
	unbound bool          // the ACL of the znode does not let the controller read or write the id
	ignored bool          // the order has been carried out before, was withdrawn, or would count for ever
}

func (d deletion) path() string { return path.Join(deleteTopicsPath, d.name) }

// deleteTopics deletes the topics with a znode below deleteTopicsPath. It returns no watch if the orders must be read again.
func (o *orders) deleteTopics() (<-chan gozk.Event, error) {
	names, watch, err := o.f.s.childrenW(o.m.ctx, deleteTopicsPath)
	if err != nil || len(names) == 0 {
		return watch, err
	}
	if !o.trusted {
		return watch, o.drop()
	}
	o.m.log.Info("deleting topics as requested in ZooKeeper", "znode", deleteTopicsPath, "topics", names)
	deletions, err := o.bindAll(names)
	if err != nil {
		return nil, err
	}
	if err := o.askToDelete(deletions); err != nil {
		return nil, err
	}
	var paths []string
	for _, d := range deletions {
		paths = append(paths, d.path())
	}
	err = parallel(len(paths), window, func(i int) error {
		if deletions[i].unbound {
			return o.m.deleteRequest(o.f, paths[i], anyVersion)
		}
		return o.m.emptyRequest(o.f, paths[i], anyVersion, emptyDeletion)
	})
	if err != nil {
		return nil, err
	}
	renewed, err := o.m.confirmRequests(o.f, paths, emptyDeletion)
	if renewed {
		return nil, err
	}
	return watch, err
}

// bindAll finds the topics that orders mean.
func (o *orders) bindAll(names []string) ([]deletion, error) {
	deletions := make([]deletion, len(names))
	// The mirror's image may be outdated right after an election. A write without records sees the newest one.
	err := o.m.write(o.f, func(image *metadata.Image) []metadata.Record {
		for i, name := range names {
			deletions[i] = deletion{name: name}
			if topic := image.Topic(name); topic != nil {
				deletions[i].id = topic.ID
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return deletions, parallel(len(deletions), window, func(i int) error { return o.bind(&deletions[i]) })
}

// bind writes the id of a deletion into its znode. If the znode has another id already, the id becomes zero.
func (o *orders) bind(d *deletion) error {
	binding := boundPrefix + d.id.String()
	n, err := o.f.s.get(o.m.ctx, d.path())
	if err == nil && !strings.HasPrefix(string(n.data), boundPrefix) {
		n.data = []byte(binding)
		err = o.f.write(o.m.ctx, o.f.s.set(d.path(), n.data, anyVersion))
	}
	if errors.Is(err, gozk.ErrNoAuth) { // such an order counts only if it can be deleted afterwards
		d.unbound = true
		n.data = []byte(binding)
		err = o.f.s.checkDeletable(o.m.ctx, d.path())
	}
	switch {
	case errors.Is(err, gozk.ErrNoNode), errors.Is(err, gozk.ErrNotEmpty), string(n.data) == emptyDeletion:
		d.ignored = true
	case err != nil:
		return lostIfRefused(err)
	case string(n.data) != binding:
		d.id = metadata.ZeroUUID
	}
	return nil
}

// askToDelete deletes topics by their ids. It returns an error if a later attempt could delete more of them.
func (o *orders) askToDelete(deletions []deletion) error {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Version = 6
	asked := map[metadata.UUID]deletion{}
	for _, d := range deletions {
		if d.ignored {
			continue
		}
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
			return fmt.Errorf("cannot delete topic %s: %s", asked[t.TopicID].name, answerText(t.ErrorCode, t.ErrorMessage))
		}
	}
	return nil
}

func (o *orders) warnOfDropped(d deletion, why string) {
	o.m.log.Warn("cannot delete a topic as requested in ZooKeeper; the request is dropped", "znode", d.path(), "error", why)
}

// refused reports whether retrying would result in the same error.
func refused(code int16) bool {
	return code != 0 && !kerr.IsRetriable(kerr.ErrorForCode(code)) || code == kerr.UnknownTopicID.Code
}

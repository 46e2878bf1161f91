package zk

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"

	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/metadata"

	gozk "github.com/go-zookeeper/zk"
)

func topicPath(name string) string      { return topicsPath + "/" + name }
func partitionsPath(name string) string { return topicPath(name) + "/partitions" }
func partitionPath(name string, id int) string {
	return partitionsPath(name) + "/" + strconv.Itoa(id)
}
func statePath(name string, id int) string { return partitionPath(name, id) + "/state" }

// topic returns the data of a topic's znode. If the replica assignment is too large for a znode, it
// is omitted. The state znodes of the partitions are still written.
func (w *mirrorWrite) topic(t *metadata.Topic) []byte {
	data := zkdata.TopicJSON(t)
	if len(data) <= maxZnodeBytes {
		return data
	}
	if _, ok := w.m.warned[t.Name]; !ok {
		w.m.warned[t.Name] = struct{}{}
		w.m.log.Warn(
			"the assignment of a topic is too large for a znode and is not written; only people and tools that read it are affected",
			"znode", topicPath(t.Name), "partitions", len(t.Partitions), "bytes", len(data))
	}
	return zkdata.TopicJSON(&metadata.Topic{Name: t.Name, ID: t.ID})
}

// copyTopics updates the znodes below /brokers/topics for the topics that differ between old and
// image. If old is nil, it reads all these znodes to find the differences.
func (w *mirrorWrite) copyTopics(old, image *metadata.Image, topics map[string]struct{}) (err error) {
	if old == nil {
		err = w.reconcileTopics(image)
	} else {
		err = w.changeTopics(old, image, topics)
	}
	if err == nil {
		err = w.flush()
	}
	if err != nil {
		return fmt.Errorf("cannot copy the topics to %s: %w", w.s.c.path(topicsPath), err)
	}
	return nil
}

func (w *mirrorWrite) changeTopics(old, image *metadata.Image, topics map[string]struct{}) error {
	for name := range topics {
		if err := w.changeTopic(old, image, name); err != nil {
			return err
		}
	}
	return nil
}

func (w *mirrorWrite) changeTopic(old, image *metadata.Image, name string) error {
	was, is := old.Topic(name), image.Topic(name)
	switch {
	case was == nil && is == nil:
		return nil
	case was == nil:
		return w.createTopic(is)
	case is == nil:
		return w.deleteTopic(name, len(was.Partitions))
	}
	if !sameAssignment(was, is) {
		if err := w.set(topicPath(name), w.topic(is)); err != nil {
			return err
		}
	}
	for i, p := range is.Partitions {
		switch {
		case i >= len(was.Partitions):
			if err := w.createPartition(name, i, p); err != nil {
				return err
			}
		case p != was.Partitions[i] && !sameState(p, was.Partitions[i]):
			if err := w.set(statePath(name, i), zkdata.StateJSON(p, w.f.epoch)); err != nil {
				return err
			}
		}
	}
	for i := len(is.Partitions); i < len(was.Partitions); i++ {
		if err := errors.Join(w.delete(statePath(name, i)), w.delete(partitionPath(name, i))); err != nil {
			return err
		}
	}
	return nil
}

func sameAssignment(a, b *metadata.Topic) bool {
	return a.ID == b.ID && slices.EqualFunc(a.Partitions, b.Partitions, func(p, q *metadata.Partition) bool {
		return p == q || slices.Equal(p.Replicas, q.Replicas) && slices.Equal(p.Adding, q.Adding) && slices.Equal(p.Removing, q.Removing)
	})
}

func sameState(a, b *metadata.Partition) bool {
	return a.Leader == b.Leader && a.LeaderEpoch == b.LeaderEpoch && a.RecoveryState == b.RecoveryState && slices.Equal(a.ISR, b.ISR)
}

func (w *mirrorWrite) createTopic(t *metadata.Topic) error {
	err := errors.Join(w.create(topicPath(t.Name), w.topic(t)), w.create(partitionsPath(t.Name), nil))
	for i, p := range t.Partitions {
		if err != nil {
			return err
		}
		err = w.createPartition(t.Name, i, p)
	}
	return err
}

func (w *mirrorWrite) createPartition(name string, i int, p *metadata.Partition) error {
	if err := w.create(partitionPath(name, i), nil); err != nil {
		return err
	}
	return w.create(statePath(name, i), zkdata.StateJSON(p, w.f.epoch))
}

func (w *mirrorWrite) deleteTopic(name string, partitions int) error {
	for i := range partitions {
		if err := w.delete(statePath(name, i)); err != nil {
			return err
		}
		if err := w.delete(partitionPath(name, i)); err != nil {
			return err
		}
	}
	return errors.Join(w.delete(partitionsPath(name)), w.delete(topicPath(name)))
}

// reconcileTopics changes the znodes below topicsPath so that they match an image.
func (w *mirrorWrite) reconcileTopics(image *metadata.Image) error {
	for _, p := range kafkaPaths {
		if isRoot(path.Dir(p)) {
			// Skip the children of /admin and /config. They are created later, once ownRoot has
			// checked that nobody has replaced their parent znode.
			continue
		}
		if err := w.s.ensure(w.ctx, p, nil); err != nil {
			return err
		}
	}
	names, err := w.s.children(w.ctx, topicsPath)
	if err != nil {
		return err
	}
	there := make(map[string]struct{}, len(names))
	for _, name := range names {
		there[name] = struct{}{}
		if image.Topic(name) == nil {
			if err := w.deleteTree(topicPath(name)); err != nil {
				return err
			}
		}
	}
	for t := range image.Topics() {
		if _, ok := there[t.Name]; ok {
			err = w.reconcileTopic(t)
		} else {
			err = w.createTopic(t)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// reconcileTopic updates the znodes of a topic where they differ from the metadata image.
func (w *mirrorWrite) reconcileTopic(t *metadata.Topic) error {
	n, err := w.s.get(w.ctx, topicPath(t.Name))
	if err != nil {
		return w.leaveOutIfStuck(topicPath(t.Name), err)
	}
	if want := w.topic(t); !sameJSON(n.data, want) {
		if err := w.set(topicPath(t.Name), want); err != nil {
			return err
		}
	}
	names, err := w.s.children(w.ctx, partitionsPath(t.Name))
	if errors.Is(err, gozk.ErrNoNode) {
		err = w.create(partitionsPath(t.Name), nil)
	} else {
		err = w.leaveOutIfStuck(partitionsPath(t.Name), err)
	}
	if err != nil {
		return err
	}
	there := make([]bool, len(t.Partitions))
	for _, name := range names {
		if i, err := strconv.Atoi(name); err == nil && i >= 0 && i < len(there) {
			there[i] = true
		} else if err := w.deleteTree(path.Join(partitionsPath(t.Name), name)); err != nil {
			return err
		}
	}
	states := make([][]byte, len(there)) // nil where the state znode is missing
	if err := parallel(len(there), mirrorReaders, func(i int) error {
		if !there[i] {
			return nil
		}
		n, err := w.s.get(w.ctx, statePath(t.Name, i))
		if errors.Is(err, gozk.ErrNoNode) {
			return nil
		}
		states[i] = append([]byte{}, n.data...)
		return err
	}); err != nil {
		return w.leaveOutIfStuck(partitionsPath(t.Name), err)
	}
	for i, p := range t.Partitions {
		var err error
		switch {
		case !there[i]:
			err = w.createPartition(t.Name, i, p)
		case states[i] == nil:
			err = w.create(statePath(t.Name, i), zkdata.StateJSON(p, w.f.epoch))
		case !bytes.Equal(states[i], zkdata.StateJSON(p, epochOf(states[i]))):
			err = w.set(statePath(t.Name, i), zkdata.StateJSON(p, w.f.epoch))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// epochOf returns the controller epoch in a partition's state znode, or -1 if it has none.
func epochOf(state []byte) int32 {
	v := struct {
		Epoch int32 `json:"controller_epoch"`
	}{-1}
	// Invalid JSON leaves the epoch at -1.
	_ = json.Unmarshal(state, &v)
	return v.Epoch
}

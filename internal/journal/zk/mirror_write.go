package zk

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"

	"gregor/internal/metadata"

	gozk "github.com/go-zookeeper/zk"
)

const (
	mirrorOps     = 500       // operations in a multi, approximately
	mirrorBytes   = 256 << 10 // maximum size of a multi
	mirrorReaders = 4         // requests in flight; requests of the journal are sent in between
)

// mirrorWrite is one step of a Mirror. It groups operations into multis.
type mirrorWrite struct {
	m     *Mirror
	f     *fence
	s     *session
	ctx   context.Context
	ops   ops
	bytes int

	versions map[string]int32 // of the znodes below configsPath that were read
}

// version keeps a correction from erasing what a tool has written since the znode was read.
func (w *mirrorWrite) version(p string) int32 {
	if version, read := w.versions[p]; read {
		return version
	}
	return anyVersion
}

func (w *mirrorWrite) add(op any, size int) error {
	w.ops = append(w.ops, op)
	w.bytes += size + 100
	if len(w.ops) < mirrorOps && w.bytes < mirrorBytes {
		return nil
	}
	return w.flush()
}

// flush writes the collected operations. If the result is unknown it does not retry: the next step reads the existing
// znodes.
func (w *mirrorWrite) flush() error {
	if len(w.ops) == 0 {
		return nil
	}
	if err := w.m.root.verify(w.ctx, w.s); err != nil { // the users' keys must not go into a stranger's znodes
		return err
	}
	_, err := w.s.try(w.ctx, append(ops{w.f.check()}, w.ops...))
	w.ops, w.bytes = nil, 0
	if err == nil || !answered(err) {
		w.m.lastComplete = nil // until the step is complete
	}
	if errors.Is(err, gozk.ErrBadVersion) {
		if err := w.f.verify(w.ctx); err != nil {
			return err
		}
		w.m.signal()
		return errChangesWaiting
	}
	return err
}

func (w *mirrorWrite) create(p string, data []byte) error {
	return w.add(w.s.create(p, data, 0), len(p)+len(data))
}

func (w *mirrorWrite) set(p string, data []byte) error {
	return w.add(w.s.set(p, data, w.version(p)), len(p)+len(data))
}

func (w *mirrorWrite) delete(p string) error { return w.add(w.s.delete(p, w.version(p)), len(p)) }

func topicPath(name string) string       { return topicsPath + "/" + name }
func topicConfigPath(name string) string { return topicConfigsPath + "/" + name }
func partitionsPath(name string) string  { return topicPath(name) + "/partitions" }
func partitionPath(name string, id int) string {
	return partitionsPath(name) + "/" + strconv.Itoa(id)
}
func statePath(name string, id int) string { return partitionPath(name, id) + "/state" }

// configPath returns the znode of a resource's configuration. ok is false for resources that Kafka 3.9 does not store
// there.
func configPath(r metadata.ConfigResource) (p string, ok bool) {
	switch {
	case r.Kind == metadata.TopicConfig && r.Name != "":
		return topicConfigPath(r.Name), true
	case r.Kind == metadata.BrokerConfig && r.Name == "":
		return brokerConfigsPath + "/" + DefaultEntity, true
	case r.Kind == metadata.BrokerConfig:
		return brokerConfigsPath + "/" + r.Name, true
	}
	return "", false
}

// topic returns the data for the znode of a topic. If it is too large, it has no assignment. The states of the
// partitions exist anyway.
func (w *mirrorWrite) topic(t *metadata.Topic) []byte {
	data := topicJSON(t)
	if len(data) <= maxZnodeBytes {
		return data
	}
	if _, ok := w.m.warned[t.Name]; !ok {
		w.m.warned[t.Name] = struct{}{}
		w.m.log.Warn("the assignment of a topic is too large for a znode and is not written; only people and tools that read it are affected", "znode", topicPath(t.Name), "partitions", len(t.Partitions), "bytes", len(data))
	}
	return topicJSON(&metadata.Topic{Name: t.Name, ID: t.ID})
}

// changes writes the differences between two images for the given topics and configurations.
func (w *mirrorWrite) changes(old, image *metadata.Image, topics map[string]struct{}, configs map[metadata.ConfigResource]struct{}) error {
	for name := range topics {
		if err := w.changeTopic(old, image, name); err != nil {
			return err
		}
	}
	for r := range configs {
		p, ok := configPath(r)
		if !ok || r.Kind == metadata.TopicConfig && (image.Topic(r.Name) == nil || old.Topic(r.Name) == nil) {
			continue // created and deleted with its topic
		}
		is, was := image.Config(r.Kind, r.Name), old.Config(r.Kind, r.Name)
		var err error
		switch {
		case r.Kind == metadata.TopicConfig || was != nil && is != nil:
			err = w.set(p, configJSON(is))
		case is != nil:
			err = w.create(p, configJSON(is))
		case was != nil:
			err = w.delete(p)
		}
		if err != nil {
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
		if err := w.create(topicConfigPath(name), configJSON(image.Config(metadata.TopicConfig, name))); err != nil {
			return err
		}
		return w.createTopic(is)
	case is == nil:
		return w.deleteTopic(name, len(was.Partitions))
	}
	if !sameAssignment(was, is) {
		if err := w.set(topicPath(name), w.topic(is)); err != nil {
			return err
		}
	}
	if was.ID != is.ID { // deleted and created again
		if err := w.set(topicConfigPath(name), configJSON(image.Config(metadata.TopicConfig, name))); err != nil {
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
			if err := w.set(statePath(name, i), stateJSON(p, w.f.epoch)); err != nil {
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
	return w.create(statePath(name, i), stateJSON(p, w.f.epoch))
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
	return errors.Join(w.delete(partitionsPath(name)), w.delete(topicPath(name)), w.delete(topicConfigPath(name)))
}

// reconcile changes the existing znodes so that they match an image.
func (w *mirrorWrite) reconcile(image *metadata.Image) error {
	for _, p := range kafkaPaths {
		if err := w.s.ensure(w.ctx, p, nil); err != nil {
			return err
		}
	}
	if err := w.reconcileConfigs(image); err != nil {
		return err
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

// reconcileTopic compares the znodes of a topic with the image.
func (w *mirrorWrite) reconcileTopic(t *metadata.Topic) error {
	n, err := w.s.get(w.ctx, topicPath(t.Name))
	if err != nil {
		return err
	}
	if want := w.topic(t); !sameJSON(n.data, want) {
		if err := w.set(topicPath(t.Name), want); err != nil {
			return err
		}
	}
	names, err := w.s.children(w.ctx, partitionsPath(t.Name))
	if errors.Is(err, gozk.ErrNoNode) {
		err = w.create(partitionsPath(t.Name), nil)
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
	states := make([][]byte, len(there)) // nil: no znode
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
		return err
	}
	for i, p := range t.Partitions {
		var err error
		switch {
		case !there[i]:
			err = w.createPartition(t.Name, i, p)
		case states[i] == nil:
			err = w.create(statePath(t.Name, i), stateJSON(p, w.f.epoch))
		case !bytes.Equal(states[i], stateJSON(p, epochOf(states[i]))):
			err = w.set(statePath(t.Name, i), stateJSON(p, w.f.epoch))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// epochOf returns the epoch of the controller that wrote a state. Different epochs are not a difference between
// states.
func epochOf(state []byte) int32 {
	v := struct {
		Epoch int32 `json:"controller_epoch"`
	}{-1}
	_ = json.Unmarshal(state, &v) // invalid data differs from each state
	return v.Epoch
}

// sameJSON reports whether two JSON texts have the same value.
func sameJSON(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	var x, y any
	if json.Unmarshal(a, &x) != nil || json.Unmarshal(b, &y) != nil {
		return false
	}
	p, _ := json.Marshal(x)
	q, _ := json.Marshal(y)
	return bytes.Equal(p, q)
}

// deleteTree deletes a znode and everything below it.
func (w *mirrorWrite) deleteTree(p string) error {
	names, err := w.s.children(w.ctx, p)
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := w.deleteTree(path.Join(p, name)); err != nil {
			return fmt.Errorf("znode %s: %w", p, err)
		}
	}
	return w.delete(p)
}

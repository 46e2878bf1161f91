package zk

import (
	"fmt"
	"maps"
	"slices"

	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/metadata"
)

// configParents are the parents of the config znodes of topics, brokers and clients.
var configParents = append([]string{topicConfigsPath, brokerConfigsPath}, zkdata.ClientParents...)

func topicConfigPath(name string) string { return topicConfigsPath + "/" + name }

// configPath returns the znode of a resource's configuration. ok is false for resources that Kafka
// 3.9 does not store there.
func configPath(r metadata.ConfigResource) (p string, ok bool) {
	switch {
	case r.Kind == metadata.TopicConfig && r.Name != "":
		return topicConfigPath(r.Name), true
	case r.Kind == metadata.BrokerConfig && r.Name == "":
		return brokerConfigsPath + "/" + zkdata.DefaultEntity, true
	case r.Kind == metadata.BrokerConfig:
		return brokerConfigsPath + "/" + r.Name, true
	}
	return "", false
}

// configZnodes computes from a metadata image what the config znodes of all topics, brokers and
// clients should contain, by path. It also fills the clients argument, which must be empty.
func configZnodes(image *metadata.Image, clients zkdata.ClientZnodes) map[string][]byte {
	all := clients.Load(image)
	for t := range image.Topics() {
		all[topicConfigPath(t.Name)] = zkdata.ConfigJSON(nil)
	}
	for r, values := range image.Configs() {
		if p, ok := configPath(r); ok {
			all[p] = zkdata.ConfigJSON(values)
		}
	}
	return all
}

// copyConfigs writes the settings that differ between old and image to the znodes below /config. If
// old is nil, it compares all these znodes with image.
func (w *mirrorWrite) copyConfigs(old, image *metadata.Image, configs map[metadata.ConfigResource]struct{}) (err error) {
	if old == nil {
		err = w.reconcileConfigs(image)
	} else {
		err = w.changeConfigs(old, image, configs)
	}
	if err != nil {
		return err
	}
	return w.flush()
}

func (w *mirrorWrite) changeConfigs(old, image *metadata.Image, configs map[metadata.ConfigResource]struct{}) error {
	found, want := w.m.clients.Advance(old, image)
	maps.Copy(found, resourceZnodes(old, configs))
	maps.Copy(want, resourceZnodes(image, configs))
	entities, err := w.rereadEntities(image, found, want)
	if err != nil {
		return err
	}
	// Config znodes may hold secrets, which must never be written to a znode with a wrong ACL. If a
	// wrong ACL has been noticed and not yet dealt with, reconcile all znodes below /config instead
	// of writing only the changes.
	if len(entities) > 0 {
		damaged, err := w.m.findDamage(w.f)
		if err != nil {
			return err
		}
		if damaged {
			return w.reconcileConfigs(image)
		}
	}
	if err := w.compareEntities(entities, nil, found, want); err != nil {
		return err
	}
	return w.follow(found, want)
}

// findDamage reports whether the znodes below /config may be wrong, so that all of them must be
// compared with the metadata. There are two cases:
//   - The ACL of one of these znodes has locked the brokers out for a while.
//   - Somebody has deleted /config/users.
func (m *Mirror) findDamage(f *fence) (bool, error) {
	distrusted, err := f.s.readDistrusted(m.ctx)
	if err != nil {
		return false, err
	}
	for p := range distrusted {
		if !m.configsCopy.leftOut.contains(p) {
			return true, nil
		}
	}
	usersCreated, err := f.s.createdZxid(m.ctx, usersPath)
	return usersCreated != m.entities.usersCreated, err
}

func (m *Mirror) noticeDamage(f *fence) error {
	damaged, err := m.findDamage(f)
	if damaged {
		m.configsCopy.written = nil
	}
	return err
}

// resourceZnodes returns the data of the znodes of some topics and brokers, by path. A topic has a
// znode even without settings.
func resourceZnodes(image *metadata.Image, resources map[metadata.ConfigResource]struct{}) map[string][]byte {
	znodes := map[string][]byte{}
	for r := range resources {
		values := image.Config(r.Kind, r.Name)
		isTopic := r.Kind == metadata.TopicConfig && image.Topic(r.Name) != nil
		if p, ok := configPath(r); ok && (values != nil || isTopic) {
			znodes[p] = zkdata.ConfigJSON(values)
		}
	}
	return znodes
}

// reconcileConfigs makes the config znodes of all topics, brokers and clients match a metadata
// image.
func (w *mirrorWrite) reconcileConfigs(image *metadata.Image) error {
	distrusted, err := w.s.readDistrusted(w.ctx)
	if err != nil {
		return err
	}
	if err := w.reclaimDistrusted(distrusted); err != nil {
		return err
	}
	w.m.clients = zkdata.ClientZnodes{}
	want := configZnodes(image, w.m.clients)
	if err := w.leaveOutNewAndUnreadable(want); err != nil {
		return err
	}
	found := map[string][]byte{}
	for _, parent := range configParents {
		if w.leftOut[parent] {
			continue
		}
		err := w.s.ensure(w.ctx, parent, nil)
		if err == nil {
			err = w.gather(parent, found, want)
		}
		if err := w.leaveOutIfStuck(parent, err); err != nil {
			return fmt.Errorf("znode %s: %w", w.s.c.path(parent), err)
		}
	}
	if err := w.compareAllEntities(distrusted, found, want); err != nil {
		return err
	}
	if err := w.follow(found, want); err != nil {
		return err
	}
	return w.trustAgain(distrusted)
}

// follow creates, updates and deletes znodes to get from one state to another. Both arguments map
// paths to data: the first is what ZooKeeper has, and the second is what it should have.
func (w *mirrorWrite) follow(old, now map[string][]byte) error {
	for _, p := range slices.Sorted(maps.Keys(now)) { // parents first
		was, there := old[p]
		var err error
		switch {
		case !there:
			err = w.create(p, now[p])
		case len(was)+len(now[p]) > 0 && !sameJSON(was, now[p]):
			err = w.set(p, now[p])
		}
		if err != nil {
			return err
		}
	}
	for _, p := range slices.Backward(slices.Sorted(maps.Keys(old))) {
		if _, stays := now[p]; !stays {
			if err := w.delete(p); err != nil {
				return err
			}
		}
	}
	// The config znode of each user and broker has a companion znode, the baseline, which records
	// the values that the controller already knows. A baseline is normally written together with
	// its config znode. Now write the baselines whose config znodes needed no change.
	for _, baseline := range w.baselines {
		if err := w.add(baseline); err != nil {
			return err
		}
	}
	return nil
}

// gather recursively reads the znodes below parent into the found map. The caller deletes those
// that are not in the want map.
//
// Other programs may store their own znodes below the config znode of a topic or broker. To protect
// these, gather does not descend into such a config znode if it is in the want map.
func (w *mirrorWrite) gather(parent string, found, want map[string][]byte) error {
	names, err := w.s.children(w.ctx, parent)
	if err != nil {
		return w.leaveOutIfStuck(parent, err)
	}
	withChildren, err := w.read(childPaths(parent, names), found)
	if err != nil {
		return err
	}
	for _, p := range withChildren {
		if want[p] != nil && (parent == topicConfigsPath || parent == brokerConfigsPath) {
			continue
		}
		if err := w.gather(p, found, want); err != nil {
			return err
		}
	}
	return nil
}

// read stores the data of the znodes at paths in found, and returns the paths that have children.
// Unreadable znodes are excluded from mirroring.
func (w *mirrorWrite) read(paths []string, found map[string][]byte) (withChildren []string, err error) {
	paths = slices.DeleteFunc(paths, w.leftOut.contains)
	nodes := make([]znode, len(paths))
	unreadable := make([]bool, len(paths))
	if err := parallel(len(paths), mirrorReaders, func(i int) (err error) {
		nodes[i], err = w.s.find(w.ctx, paths[i])
		if isStuck(err) {
			unreadable[i] = true
			return nil
		}
		return err
	}); err != nil {
		return nil, err
	}
	for i, n := range nodes {
		p := paths[i]
		if unreadable[i] {
			if err := w.leaveOut(p); err != nil {
				return nil, err
			}
		}
		if n.stat == nil {
			continue // unreadable or deleted
		}
		found[p] = n.data
		w.versions[p] = n.stat.Version
		if n.stat.NumChildren > 0 {
			withChildren = append(withChildren, p)
		}
	}
	return withChildren, nil
}

package zk

import (
	"fmt"
	"maps"
	"slices"

	"gregor/internal/metadata"
)

// configParents are the znodes below which the copy has settings.
var configParents = append([]string{topicConfigsPath, brokerConfigsPath}, clientParents...)

func topicConfigPath(name string) string { return topicConfigsPath + "/" + name }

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

// configZnodes returns the data of all znodes below configParents, by path. It also fills clients, which must be empty.
func configZnodes(image *metadata.Image, clients clientZnodes) map[string][]byte {
	all := clients.load(image)
	for t := range image.Topics() {
		all[topicConfigPath(t.Name)] = configJSON(nil)
	}
	for r, values := range image.Configs() {
		if p, ok := configPath(r); ok {
			all[p] = configJSON(values)
		}
	}
	return all
}

// copyConfigs writes the settings that have changed since an older image. If that image is nil, it compares all znodes.
func (w *mirrorWrite) copyConfigs(old, image *metadata.Image, configs map[metadata.ConfigResource]struct{}) (err error) {
	if old == nil {
		err = w.reconcileConfigs(image)
	} else {
		err = w.follow(resourceZnodes(old, configs), resourceZnodes(image, configs))
		if err == nil {
			err = w.follow(w.m.clients.advance(old, image))
		}
	}
	if err == nil {
		err = w.flush()
	}
	if err == nil {
		w.m.unannounced.noteComplete(image)
	} else if w.wrote {
		w.m.unannounced.lastComplete = nil
	}
	return err
}

// resourceZnodes returns the data of the znodes of some topics and brokers, by path. A topic has a znode even without settings.
func resourceZnodes(image *metadata.Image, resources map[metadata.ConfigResource]struct{}) map[string][]byte {
	znodes := map[string][]byte{}
	for r := range resources {
		values := image.Config(r.Kind, r.Name)
		isTopic := r.Kind == metadata.TopicConfig && image.Topic(r.Name) != nil
		if p, ok := configPath(r); ok && (values != nil || isTopic) {
			znodes[p] = configJSON(values)
		}
	}
	return znodes
}

// reconcileConfigs changes the znodes below configParents so that they match an image.
func (w *mirrorWrite) reconcileConfigs(image *metadata.Image) error {
	distrusted, err := w.s.readDistrusted(w.ctx)
	if err != nil {
		return err
	}
	if err := w.reclaimDistrusted(distrusted); err != nil {
		return err
	}
	w.m.clients = clientZnodes{}
	want := configZnodes(image, w.m.clients)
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
	usersCreated, err := w.s.createdZxid(w.ctx, usersPath)
	if err != nil {
		return err
	}
	u := &w.m.unannounced
	if usersCreated != u.usersCreated { // no tool deletes the parent, so the users are missing by a slip
		u.usersCreated = usersCreated
		u.lastComplete = nil
	}
	// A distrusted znode must be corrected before its marker goes, and the announcement that might follow would not count.
	wasLocked := func(p string) bool { return distrusted.contains(p) || w.leftOut.contains(p) }
	differing := slices.DeleteFunc(differingEntities(found, want), wasLocked)
	if u.lastComplete != nil {
		differing = u.spare(differing, found, want, configZnodes(u.lastComplete, clientZnodes{}))
	}
	if err := w.m.checkNoChanges(differing, found); err != nil {
		return err
	}
	if err := w.follow(found, want); err != nil {
		return err
	}
	return w.trustAgain(distrusted)
}

// follow changes znodes from one set to another.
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
	return nil
}

// gather reads the znodes below a parent. It ignores what others keep below the settings of a topic or a broker that stay.
func (w *mirrorWrite) gather(parent string, found, want map[string][]byte) error {
	names, err := w.s.children(w.ctx, parent)
	if err != nil {
		return w.leaveOutIfStuck(parent, err)
	}
	paths := slices.DeleteFunc(childPaths(parent, names), w.leftOut.contains)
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
		return err
	}
	for i, n := range nodes {
		p := paths[i]
		if unreadable[i] && w.m.newAndUnreadable[p] && want[p] == nil {
			w.leftOut[p] = true // it has nothing outdated, so its announcement may still count
		} else if unreadable[i] {
			if err := w.leaveOut(p); err != nil {
				return err
			}
		}
		if n.stat == nil {
			continue // unreadable, or deleted since it was listed
		}
		found[p] = n.data
		w.versions[p] = n.stat.Version
		keepsChildren := want[p] != nil && (parent == topicConfigsPath || parent == brokerConfigsPath)
		if n.stat.NumChildren > 0 && !keepsChildren {
			if err := w.gather(p, found, want); err != nil {
				return err
			}
		}
	}
	return nil
}

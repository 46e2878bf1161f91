package zk

import (
	"maps"
	"slices"

	"gregor/internal/metadata"
)

// configParents are the znodes below which the copy has settings.
var configParents = append([]string{topicConfigsPath, brokerConfigsPath}, clientParents...)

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

// reconcileConfigs changes the znodes below configParents so that they match an image.
func (w *mirrorWrite) reconcileConfigs(image *metadata.Image) error {
	w.m.clients = clientZnodes{}
	want := configZnodes(image, w.m.clients)
	found := map[string][]byte{}
	for _, parent := range configParents {
		if err := w.gather(parent, found, want); err != nil {
			return err
		}
	}
	usersCreated, err := w.s.createdZxid(w.ctx, usersPath)
	if err != nil {
		return err
	}
	if usersCreated != w.m.usersCreated { // no tool deletes the parent, so the users are missing by a slip
		w.m.usersCreated = usersCreated
		w.m.lastComplete = nil
	}
	if w.m.lastComplete != nil {
		w.m.spareUnannounced(found, want, configZnodes(w.m.lastComplete, clientZnodes{}))
	}
	if err := w.m.checkNoChanges(found, want); err != nil {
		return err
	}
	return w.follow(found, want)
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

// gather reads the znodes below a parent. It leaves out what others keep below the settings of a topic or a broker that stay.
func (w *mirrorWrite) gather(parent string, found, want map[string][]byte) error {
	names, err := w.s.children(w.ctx, parent)
	if err != nil {
		return err
	}
	nodes := make([]znode, len(names))
	if err := parallel(len(names), mirrorReaders, func(i int) (err error) {
		nodes[i], err = w.s.find(w.ctx, parent+"/"+names[i])
		return err
	}); err != nil {
		return err
	}
	for i, n := range nodes {
		if n.stat == nil {
			continue // deleted since it was listed
		}
		p := parent + "/" + names[i]
		found[p] = n.data
		w.versions[p] = n.stat.Version
		leftOut := want[p] != nil && (parent == topicConfigsPath || parent == brokerConfigsPath)
		if n.stat.NumChildren > 0 && !leftOut {
			if err := w.gather(p, found, want); err != nil {
				return err
			}
		}
	}
	return nil
}

package zkdata

import (
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/metadata"
)

// ClientZnodes contains, by path, the znodes that store the quotas and SCRAM credentials of an
// image.
type ClientZnodes map[string]*clientZnode

type clientZnode struct {
	values map[string]string
	// uses is the number of settings stored in this znode and its descendants. The znode exists as
	// long as that number is positive.
	uses int
}

// clientSetting is one value of a znode.
type clientSetting struct{ path, key, value string }

// hasNoZnode reports whether the path is invalid in ZooKeeper, as for a user named "." or "..".
func (s clientSetting) hasNoZnode() bool { return !config.IsZnodePath(s.path) }

// Load fills z, which must be empty, from image. It returns the data of all znodes by path.
func (z ClientZnodes) Load(image *metadata.Image) map[string][]byte {
	_, all := z.Advance(metadata.NewImage(""), image)
	return all
}

// Advance updates z from one image to another. It returns the old and the new data of the znodes
// that may have changed.
func (z ClientZnodes) Advance(from, to *metadata.Image) (before, after map[string][]byte) {
	var removed, added []clientSetting
	for old, now := range to.QuotasSince(from) {
		removed = appendQuota(removed, old)
		added = appendQuota(added, now)
	}
	for old, now := range to.ScramCredentialsSince(from) {
		removed = appendCredential(removed, old)
		added = appendCredential(added, now)
	}
	removed = slices.DeleteFunc(removed, clientSetting.hasNoZnode)
	added = slices.DeleteFunc(added, clientSetting.hasNoZnode)
	changed := slices.Concat(removed, added)
	before = z.data(changed)
	for _, s := range removed {
		z.remove(s)
	}
	for _, s := range added {
		z.add(s)
	}
	return before, z.data(changed)
}

func (z ClientZnodes) add(s clientSetting) {
	for _, p := range s.znodes() {
		if z[p] == nil {
			z[p] = &clientZnode{values: map[string]string{}}
		}
		z[p].uses++
	}
	z[s.path].values[s.key] = s.value
}

func (z ClientZnodes) remove(s clientSetting) {
	delete(z[s.path].values, s.key)
	for _, p := range s.znodes() {
		z[p].uses--
		if z[p].uses == 0 {
			delete(z, p)
		}
	}
}

// data returns the contents of the znodes that store the given settings, and of their parents. The
// map is keyed by path, and omits znodes that do not exist.
func (z ClientZnodes) data(settings []clientSetting) map[string][]byte {
	all := map[string][]byte{}
	for _, s := range settings {
		for _, p := range s.znodes() {
			if data, exists := z.DataOf(p); exists {
				all[p] = data
			}
		}
	}
	return all
}

// DataOf returns the data of the znode p, and whether it exists. The data is nil for a znode that
// only has children.
func (z ClientZnodes) DataOf(p string) (data []byte, exists bool) {
	n := z[p]
	if n == nil || len(n.values) == 0 {
		return nil, n != nil
	}
	return ConfigJSON(n.values), true
}

// znodes returns the path of the znode that stores a setting, followed by its ancestors. It stops
// before the fixed znodes in ClientParents.
func (s clientSetting) znodes() (paths []string) {
	for p := s.path; !slices.Contains(ClientParents, p); p = p[:strings.LastIndexByte(p, '/')] {
		paths = append(paths, p)
	}
	return paths
}

func appendQuota(settings []clientSetting, q *metadata.Quota) []clientSetting {
	if q == nil {
		return settings
	}
	if p := quotaPath(q.Entity); p != "" {
		for key, v := range q.Values {
			settings = append(settings, clientSetting{p, key, quotaText(key, v)})
		}
	}
	return settings
}

func appendCredential(settings []clientSetting, r *metadata.UserScramCredentialRecord) []clientSetting {
	if r == nil || ScramNames[r.Mechanism] == "" {
		return settings
	}
	return append(settings, clientSetting{UserPath(r.Name), ScramNames[r.Mechanism], ScramRecordText(r)})
}

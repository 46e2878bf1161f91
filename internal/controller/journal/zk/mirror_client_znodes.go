package zk

import (
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/metadata"
)

// clientZnodes contains, by path, the znodes that store the quotas and SCRAM credentials of an
// image.
type clientZnodes map[string]*clientZnode

type clientZnode struct {
	values map[string]string
	// uses counts the values in this znode and its descendants. The znode exists while uses is
	// positive.
	uses int
}

// clientSetting is one value of a znode.
type clientSetting struct{ path, key, value string }

// hasNoZnode reports whether the path is invalid in ZooKeeper, as for a user named "." or "..".
func (s clientSetting) hasNoZnode() bool { return !config.IsZnodePath(s.path) }

// load fills z, which must be empty, from image. It returns the data of all znodes by path.
func (z clientZnodes) load(image *metadata.Image) map[string][]byte {
	_, all := z.advance(metadata.NewImage(""), image)
	return all
}

// advance updates z from one image to another. It returns the old and the new data of the znodes
// that may have changed.
func (z clientZnodes) advance(from, to *metadata.Image) (before, after map[string][]byte) {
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

func (z clientZnodes) add(s clientSetting) {
	for _, p := range s.znodes() {
		if z[p] == nil {
			z[p] = &clientZnode{values: map[string]string{}}
		}
		z[p].uses++
	}
	z[s.path].values[s.key] = s.value
}

func (z clientZnodes) remove(s clientSetting) {
	delete(z[s.path].values, s.key)
	for _, p := range s.znodes() {
		z[p].uses--
		if z[p].uses == 0 {
			delete(z, p)
		}
	}
}

// data returns, by path, the data of the existing znodes that store the given settings, and of
// their parents.
func (z clientZnodes) data(settings []clientSetting) map[string][]byte {
	all := map[string][]byte{}
	for _, s := range settings {
		for _, p := range s.znodes() {
			if data, exists := z.dataOf(p); exists {
				all[p] = data
			}
		}
	}
	return all
}

// dataOf returns the data of the znode p, and whether it exists. The data is nil for a znode that
// only has children.
func (z clientZnodes) dataOf(p string) (data []byte, exists bool) {
	n := z[p]
	if n == nil || len(n.values) == 0 {
		return nil, n != nil
	}
	return configJSON(n.values), true
}

// znodes returns the path of a setting, and its parents below clientParents.
func (s clientSetting) znodes() (paths []string) {
	for p := s.path; !slices.Contains(clientParents, p); p = p[:strings.LastIndexByte(p, '/')] {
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
	if r == nil || scramNames[r.Mechanism] == "" {
		return settings
	}
	return append(settings, clientSetting{userPath(r.Name), scramNames[r.Mechanism], scramText(r)})
}

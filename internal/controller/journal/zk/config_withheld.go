package zk

import (
	"bytes"
	"context"
	"path"
	"slices"

	"gregor/internal/controller/journal/zk/zkdata"
)

// withheld is a placeholder that replaces an untrusted value in the config znode of a user or a
// broker. It means "keep the value that the cluster metadata has for this key".
//
// Values are untrusted if the znode was writable by everyone for a while. They cannot stay, because
// the next config change notification for the znode would apply them. The alternatives to a
// placeholder do not work:
//   - The correct values must come from a controller, and none may be running.
//   - If the keys were deleted from the znode, the next notification would delete them from the
//     metadata.
const withheld = "unknown until a broker runs"

// listEntities returns the paths of the config znodes of users and brokers. It omits znodes whose
// parent cannot be read.
func (s *session) listEntities(ctx context.Context) (paths []string, err error) {
	for _, parent := range entityParents {
		names, err := s.list(ctx, parent)
		if err != nil && !isStuck(err) {
			return nil, err
		}
		paths = append(paths, childPaths(parent, names)...)
	}
	return paths, nil
}

// withholdValues overwrites all user credentials and broker settings below /config with a
// placeholder text, because an unauthorized client may have written them. The check argument is a
// precondition, which is sent in the same ZooKeeper multi as each write.
func (s *session) withholdValues(ctx context.Context, check any) error {
	for _, parent := range entityParents {
		if err := s.ensure(ctx, parent, nil); err != nil {
			return err
		}
	}
	paths, err := s.listEntities(ctx)
	if err != nil {
		return err
	}
	distrusted, err := s.readDistrusted(ctx)
	if err != nil {
		return err
	}
	paths = slices.DeleteFunc(paths, distrusted.contains)
	return parallel(len(paths), aclRequests, func(i int) error {
		p := paths[i]
		err := s.withholdValuesOf(ctx, p, check)
		// A conflict means that another broker or tool is also writing placeholders, and wrote this
		// znode first. Try once more.
		if isConflict(err) {
			err = s.withholdValuesOf(ctx, p, check)
		}
		return err
	})
}

func (s *session) withholdValuesOf(ctx context.Context, p string, check any) error {
	n, err := s.find(ctx, p)
	if err != nil {
		return err
	}
	data := withheldData(p, n.data)
	if len(n.data) == 0 || bytes.Equal(data, n.data) {
		return nil
	}
	return s.multi(ctx, ops{check, s.set(p, data, n.stat.Version)})
}

func withheldData(p string, data []byte) []byte {
	found, _ := zkdata.ParseConfig(data) // malformed JSON counts as no settings
	values := map[string]string{}
	for key, value := range found {
		// A user's quotas need no placeholder, because the controller never accepts quotas from a
		// znode.
		if path.Dir(p) != usersPath || zkdata.IsCredential(key) {
			value = withheld
		}
		values[key] = value
	}
	data = zkdata.ConfigJSON(values)
	// The placeholders may make the data too large for a znode. Drop all keys in that case, because
	// no legitimate client writes so many.
	if len(data) > maxZnodeBytes {
		return zkdata.ConfigJSON(nil)
	}
	return data
}

package zk

import (
	"bytes"
	"context"
	"path"
	"slices"

	"gregor/internal/controller/journal/zk/zkdata"
)

// withheld is a placeholder in the config znode of a user or a broker. It stands for the value that
// the cluster metadata has for the same key.
//
// If anyone could write such a znode for a while, its values may come from an unauthorized client.
// They would all take effect with the next change notification from Apache Kafka's kafka-configs.
// The placeholder is used because the alternatives do not work:
//   - Only a controller can restore the right values, but all brokers may be stopped.
//   - If the values were deleted, the next notification would delete them from the metadata too.
const withheld = "unknown until a broker runs"

// numericSetting protects older releases from the placeholder text that replaces untrusted values
// in a broker's config znode. This setting is always added to such a znode, with the placeholder as
// its value. An older release fails to parse that as a number. It then refuses the whole znode,
// instead of applying the placeholders as real values.
const numericSetting = "log.index.interval.bytes"

// listEntities returns the paths of the znodes of users and brokers, as far as their parents are
// readable.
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
		// After a conflict, another broker or tool is doing the same work, and wrote this znode
		// first.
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
	if path.Dir(p) == brokerConfigsPath {
		values[numericSetting] = withheld
	}
	for key, value := range found {
		// A user's quotas need no placeholder, because the controller never accepts quotas from a
		// znode.
		if path.Dir(p) != usersPath || zkdata.IsCredential(key) {
			value = withheld
		}
		values[key] = value
	}
	data = zkdata.ConfigJSON(values)
	// No legitimate client writes this many keys.
	if len(data) > maxZnodeBytes {
		return zkdata.ConfigJSON(nil)
	}
	return data
}

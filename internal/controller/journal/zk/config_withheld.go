package zk

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"slices"
)

// Apache Kafka's tool announces all that it finds in the znode of an entity, also what a stranger has written while that znode was open.
// Only a controller can correct the copy, and all brokers may be stopped. If the values were deleted, the tool would delete them from
// the metadata too. So each value is replaced with this text, which stands for whatever the metadata has.
const withheld = "unknown until a broker runs"

// numericSetting is withheld for each broker. Older releases then refuse the znode, instead of taking the text for a real value.
const numericSetting = "log.index.interval.bytes"

// listEntities returns the paths of the znodes of users and brokers, as far as their parents are readable.
func (s *session) listEntities(ctx context.Context) (paths []string, err error) {
	for _, parent := range entityParents {
		names, err := s.list(ctx, parent)
		if err != nil && !isStuck(err) {
			return nil, fmt.Errorf("znode %s: %w", s.c.path(parent), err)
		}
		paths = append(paths, childPaths(parent, names)...)
	}
	return paths, nil
}

// withholdValues replaces the credentials of all users and the settings of all brokers in the copy. Each write depends on the check.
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
		if isConflict(err) { // another owner does the same work, and was faster with this znode
			err = s.withholdValuesOf(ctx, p, check)
		}
		return err
	})
}

func (s *session) withholdValuesOf(ctx context.Context, p string, check any) error {
	n, err := s.find(ctx, p)
	if err != nil {
		return fmt.Errorf("znode %s: %w", s.c.path(p), err)
	}
	data := withheldData(p, n.data)
	if len(n.data) == 0 || bytes.Equal(data, n.data) {
		return nil
	}
	return s.multi(ctx, ops{check, s.set(p, data, n.stat.Version)})
}

func withheldData(p string, data []byte) []byte {
	found, _ := parseConfig(data) // invalid data has no values
	values := map[string]string{}
	if path.Dir(p) == brokerConfigsPath {
		values[numericSetting] = withheld
	}
	for key, value := range found {
		if path.Dir(p) != usersPath || isCredential(key) { // no announcement changes a quota
			value = withheld
		}
		values[key] = value
	}
	data = configJSON(values)
	if len(data) > maxZnodeBytes { // only a stranger writes so many keys
		return configJSON(nil)
	}
	return data
}

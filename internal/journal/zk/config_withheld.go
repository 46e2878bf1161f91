package zk

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
)

// Apache Kafka's tool announces all that it finds in the znode of an entity, also what a stranger has written while that znode was open.
// Only a controller can correct the copy, and none may run. Deleting the values would have the tool delete them from the metadata too.
// So each value is replaced with this text, which stands for whatever the metadata has.
const withheld = "unknown until a broker runs"

// withholdValues replaces the credentials of all users and the settings of all brokers in the copy. Each write depends on the check.
func (s *session) withholdValues(ctx context.Context, check any) error {
	var paths []string
	for _, parent := range []string{usersPath, brokerConfigsPath} {
		names, err := s.list(ctx, parent)
		if err != nil {
			return fmt.Errorf("znode %s: %w", s.c.path(parent), err)
		}
		paths = append(paths, childPaths(parent, names)...)
	}
	return parallel(len(paths), aclRequests, func(i int) error {
		if err := s.withholdValuesOf(ctx, paths[i], check); err != nil && !isStuck(err) { // Apache Kafka's tool cannot use a locked znode either
			return fmt.Errorf("znode %s: %w", s.c.path(paths[i]), err)
		}
		return nil
	})
}

func (s *session) withholdValuesOf(ctx context.Context, p string, check any) error {
	n, err := s.find(ctx, p)
	if err != nil || len(n.data) == 0 {
		return err
	}
	values, _ := parseConfig(n.data) // invalid data is replaced with no values
	credentials := slices.Collect(maps.Values(scramNames))
	for key := range values {
		if path.Dir(p) != usersPath || slices.Contains(credentials, key) { // no announcement changes a quota
			values[key] = withheld
		}
	}
	data := configJSON(values)
	if len(data) > maxZnodeBytes { // only a stranger writes so many keys
		data = configJSON(nil)
	}
	return s.multi(ctx, ops{check, s.set(p, data, n.stat.Version)})
}

// resolveWithheld returns values in which each withheld one is replaced with the actual one, or left out if there is none.
func resolveWithheld(values, actual map[string]string) map[string]string {
	resolved := map[string]string{}
	for key, value := range values {
		exists := true
		if value == withheld {
			value, exists = actual[key]
		}
		if exists {
			resolved[key] = value
		}
	}
	return resolved
}

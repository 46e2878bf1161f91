package controlplane

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/metadata"
)

// AddScramUsers writes the first SCRAM credentials of a new cluster to the ZooKeeper that v names.
// It leaves an existing cluster alone, where a user may be deleted or have another password.
func AddScramUsers(ctx context.Context, v *config.Values, users []*metadata.UserScramCredentialRecord) error {
	o, err := ZooKeeperOptions(v, nil)
	if err != nil {
		return err
	}
	t, err := zk.OpenTool(ctx, o)
	if err != nil {
		return err
	}
	defer t.Close()
	if exists, err := t.HasCluster(ctx); exists || err != nil {
		return err
	}
	for _, user := range users {
		if err := t.SetScramCredential(ctx, user); err != nil {
			return fmt.Errorf("cannot store the user %s in ZooKeeper: %w", user.Name, err)
		}
	}
	return nil
}

// CheckBrokerConfig validates the dynamic settings that result from a change by kafka-configs
// --zookeeper. They belong to one broker if perBroker is set, and are otherwise the cluster-wide
// defaults. The tool and the controller both call this function, so the controller refuses nothing
// that the tool has accepted.
func CheckBrokerConfig(values map[string]string, perBroker bool) error {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		switch {
		case len(key) > math.MaxInt16 || len(values[key]) > math.MaxInt16:
			return fmt.Errorf("%.100s is longer than %d bytes", key, math.MaxInt16)
		case strings.Contains(values[key], "encryptedPassword:"):
			return fmt.Errorf(
				"%s is encrypted with password.encoder.secret, which is not supported; put it into the broker's properties file", key)
		}
	}
	return config.ValidateBrokerUpdate(nil, values, perBroker)
}

package recovery

import (
	"context"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
	"gregor/internal/node/recovery/rebuild"
)

// Identify reads meta.properties and gregor-node.json in a directory, but not its replicas. The
// node may be running.
func Identify(fsys vfs.FS, path string) (*rebuild.Directory, error) {
	return (&sources{fs: fsys}).identify(path)
}

// RunningBrokers contacts the brokers that are registered in image, and returns the ids of the
// brokers that respond as members of the cluster. It connects with the security settings in v.
func RunningBrokers(
	ctx context.Context, v *config.Values, dial peer.Dialer, clusterID string, image *metadata.Image,
) (ids []int32, err error) {
	r := &recovery{Options: Options{Config: v, FS: vfs.OS{}, Dial: dial}, sources: &sources{nodeID: noNodeID}}
	set, err := r.listeners()
	if err != nil {
		return nil, err
	}
	brokers := r.registeredBrokers(image, set)
	if err := askAll(ctx, brokers); err != nil {
		return nil, err
	}
	for _, q := range brokers {
		if q.err == nil && q.who.ClusterID == clusterID {
			ids = append(ids, q.id)
		}
	}
	return ids, nil
}

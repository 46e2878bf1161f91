package recovery

import (
	"errors"
	"fmt"
	"slices"

	"gregor/internal/node/recovery/rebuild"
)

// chooseCluster determines the cluster to recover, and drops the sources of other clusters.
//
// A node that starts with an empty disk may create a new cluster, so sources of two clusters are
// common. chooseCluster picks the cluster that has topics. If several clusters have topics, any
// choice would lose data, so it returns an error and the operator must choose.
func (r *recovery) chooseCluster() error {
	var withTopics, others []claim
	for _, d := range r.Directories {
		if d.ClusterID != "" && d.ZooKeeper != r.Config.OnZooKeeper() {
			return errOtherKind(d)
		}
		if len(d.Replicas) > 0 {
			withTopics = append(withTopics, claim{d.Path, d.ClusterID})
		}
		others = append(others, claim{d.Path, d.ClusterID})
	}
	for _, c := range r.Copies {
		if c.Image.NumTopics() > 0 && c.Kind != rebuild.SetAsideLog {
			withTopics = append(withTopics, claim{c.Path, c.ClusterID})
		}
		if c.Kind != rebuild.SetAsideLog {
			others = append(others, claim{c.Path, c.ClusterID})
		}
	}
	configured := claim{"cluster.id in " + r.ConfigFile, r.Config.String("cluster.id")}
	chosen, err := agree(append(withTopics, configured))
	if err == nil && chosen == "" {
		chosen, err = agree(others)
	}
	if err != nil {
		return err
	}
	if chosen == "" && len(r.Directories)+len(r.Copies) == 0 {
		return errNoSource
	}
	if chosen == "" {
		return errors.New(
			"no source tells the cluster id; add a directory that has meta.properties with --from, or set cluster.id to the id that the cluster had")
	}
	r.clusterID = chosen
	r.dropOtherClusters()
	return nil
}

func errOtherKind(d *rebuild.Directory) error {
	if d.ZooKeeper {
		return fmt.Errorf(
			"%s belongs to a broker that uses ZooKeeper, but the properties file has no zookeeper.connect; correct the file, or leave the directory out",
			d.Path)
	}
	return fmt.Errorf(
		"%s belongs to a node that uses controllers, but the properties file has zookeeper.connect; correct the file, or leave the directory out",
		d.Path)
}

// claim names a source of metadata for the recovery, and the cluster id found in it. The id is ""
// if the source has none.
type claim struct{ source, clusterID string }

func agree(claims []claim) (string, error) {
	claims = slices.DeleteFunc(claims, func(c claim) bool { return c.clusterID == "" })
	for _, c := range claims {
		if first := claims[0]; c.clusterID != first.clusterID {
			return "", fmt.Errorf(
				"%s belongs to cluster %s, but %s to cluster %s, and two clusters cannot be merged. Leave out the one that is not wanted. "+
					"If that is this node's own directory, move it to another place; if it is ZooKeeper, use another path in zookeeper.connect",
				first.source, first.clusterID, c.source, c.clusterID)
		}
	}
	if len(claims) == 0 {
		return "", nil
	}
	return claims[0].clusterID, nil
}

func (r *recovery) dropOtherClusters() {
	isOther := func(clusterID string) bool { return clusterID != "" && clusterID != r.clusterID }
	r.Directories = slices.DeleteFunc(r.Directories, func(d *rebuild.Directory) bool {
		switch {
		case !isOther(d.ClusterID):
			return false
		case slices.Contains(r.own, d):
			r.foreign = append(r.foreign, d)
			add(&r.notes, "%s: belongs to cluster %s, which has no topics. The other sources belong to cluster %s.",
				d.Path, d.ClusterID, r.clusterID)
		default:
			add(&r.notes,
				"%s: not used, because it belongs to cluster %s, which has no topics. Node %d will refuse to start with it: move it to another place.",
				d.Path, d.ClusterID, d.NodeID)
		}
		return true
	})
	r.Copies = slices.DeleteFunc(r.Copies, func(c *rebuild.Copy) bool {
		if isOther(c.ClusterID) {
			add(&r.notes, "%s: not used, because it is the metadata of cluster %s.", c.Path, c.ClusterID)
		}
		return isOther(c.ClusterID)
	})
}

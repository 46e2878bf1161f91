package node

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"gregor/internal/base/jsonfile"
	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
)

// If all disks of a node are unmounted, its directories look like those of a first start. Only a
// file on another disk, Options.ClusterIDFile, can tell that the node already had a cluster.

const formerClusterVersion = 1

// formerCluster is the content of Options.ClusterIDFile.
type formerCluster struct {
	Version   int    `json:"version"`
	ClusterID string `json:"cluster_id"`
}

// refuseNewCluster returns an error if this node has served a cluster, and is about to begin or
// join another one. An empty broker may join its former cluster if its disk is confirmed as new.
func (n *Node) refuseNewCluster() error {
	former, err := n.formerClusterID()
	if err != nil || former == "" {
		return err
	}
	v, plan := n.live.Load(), n.member.Plan()
	// With cluster.id, a new cluster gets the id of the former one.
	isFounder := (plan.Alone || plan.Standalone) && !vfs.Exists(n.disk, filepath.Join(v.MetadataDir(), logfile.MetadataTopicDir))
	if n.ClusterID() == former && !isFounder {
		return n.member.ID().CheckMounted()
	}
	return fmt.Errorf("this node has been part of cluster %s, but that cluster's data is not in %s; mount the disk, or correct log.dirs "+
		"and the addresses of the controllers or of ZooKeeper; to go on in another cluster, without the former topics, delete %s",
		former, strings.Join(v.Directories(), ","), n.clusterIDFile)
}

// formerClusterID returns the id in Options.ClusterIDFile, or "" if there is no such file.
func (n *Node) formerClusterID() (string, error) {
	if n.clusterIDFile == "" {
		return "", nil
	}
	var former formerCluster
	err := jsonfile.Read(vfs.OS{}, n.clusterIDFile, formerClusterVersion, &former)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("cannot read the cluster id in %s: %w; make sure that the disks are mounted, and delete the file",
			n.clusterIDFile, err)
	}
	return former.ClusterID, nil
}

// rememberCluster writes Options.ClusterIDFile, unless it exists. So a full system disk cannot fail
// a restart.
func (n *Node) rememberCluster() error {
	if n.clusterIDFile == "" || vfs.Exists(vfs.OS{}, n.clusterIDFile) {
		return nil
	}
	if err := jsonfile.Write(vfs.OS{}, n.clusterIDFile, formerCluster{formerClusterVersion, n.ClusterID()}); err != nil {
		return fmt.Errorf("cannot save the cluster id: %w; this user must be able to write to %s", err, filepath.Dir(n.clusterIDFile))
	}
	return nil
}

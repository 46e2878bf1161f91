package node

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"gregor/internal/config"
	"gregor/internal/log"
	"gregor/internal/log/vfs"
	"gregor/internal/metadata"
	"gregor/internal/peer"
)

// metadataTopic is the name of the directory of the metadata log.
const metadataTopic = "__cluster_metadata-0"

// usedCheckpoint matches a snapshot at an offset above 0. The one at offset 0 is written by kafka-storage and only
// names the first voters.
var usedCheckpoint = regexp.MustCompile(`^(\d*[1-9]\d*)-\d+\.checkpoint$`)

// hasLog reports whether the metadata log in a directory has ever been part of a quorum: it has records or a
// snapshot, or has voted. It returns true for a directory that cannot be read.
func hasLog(disk vfs.FS, dir string) (bool, error) {
	dir = filepath.Join(dir, metadataTopic)
	entries, err := disk.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return true, err
	}
	for _, e := range entries {
		switch {
		case usedCheckpoint.MatchString(e.Name()):
			return true, nil
		case strings.HasSuffix(e.Name(), ".log"):
			if info, err := e.Info(); err != nil || info.Size() > 0 {
				return true, nil
			}
		case e.Name() == "quorum-state":
			var state struct {
				LeaderEpoch int `json:"leaderEpoch"`
			}
			text, err := readFile(disk, filepath.Join(dir, e.Name()))
			if err != nil || json.Unmarshal(text, &state) != nil || state.LeaderEpoch > 0 {
				return true, nil
			}
		}
	}
	return false, nil
}

func readFile(disk vfs.FS, path string) ([]byte, error) {
	f, err := disk.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.NewSectionReader(f, 0, size))
}

// directoryID returns the id of the metadata directory, or zero if it has none yet.
func directoryID(disk vfs.FS, v *config.Values) [16]byte {
	m, err := log.ReadMetaProperties(disk, v.MetadataDir())
	if err != nil || m == nil {
		return [16]byte{}
	}
	return m.DirectoryID
}

// hello returns the identity that this node reports to others.
func (n *Node) hello() peer.Identity {
	who := *n.who.Load()
	who.ClockMs = n.now().UnixMilli()
	if n.opened.Load() && !who.HasLog {
		s := n.journal.Status()
		who.HasLog = s.EndOffset > 0 || s.Epoch > 0
	}
	return who
}

// updateIdentity changes the identity that this node reports to others.
func (n *Node) updateIdentity(change func(*peer.Identity)) {
	next := *n.who.Load()
	change(&next)
	n.who.Store(&next)
}

// joinCluster finds out which cluster this node belongs to, and may wait for other nodes. It returns v with the ids
// that it found. joining is true if this node joins a quorum that may have known it before.
func (n *Node) joinCluster(ctx context.Context, v *config.Values) (values *config.Values, joining bool, err error) {
	switch {
	case v.OnZooKeeper():
		values, err = n.joinZooKeeper(ctx, v)
		return values, false, err
	case v.IsAlone():
		return v, false, nil
	}
	joining, err = n.joinQuorum(ctx, v)
	return v, joining, err
}

func (n *Node) joinQuorum(ctx context.Context, v *config.Values) (joining bool, err error) {
	began, err := hasLog(n.disk, v.MetadataDir())
	if err != nil {
		return false, explainDir(err, "metadata.log.dir")
	}
	n.updateIdentity(func(who *peer.Identity) {
		who.ClusterID, who.HasLog, who.DirectoryID = n.id.clusterID, began, directoryID(n.disk, v)
	})
	d := &discovery{asker: asker{dial: n.dialControllers, self: n.hello}, log: n.log, now: n.now}
	if n.roles.Controller && len(n.quorum.Voters) > 0 {
		if err := d.checkOwnVoter(ctx, n.quorum.Voters); err != nil {
			return false, err
		}
		verdict, err := d.voter(ctx, n.id.formatted, n.quorum.Voters)
		if err != nil {
			return false, err
		}
		if n.id.clusterID = verdict.clusterID; n.id.clusterID == "" {
			n.id.clusterID = metadata.NewUUID().String()
			n.log.Info("created the id of a new cluster", "cluster_id", n.id.clusterID)
		}
		return verdict.joining, nil
	}
	if n.startsCluster(ctx, d, began) {
		return false, n.startCluster(v)
	}
	if n.id.clusterID == "" {
		if n.id.clusterID, err = d.observer(ctx, n.controllers()); err != nil {
			return false, err
		}
	}
	return false, nil
}

// startsCluster reports whether this node has no cluster to join: it is a new controller, and
// controller.quorum.bootstrap.servers has only its own address, as in the server.properties that comes with Kafka.
func (n *Node) startsCluster(ctx context.Context, d *discovery, began bool) bool {
	if !n.roles.Controller || began || n.id.formatted || len(n.quorum.Bootstrap) != 1 || len(n.ctlAddrs) == 0 {
		return false
	}
	who, err := d.hello(ctx, n.quorum.Bootstrap[0])
	return err == nil && who.Process == n.hello().Process
}

// startCluster makes this node the first voter of a new quorum that keeps its voters in the metadata log, like
// kafka-storage format --standalone.
func (n *Node) startCluster(v *config.Values) error {
	if n.id.clusterID == "" {
		n.id.clusterID = metadata.NewUUID().String()
	}
	at := n.ctlAddrs[0]
	self := InitialVoter{ID: n.id.nodeID, Host: at.Host, Port: uint16(at.Port), DirectoryID: metadata.NewUUID()}
	if err := FormatDirectory(n.disk, v, v.MetadataDir(), n.id.clusterID, n.id.nodeID, []InitialVoter{self}, nil); err != nil {
		return explainDir(err, "metadata.log.dir")
	}
	n.log.Info("started a new cluster, because controller.quorum.bootstrap.servers names only this node", "cluster_id", n.id.clusterID)
	return nil
}

// controllers returns the configured addresses of the controllers, without this node's own.
func (n *Node) controllers() []string {
	var addrs []string
	for _, v := range n.quorum.Voters {
		if v.ID != n.id.nodeID {
			addrs = append(addrs, v.Addr())
		}
	}
	return append(addrs, n.quorum.Bootstrap...)
}

// verifyQuorum asks each voter once whether it is the node that the configuration names. It runs in the background,
// so that an ordinary restart does not wait for other nodes. It stops the node if a voter belongs to another cluster.
func (n *Node) verifyQuorum(ctx context.Context) {
	d := &discovery{asker: asker{dial: n.dialControllers, self: n.hello}, log: n.log, now: time.Now}
	for _, v := range n.quorum.Voters {
		if v.ID == n.id.nodeID {
			continue
		}
		n.background.Go(func() {
			d.keepAsking(ctx, v.Addr(), "voter "+v.String(), func(who peer.Identity, err error) bool {
				if err != nil || who.ClusterID == "" {
					return true
				}
				c := census{self: n.hello(), formatted: true, voters: n.quorum.Voters, answers: map[int32]answer{v.ID: {Identity: who, heard: true}}}
				if _, err := c.decide(); err != nil {
					n.fail(err)
				}
				return false
			})
		})
	}
}

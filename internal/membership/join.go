package membership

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
	"gregor/internal/format"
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

// JoinQuorum finds out which cluster this node belongs to, and may wait for other nodes. joining is true if this node joins a
// quorum that may have known it before.
func (m *Member) JoinQuorum(ctx context.Context) (joining bool, err error) {
	v := m.o.Live.Load()
	if v.IsAlone() {
		return false, nil
	}
	began, err := hasLog(m.o.Disk, v.MetadataDir())
	if err != nil {
		return false, ExplainDir(err, "metadata.log.dir")
	}
	m.updateIdentity(func(who *peer.Identity) {
		who.ClusterID, who.HasLog, who.DirectoryID = m.id.ClusterID, began, directoryID(m.o.Disk, v)
	})
	d := &discovery{asker: asker{dial: m.o.Listeners.DialControllers, self: m.Hello}, log: m.o.Logger, now: m.o.Now}
	if m.o.Live.Load().Roles().Controller && len(m.quorum.Voters) > 0 {
		if err := d.checkOwnVoter(ctx, m.quorum.Voters); err != nil {
			return false, err
		}
		verdict, err := d.voter(ctx, m.id.Formatted, m.quorum.Voters)
		if err != nil {
			return false, err
		}
		if m.id.ClusterID = verdict.clusterID; m.id.ClusterID == "" {
			m.id.ClusterID = metadata.NewUUID().String()
			m.o.Logger.Info("created the id of a new cluster", "cluster_id", m.id.ClusterID)
		}
		return verdict.joining, nil
	}
	if m.startsCluster(ctx, d, began) {
		return false, m.startCluster(v)
	}
	if m.id.ClusterID == "" {
		if m.id.ClusterID, err = d.observer(ctx, m.controllers()); err != nil {
			return false, err
		}
	}
	return false, nil
}

// startsCluster reports whether this node has no cluster to join: it is a new controller, and
// controller.quorum.bootstrap.servers has only its own address, as in the server.properties that comes with Kafka.
func (m *Member) startsCluster(ctx context.Context, d *discovery, began bool) bool {
	if !m.o.Live.Load().Roles().Controller || began || m.id.Formatted || len(m.quorum.Bootstrap) != 1 || len(m.o.Listeners.AdvertisedController()) == 0 {
		return false
	}
	who, err := d.hello(ctx, m.quorum.Bootstrap[0])
	return err == nil && who.Process == m.Hello().Process
}

// startCluster makes this node the first voter of a new quorum that keeps its voters in the metadata log, like
// kafka-storage format --standalone.
func (m *Member) startCluster(v *config.Values) error {
	if m.id.ClusterID == "" {
		m.id.ClusterID = metadata.NewUUID().String()
	}
	at := m.o.Listeners.AdvertisedController()[0]
	self := format.InitialVoter{ID: m.id.NodeID, Host: at.Host, Port: uint16(at.Port), DirectoryID: metadata.NewUUID()}
	if err := format.Directory(m.o.Disk, v, v.MetadataDir(), m.id.ClusterID, m.id.NodeID, []format.InitialVoter{self}, nil); err != nil {
		return ExplainDir(err, "metadata.log.dir")
	}
	m.o.Logger.Info("started a new cluster, because controller.quorum.bootstrap.servers names only this node", "cluster_id", m.id.ClusterID)
	return nil
}

// controllers returns the configured addresses of the controllers, without this node's own.
func (m *Member) controllers() []string {
	var addrs []string
	for _, v := range m.quorum.Voters {
		if v.ID != m.id.NodeID {
			addrs = append(addrs, v.Addr())
		}
	}
	return append(addrs, m.quorum.Bootstrap...)
}

// VerifyQuorum asks each voter once whether it is the node that the configuration names. It runs in the background,
// so that an ordinary restart does not wait for other nodes. It stops the node if a voter belongs to another cluster.
func (m *Member) VerifyQuorum() {
	ctx := m.ctx
	d := &discovery{asker: asker{dial: m.o.Listeners.DialControllers, self: m.Hello}, log: m.o.Logger, now: time.Now}
	for _, v := range m.quorum.Voters {
		if v.ID == m.id.NodeID {
			continue
		}
		m.background.Go(func() {
			d.keepAsking(ctx, v.Addr(), "voter "+v.String(), func(who peer.Identity, err error) bool {
				if err != nil || who.ClusterID == "" {
					return true
				}
				c := census{self: m.Hello(), formatted: true, voters: m.quorum.Voters, answers: map[int32]answer{v.ID: {Identity: who, heard: true}}}
				if _, err := c.decide(); err != nil {
					m.o.Fail(err)
				}
				return false
			})
		})
	}
}

package format

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/controller"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/metadata"
	"gregor/internal/storage/log/logfile"
)

// InitialVoter is one of the first controllers of a quorum that keeps its voters in the metadata
// log (KIP-853). kafka-storage writes it as id@host:port:directoryId.
type InitialVoter struct {
	ID          int32
	Host        string
	Port        uint16
	DirectoryID [16]byte
}

// Directory formats dir for a node. If dir is the metadata directory, it also writes the given
// initial metadata records, which come from [FirstRecords].
//
// In a dynamic quorum, the metadata directory also gets the list of initial voters, and takes its
// directory id from that list.
func Directory(disk vfs.FS, v *config.Values, dir, clusterID string, nodeID int32, voters []InitialVoter, first [][]byte) error {
	if dir != v.MetadataDir() || len(voters) == 0 && len(first) == 0 {
		return logfile.Format(disk, dir, clusterID, nodeID)
	}
	var list []journal.Voter
	var own [16]byte
	name := v.ControllerListener().Name
	for _, o := range voters {
		list = append(list, journal.Voter{
			ID:          o.ID,
			DirectoryID: o.DirectoryID,
			Endpoints:   []journal.Endpoint{{Name: name, Host: o.Host, Port: o.Port}},
		})
		if o.ID == nodeID {
			own = o.DirectoryID
		}
	}
	if len(voters) == 1 && voters[0].ID == nodeID {
		// This node is the only initial voter, so record all its controller listeners now. Several
		// initial voters must all write an identical voter set. So they start with one endpoint
		// each, and add the rest at run time.
		list[0].Endpoints = append(list[0].Endpoints, otherEndpoints(v, name)...)
	}
	if err := metalog.Format(disk, dir, list, first, time.Now().UnixMilli()); err != nil {
		return err
	}
	if len(voters) == 0 {
		return logfile.Format(disk, dir, clusterID, nodeID)
	}
	// Write meta.properties last, because the directory counts as formatted once that file exists.
	return logfile.FormatAs(disk, dir, clusterID, nodeID, own)
}

// otherEndpoints returns the node's advertised controller listeners, except the one with the given
// name.
func otherEndpoints(v *config.Values, except string) (endpoints []journal.Endpoint) {
	ls, err := v.Listeners()
	if err != nil {
		return nil // The node reports invalid listeners when it starts.
	}
	for _, l := range ls.AdvertisedController {
		if l.Name != except {
			endpoints = append(endpoints, journal.Endpoint{Name: l.Name, Host: l.Host, Port: uint16(l.Port)})
		}
	}
	return endpoints
}

// FirstRecords returns the initial metadata records of a new cluster, which set the feature levels
// and create the SCRAM users. A feature that is not in the features map gets its default level for
// metadataVersion. The result is nil if a node would write the same records by default.
func FirstRecords(
	metadataVersion int16, features map[string]int16, users []*metadata.UserScramCredentialRecord,
) (values [][]byte, err error) {
	if metadataVersion == metadata.MaxMetadataVersion && len(features) == 0 && len(users) == 0 {
		return nil, nil
	}
	levels, supported := controller.DefaultLevels(metadataVersion), controller.SupportedFeatures()
	for name, level := range features {
		if _, ok := levels[name]; !ok {
			return nil, fmt.Errorf("unknown feature %s; the features are %s", name, strings.Join(slices.Sorted(maps.Keys(supported)), ", "))
		}
		levels[name] = level
	}
	for name, level := range levels {
		if r := supported[name]; level < r.Min || level > r.Max {
			return nil, fmt.Errorf("%s=%d is not supported; use a level from %d to %d", name, level, r.Min, r.Max)
		}
	}
	switch {
	case len(users) > 0 && metadataVersion < metadata.LevelScram:
		return nil, errors.New("SCRAM is only supported in metadata.version 3.5-IV2 or later")
	case levels[metadata.ELRVersionFeature] > 0 && metadataVersion < metadata.LevelELR:
		return nil, errors.New(metadata.ELRVersionFeature + " needs metadata.version 4.0-IV1 or later")
	}
	for _, r := range controller.FeatureRecords(levels) {
		values = append(values, r.Append(nil))
	}
	for _, u := range users {
		values = append(values, metadata.Versioned{Record: u}.Append(nil))
	}
	return values, nil
}

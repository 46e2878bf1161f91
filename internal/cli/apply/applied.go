package apply

import (
	"context"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"gregor/internal/admin/spec"
	"gregor/internal/auth/sasl"
	"gregor/internal/base/jsonfile"
	"gregor/internal/base/lists"
	"gregor/internal/base/vfs"
	"gregor/internal/protocol/request"
)

const (
	appliedFile    = "gregor-applied.json"
	appliedVersion = 1
)

// applied is what a data directory remembers of a file: the users and the permissions that a start
// has applied. Later starts leave these alone, so that none gives back what was revoked since.
// Denials let nobody in, so each start applies them.
type applied struct {
	path string
	// inFile has a digest for each user and permission of the file. It covers the cluster's id and
	// the whole entry, so a changed password counts as a new entry.
	inFile map[spec.Place]string
	done   map[string]bool // by digest
}

type appliedContent struct {
	Version int      `json:"version"`
	Digests []string `json:"digests"`
}

// readApplied also returns the names of the applied entries that the cluster lacks.
func readApplied(ctx context.Context, cluster spec.Client, wanted spec.Cluster, dir string) (a *applied, revoked []string, _ error) {
	about, err := request.Metadata(ctx, cluster(-1))
	if err != nil {
		return nil, nil, request.Transient(err)
	}
	plan, err := spec.NewPlan(ctx, cluster, &spec.Cluster{ACLs: wanted.ACLs, Users: wanted.Users}, spec.Options{})
	if err != nil {
		return nil, nil, err
	}
	a = &applied{path: filepath.Join(dir, appliedFile), done: map[string]bool{}}
	if a.inFile, err = digestsOf(wanted, *about.ClusterID); err != nil {
		return nil, nil, err
	}
	missing := lists.Filter(plan.Changes, func(c *spec.Change) bool { return c.Action == spec.Create })
	err = a.read()
	if errors.Is(err, fs.ErrNotExist) {
		if wasApplied(wanted, missing) {
			for _, digest := range a.inFile {
				a.done[digest] = true
			}
		}
		// Write before any change, or a start that fails halfway would take its own changes for
		// those of another broker.
		err = a.write(slices.Collect(maps.Keys(a.done)))
	}
	for _, c := range missing {
		if a.has(spec.Place{Part: c.Part, Name: c.Name}) {
			revoked = append(revoked, c.Resource())
		}
	}
	return a, lists.Distinct(revoked), err
}

// wasApplied answers for a broker that remembers nothing, such as one with a new disk. A cluster
// that has some of the file's ACLs has seen the file, so what differs now may be revoked. Users
// count only in a file without ACLs, because a new cluster may have been formatted with one.
func wasApplied(wanted spec.Cluster, missing []*spec.Change) bool {
	lacks := map[string]bool{}
	for _, c := range missing {
		lacks[c.Name] = true
	}
	if len(wanted.ACLs) > 0 {
		return slices.ContainsFunc(wanted.ACLs, func(a spec.ACL) bool { return !lacks[a.String()] })
	}
	return slices.ContainsFunc(wanted.Users, func(u spec.User) bool { return !lacks[u.Name] })
}

func digestsOf(c spec.Cluster, clusterID string) (map[spec.Place]string, error) {
	digests := map[spec.Place]string{}
	for _, a := range lists.Filter(c.ACLs, func(a spec.ACL) bool { return a.Permission == "ALLOW" }) {
		digests[spec.Place{Part: spec.ACLs, Name: a.String()}] = fmt.Sprintf("%x", sha256.Sum256([]byte(clusterID+a.String())))
	}
	for _, u := range c.Users {
		// A password must be as hard to guess from its digest as from its SCRAM credential.
		key, err := pbkdf2.Key(sha256.New, u.Password, fmt.Append(nil, clusterID, u.Name, u.Iterations), sasl.MinIterations, sha256.Size)
		if err != nil {
			return nil, err
		}
		digests[spec.Place{Part: spec.Users, Name: u.Name}] = hex.EncodeToString(key)
	}
	return digests, nil
}

func (a *applied) has(entry spec.Place) bool { return a.inFile[entry] != "" && a.done[a.inFile[entry]] }

// rest returns a description without the entries that are applied.
func (a *applied) rest(c spec.Cluster) spec.Cluster {
	c.ACLs = lists.Filter(c.ACLs, func(acl spec.ACL) bool { return !a.has(spec.Place{Part: spec.ACLs, Name: acl.String()}) })
	c.Users = lists.Filter(c.Users, func(u spec.User) bool { return !a.has(spec.Place{Part: spec.Users, Name: u.Name}) })
	return c
}

func (a *applied) read() error {
	var content appliedContent
	if err := jsonfile.Read(vfs.OS{}, a.path, appliedVersion, &content); err != nil {
		return fmt.Errorf("cannot read %s: %w; take what you have revoked out of the cluster's file, and remove this one", a.path, err)
	}
	for _, digest := range content.Digests {
		a.done[digest] = true
	}
	return nil
}

// noteAll records that all entries of the file are applied, and forgets all others.
func (a *applied) noteAll() error { return a.write(slices.Collect(maps.Values(a.inFile))) }

func (a *applied) write(digests []string) error {
	slices.Sort(digests)
	return jsonfile.Write(vfs.OS{}, a.path, appliedContent{appliedVersion, digests})
}

package tree

import (
	"maps"
	"slices"
	"strings"

	"gregor/internal/zookeeper/proto"
)

// Options are the settings of a tree.
type Options struct {
	// SuperDigest is the superuser, as user:base64(SHA-1(user:password))
	// (zookeeper.DigestAuthenticationProvider.superDigest). If it is empty there is none.
	SuperDigest string
	// SkipACL disables ACL checks, like ZooKeeper's skipACL setting.
	SkipACL bool
	// TTLNodes allows clients to create nodes with a TTL, like ZooKeeper's extendedTypesEnabled.
	// Without it, such requests fail with Unimplemented. Existing TTL nodes expire either way.
	TTLNodes bool
	// ReconfigEnabled selects which error a reconfig request gets. The request always fails,
	// because a standalone server has nothing to reconfigure.
	ReconfigEnabled bool
	// SASL and X509 enable the ACL schemes "sasl" and "x509", like ZooKeeper's authProvider.*
	// settings.
	SASL, X509 bool
	// SuperUsers lists the SASL users that bypass all ACLs, like ZooKeeper's superUser and
	// superUser.* settings.
	SuperUsers []string
	// SuperSubject is the subject of a certificate whose owner may do everything
	// (X509AuthenticationProvider.superUser).
	SuperSubject string
	// AnySASLUser is a user name that acts as a wildcard in ACLs: it matches every SASL user. It is
	// ZooKeeper's letAnySaslUserDoX setting.
	AnySASLUser string
}

// Tree is the state that the transaction log produces: the znodes, and the sessions that own
// ephemeral znodes.
type Tree struct {
	opts     Options
	root     *node
	nodes    int // number of nodes including the root
	zxid     int64
	digest   uint64
	acls     aclTable
	sessions map[int64]int32 // the timeout in milliseconds of each open session

	// ephemerals holds the ephemeral nodes by session id. It may include sessions that are not
	// open; see Orphans.
	ephemerals     map[int64]map[*node]struct{}
	ephemeralCount int
	containers     map[*node]struct{}
	ttls           map[*node]struct{}

	dataBytes int64  // size of all paths and data
	scratch   []byte // buffer for digestOf
	events    []Event
	// quiet suppresses watch events while the transaction log is replayed.
	quiet bool
}

// New returns the initial tree of a server. It contains the nodes /zookeeper, /zookeeper/config and
// /zookeeper/quota.
func New(opts Options) *Tree {
	t := empty(opts)
	t.root = &node{acl: t.acls.open()}
	t.root.digest = t.digestOf("", t.root)
	t.digest, t.nodes, t.dataBytes = uint64(t.root.digest), 1, 1
	for _, path := range []string{"/zookeeper", "/zookeeper/config", "/zookeeper/quota"} {
		parent, _ := cut(path)
		t.addNode(path, t.find(parent), &node{data: []byte{}, acl: t.acls.open()})
	}
	t.root.data = []byte{}
	config := t.find("/zookeeper/config")
	// ZooKeeper restricts the ACL of this node at its creation, and leaves the ACL version at -1
	// (ZOOKEEPER-2014).
	config.aversion = -1
	t.replaceACL(config, []proto.ACL{{Perms: proto.PermRead, ID: proto.ID{Scheme: "world", ID: "anyone"}}})
	return t
}

func empty(opts Options) *Tree {
	return &Tree{
		opts:       opts,
		acls:       newACLTable(),
		sessions:   map[int64]int32{},
		ephemerals: map[int64]map[*node]struct{}{},
		containers: map[*node]struct{}{},
		ttls:       map[*node]struct{}{},
	}
}

// Zxid returns the zxid of the last applied transaction, including failed ones.
func (t *Tree) Zxid() int64 { return t.zxid }

// Digest returns the checksum of the whole tree, as version 2 of ZooKeeper's DigestCalculator
// computes it. The transaction log stores it with the transaction that was just applied.
func (t *Tree) Digest() *proto.TxnDigest {
	return &proto.TxnDigest{Version: digestVersion, Tree: t.digest}
}

// Counts are statistics of the tree.
type Counts struct {
	Nodes      int   // the number of nodes, including the root
	Ephemerals int   // the number of ephemeral nodes
	Sessions   int   // open sessions
	DataBytes  int64 // size of all paths and data
}

// Counts returns the statistics in constant time.
func (t *Tree) Counts() Counts {
	return Counts{Nodes: t.nodes, Ephemerals: t.ephemeralCount, Sessions: len(t.sessions), DataBytes: t.dataBytes}
}

// Session returns the timeout of an open session in ms.
func (t *Tree) Session(id int64) (timeoutMs int32, open bool) {
	timeoutMs, open = t.sessions[id]
	return timeoutMs, open
}

// Sessions iterates over all open sessions with their timeouts, in any order.
func (t *Tree) Sessions(yield func(id int64, timeoutMs int32) bool) {
	for id, timeoutMs := range t.sessions {
		if !yield(id, timeoutMs) {
			return
		}
	}
}

// Ephemerals returns the sorted paths of a session's ephemeral nodes.
func (t *Tree) Ephemerals(session int64) []string { return sortedPaths(t.ephemerals[session]) }

// EphemeralOwners returns the sorted ids of sessions that own ephemeral nodes.
func (t *Tree) EphemeralOwners() []int64 { return slices.Sorted(maps.Keys(t.ephemerals)) }

// Orphans returns the ids of sessions that own ephemeral nodes but are not open. Like ZooKeeper
// (ZooKeeperServer.loadData), a server must close them after loading. Such sessions never occur in
// logs that gregor has written.
func (t *Tree) Orphans() []int64 {
	return slices.DeleteFunc(t.EphemeralOwners(), func(id int64) bool {
		_, open := t.sessions[id]
		return open
	})
}

func sortedPaths(nodes map[*node]struct{}) []string {
	paths := make([]string, 0, len(nodes))
	for n := range nodes {
		paths = append(paths, n.path())
	}
	slices.Sort(paths)
	return paths
}

// find returns the node at a path, or nil. As in ZooKeeper, both "/" and "" name the root.
func (t *Tree) find(path string) *node {
	if path == "" || path == "/" {
		return t.root
	}
	if path[0] != '/' {
		return nil
	}
	n := t.root
	for rest := path[1:]; n != nil; {
		name, after, more := strings.Cut(rest, "/")
		n = n.child(name)
		if !more {
			return n
		}
		rest = after
	}
	return nil
}

// cut splits a path into the path of the parent ("" for the root) and the name.
func cut(path string) (parent, name string) {
	i := strings.LastIndexByte(path, '/')
	return path[:i], path[i+1:]
}

// addNode adds a node below its parent, which must not have a child with this name.
func (t *Tree) addNode(path string, parent, n *node) {
	_, name := cut(path)
	n.name = strings.Clone(name) // do not keep the whole path in memory
	n.parent = parent
	parent.addChild(n)
	t.nodes++
	t.dataBytes += int64(len(path) + len(n.data))
	n.digest = t.digestOf(path, n)
	t.digest += uint64(n.digest)
	switch ownerKind(n.owner) {
	case container:
		t.containers[n] = struct{}{}
	case ttl:
		t.ttls[n] = struct{}{}
	case ephemeral:
		own := t.ephemerals[n.owner]
		if own == nil {
			own = map[*node]struct{}{}
			t.ephemerals[n.owner] = own
		}
		own[n] = struct{}{}
		t.ephemeralCount++
	}
}

// removeNode removes a node and all its descendants. A deleted node can have descendants only
// during a replay: the snapshot may already contain a newer node at the same path, with children.
// Later transactions of the replay create these nodes again.
func (t *Tree) removeNode(path string, n *node) {
	for n.numChildren() > 0 {
		c := n.kids.first()
		t.removeNode(path+"/"+c.name, c)
	}
	n.parent.removeChild(n)
	n.parent = nil
	t.nodes--
	t.dataBytes -= int64(len(path) + len(n.data))
	t.digest -= uint64(n.digest)
	t.acls.release(n.acl)
	switch ownerKind(n.owner) {
	case container:
		delete(t.containers, n)
	case ttl:
		delete(t.ttls, n)
	case ephemeral:
		own := t.ephemerals[n.owner]
		delete(own, n)
		t.ephemeralCount--
		if len(own) == 0 {
			delete(t.ephemerals, n.owner)
		}
	}
}

package zk

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/auth/sasl"
	"gregor/internal/controller/journal/zk/zkdata"
	"gregor/internal/metadata"
	"gregor/internal/zookeeper"
	"gregor/internal/zookeeper/secure"
	"gregor/test/kit"

	gozk "github.com/go-zookeeper/zk"
)

var kafkaOwns = []gozk.ACL{{Perms: gozk.PermAll, Scheme: "sasl", ID: "kafka"}}

// worldWithLogins starts an in-process ZooKeeper server with the SASL user "kafka". The server also
// accepts x509 ACLs.
func worldWithLogins(t *testing.T) *world {
	users := filepath.Join(t.TempDir(), "jaas.conf")
	if err := os.WriteFile(users,
		[]byte(`Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_kafka="p"; };`), 0o600); err != nil {
		t.Fatal(err)
	}
	return newWorldAt(t, "", zookeeper.Secure{SASLACL: true, CertificateACL: true, LoginConfig: users})
}

// asKafka returns the options of a client that logs in, and has zookeeper.set.acl=true.
func (w *world) asKafka(l *link) Options {
	o := w.options(l)
	dialer := secure.Dialer{Login: &sasl.Credentials{User: "kafka", Password: "p"}, TCP: l.dial}
	o.Dial, o.Identified, o.OwnZnodes = dialer.Dial, true, true
	return o
}

// joinAsKafka starts a broker that logs in to ZooKeeper as the user "kafka" and registers there.
func (w *world) joinAsKafka(id int32) *member { return w.joinWithLogin(id, true) }

func (w *world) joinWithLogin(id int32, ownZnodes bool) *member {
	m := &member{world: w, id: id, link: newLink(), directory: fmt.Sprint("directory of ", id)}
	o := w.asKafka(m.link)
	o.OwnZnodes = ownZnodes
	var err error
	m.client, err = Connect(w.t.Context(), o)
	w.succeeds(err)
	w.t.Cleanup(m.close)
	w.succeeds(m.client.Register(w.t.Context(), BrokerInfo{ID: id}))
	m.open()
	return m
}

// toolAsKafka returns a Tool that is logged in to ZooKeeper as the user "kafka", and its session.
func (w *world) toolAsKafka() (*Tool, *session) {
	tool, err := OpenTool(w.t.Context(), w.asKafka(newLink()))
	w.succeeds(err)
	w.t.Cleanup(tool.Close)
	s, err := tool.c.live(w.t.Context())
	w.succeeds(err)
	w.succeeds(s.ensure(w.t.Context(), "/cluster", nil))
	return tool, s
}

// addOwner creates a cluster whose znodes are protected by ACLs, and adds the given entry to the
// ACL of /gregor.
func (w *world) addOwner(other gozk.ACL) {
	w.joinAsKafka(1).close()
	tool, s := w.toolAsKafka()
	defer tool.Close()
	_, err := s.setACL(w.t.Context(), ownPath, append(slices.Clone(kafkaOwns), other))
	w.succeeds(err)
}

// TestToolRemovesAnOwner uses Tool.SetACLs to remove a user from the ACLs of the cluster's znodes.
// The running controller must not grant that user access to the znodes that it creates afterwards.
func TestToolRemovesAnOwner(t *testing.T) {
	t.Parallel()
	w, ctx := worldWithLogins(t), t.Context()
	w.addOwner(gozk.DigestACL(gozk.PermAll, "stranger", "p")[0])
	m := w.settled(w.joinAsKafka(1))
	tool, s := w.toolAsKafka()
	_, err := tool.SetACLs(ctx, true)
	w.succeeds(err)
	w.settled(m)
	names, err := s.children(ctx, logPath)
	w.succeeds(err)
	for _, name := range names {
		if found, err := s.getACL(ctx, logPath+"/"+name); !slices.Equal(found.acl, kafkaOwns) {
			t.Errorf("%s has the ACL %v (%v)", name, found.acl, err)
		}
	}
}

// TestOwnerOfARemovedScheme starts with znode ACLs that name both a SASL user and an x509
// certificate. ZooKeeper then restarts without the x509 scheme. A broker must still be able to
// start.
func TestOwnerOfARemovedScheme(t *testing.T) {
	t.Parallel()
	w := worldWithLogins(t)
	w.addOwner(gozk.ACL{Perms: gozk.PermAll, Scheme: "x509", ID: "CN=broker"})
	// Close the test's own ZooKeeper client, which would take a second to reconnect after the
	// restart.
	w.plain.Close()
	w.stopServer()
	w.config.Secure.CertificateACL = false
	w.startServer()
	w.settled(w.joinAsKafka(1))
}

// TestToolSparesAClusterAtOwnPath puts a second cluster's chroot at /gregor inside the chroot of an
// Apache Kafka cluster. gregor normally keeps its own znodes at that path. Changing the outer
// cluster's ACLs must not affect the inner cluster.
func TestToolSparesAClusterAtOwnPath(t *testing.T) {
	t.Parallel()
	w := worldWithLogins(t)
	tool, s := w.toolAsKafka()
	apache := w.chroot
	w.chroot += ownPath
	w.joinAsKafka(1)
	w.chroot = apache
	for _, protect := range []bool{false, true} {
		_, err := tool.SetACLs(t.Context(), protect)
		w.succeeds(err)
		for p, want := range map[string][]gozk.ACL{headPath: kafkaOwns, topicsPath: aclFor(topicsPath, kafkaOwns)} {
			if found, err := s.getACL(t.Context(), ownPath+p); !slices.Equal(found.acl, want) {
				t.Errorf("%s of the other cluster has the ACL %v (%v)", p, found.acl, err)
			}
		}
	}
}

// TestProtectionCorrectsTheCopy plants a credential in a user's znode, as an unauthorized client
// could. Restricting the ACLs must remove it. Otherwise it would take effect the next time that
// Apache Kafka's kafka-configs changes that user.
func TestProtectionCorrectsTheCopy(t *testing.T) {
	t.Parallel()
	w := worldWithLogins(t)
	w.join(1).close()
	c := w.leader(w.joinAsKafka(1)).mirrored()
	c.apply()
	c.settle()
	_, s := w.toolAsKafka()
	w.succeeds(s.ensure(t.Context(), annsPath, zkdata.ConfigJSON(map[string]string{sha512Name: credential("planted")})))
	c.mirror.ProtectZnodes(t.Context())
	kit.Until(t, "the credential is removed", func() bool {
		stat, err := s.exists(t.Context(), annsPath)
		return stat == nil && err == nil
	})
}

// A tool is restricting the ACLs below /admin. Meanwhile /admin/delete_topics is created, with an
// unauthorized user as its owner. The admin requests in ZooKeeper must count as unprotected until
// the tool's second attempt has replaced that znode.
func TestOrdersStayOpenBelowAStrangersParent(t *testing.T) {
	t.Parallel()
	w, ctx, link := worldWithLogins(t), t.Context(), newLink()
	w.join(1).close()
	w.succeeds(w.plain.Delete(w.path(deleteTopicsPath), anyVersion))
	_, broker := w.toolAsKafka()
	tool, err := OpenTool(ctx, w.asKafka(link))
	w.succeeds(err)
	defer tool.Close()
	s, err := tool.c.live(ctx)
	w.succeeds(err)
	c := &aclChange{s: s, ctx: ctx, hasLog: true}
	w.succeeds(c.begin(protection{ordersOpen: true}))
	link.once(deliver, func(frame []byte) bool {
		if !bytes.Contains(frame, []byte(deleteTopicsPath)) {
			return false
		}
		_, err := broker.conn.Create(w.path(deleteTopicsPath), nil, 0,
			aclFor(deleteTopicsPath, gozk.DigestACL(gozk.PermAll, "stranger", "p")))
		return err == nil
	})
	for _, wantOpen := range []bool{true, false} { // the second attempt replaces the znode
		c.Locked = nil
		w.succeeds(c.closeOrders(protection{ordersOpen: true}))
		if st, err := s.readProtection(ctx); err != nil || st.ordersOpen != wantOpen {
			t.Fatalf("got %+v and the error %v, want ordersOpen=%t", st, err, wantOpen)
		}
	}
}

// TestWaitForAnAbsentBroker checks how long a stopped broker without replicas delays the
// restriction of the znodes' ACLs. The wait is limited, and starts over each time the broker stops.
func TestWaitForAnAbsentBroker(t *testing.T) {
	t.Parallel()
	now := time.Now()
	delta := metadata.NewDelta(metadata.NewImage(""))
	for id := range int32(2) {
		if err := delta.Apply(&metadata.RegisterBrokerRecord{BrokerID: id}); err != nil {
			t.Fatal(err)
		}
	}
	p := &protector{m: &Mirror{image: delta.Image(0, 0), e: &Engine{o: EngineOptions{Now: func() time.Time { return now }}}}}
	for _, step := range []struct {
		running runningBrokers
		want    string
	}{
		{runningBrokers{0: kafkaOwns}, "broker 1 does not run"},
		{runningBrokers{0: kafkaOwns, 1: nil}, "broker 1 runs without"},
		{runningBrokers{0: kafkaOwns}, "broker 1 does not run"},
		{runningBrokers{0: kafkaOwns}, ""},
	} {
		now = now.Add(absentBrokerWait + time.Second)
		if got := p.obstacle(step.running); !strings.HasPrefix(got, step.want) || step.want == "" && got != "" {
			t.Errorf("with %v the obstacle is %q, want %q", step.running, got, step.want)
		}
	}
}

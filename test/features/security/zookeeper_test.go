package security

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/internal/zookeeper/secure"
	"gregor/test/kit"
	"gregor/test/kit/zookeeper"

	gozk "github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kadm"
)

// If GREGOR_TARGET=apache is set, these tests run against Apache ZooKeeper.

const (
	digestModule = "org.apache.zookeeper.server.auth.DigestLoginModule"
	saslProvider = "authProvider.sasl=org.apache.zookeeper.server.auth.SASLAuthenticationProvider"
	setACL       = "zookeeper.set.acl=true"
)

var openACL = gozk.WorldACL(gozk.PermAll)

// zooKeeper is a ZooKeeper server with the users "kafka" and "other", and the chroot for one Kafka
// cluster.
type zooKeeper struct {
	t        *testing.T
	addr     string
	chroot   string
	stranger *gozk.Conn // has no login
	owner    *gozk.Conn // logged in as the user "kafka"
}

func startZooKeeper(t *testing.T, chroot string, settings ...string) *zooKeeper {
	t.Helper()
	users := "java.security.auth.login.config=" + writeFile(t, "jaas.conf",
		"Server { "+digestModule+` required user_kafka="p" user_other="p"; };`)
	server := zookeeper.Start(t, zookeeper.Options{
		Apache: kit.Apache(), Java: []string{users}, Extra: append(settings, users, "clientPortAddress=localhost", "preAllocSize=64"),
	})
	z := &zooKeeper{t: t, addr: server.Addr, chroot: chroot}
	z.stranger, z.owner = z.dial(nil), z.dial(map[string]string{"zookeeper.sasl.jaas.config": zooKeeperLogin("kafka")})
	return z
}

func zooKeeperLogin(user string) string {
	return digestModule + ` required username="` + user + `" password="p";`
}

// loginAs returns the setting that makes a broker log in to ZooKeeper as the given user.
func loginAs(user string) string { return "zookeeper.sasl.jaas.config=" + zooKeeperLogin(user) }

type silent struct{}

func (silent) Printf(string, ...any) {}

func (z *zooKeeper) dial(props map[string]string) *gozk.Conn {
	z.t.Helper()
	dialer, err := secure.NewDialer(props)
	if err != nil {
		z.t.Fatal(err)
	}
	conn, _, err := gozk.Connect([]string{z.addr}, kit.Patience, gozk.WithLogger(silent{}),
		gozk.WithDialer(func(_, addr string, _ time.Duration) (net.Conn, error) {
			return dialer.Dial(context.Background(), addr)
		}))
	if err != nil {
		z.t.Fatal(err)
	}
	z.t.Cleanup(conn.Close)
	return conn
}

// ask sends the four-letter command srvr over TLS. It returns an error if no response arrives.
func (z *zooKeeper) ask(addr string, props map[string]string) error {
	z.t.Helper()
	dialer, err := secure.NewDialer(props)
	if err != nil {
		z.t.Fatal(err)
	}
	raw, err := net.Dial("tcp", addr)
	if err != nil {
		z.t.Fatal(err)
	}
	defer raw.Close()
	_ = raw.SetDeadline(time.Now().Add(kit.Patience))
	conn, err := dialer.TLS.Connect(kit.Context(z.t), raw, "127.0.0.1")
	if err == nil {
		_, err = conn.Write([]byte("srvr"))
	}
	if err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	return err
}

func (z *zooKeeper) create(by *gozk.Conn, p, data string, acl []gozk.ACL) {
	z.t.Helper()
	if _, err := by.Create(z.chroot+p, []byte(data), 0, acl); err != nil {
		z.t.Fatalf("cannot create %s: %v", p, err)
	}
}

func (z *zooKeeper) setACL(by *gozk.Conn, p string, acl ...gozk.ACL) {
	z.t.Helper()
	kit.Eventually(z.t, func() error { // retry until the broker has created the znode
		_, err := by.SetACL(z.chroot+p, acl, -1)
		return err
	})
}

// awaitACLs waits until all znodes of the cluster are owned by the user "kafka", or, if protected
// is false, until they are open to everyone. The remaining arguments are subtrees to skip.
func (z *zooKeeper) awaitACLs(protected bool, others ...string) {
	z.t.Helper()
	var check func(p string) error
	check = func(p string) error {
		full := path.Join("/", z.chroot, p)
		if p == "/zookeeper" || p == "/consumers" || slices.Contains(others, p) {
			return nil
		}
		want := openACL
		if protected {
			want = []gozk.ACL{{Perms: gozk.PermAll, Scheme: "sasl", ID: "kafka"}}
		}
		if protected && !strings.HasPrefix(p, "/gregor") && !strings.HasPrefix(p, "/config/users") &&
			!strings.HasPrefix(p, "/config/brokers") && !strings.HasPrefix(p, "/config/changes/") {
			want = append(want, gozk.WorldACL(gozk.PermRead)...)
		}
		if acl, _, err := z.owner.GetACL(full); err != nil || !slices.Equal(acl, want) && full != "/" {
			return fmt.Errorf("%s has the ACL %v (%v), want %v", full, acl, err, want)
		}
		names, _, err := z.owner.Children(full)
		for _, name := range names {
			err = cmp.Or(err, check(path.Join(p, name)))
		}
		return err
	}
	kit.Eventually(z.t, func() error { return check("/") })
}

// tool runs a command-line tool, which logs in to ZooKeeper as the given user unless user is empty.
// It returns the tool's output. On failure, the error includes the output too.
func (z *zooKeeper) tool(user string, args ...string) (string, error) {
	b := &broker{t: z.t}
	if user != "" {
		b.setup.env = []string{
			"KAFKA_OPTS=-Djava.security.auth.login.config=" + writeFile(z.t, "client.conf", "Client { "+zooKeeperLogin(user)+" };"),
		}
	}
	out, err := b.command(args...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%w: %s", err, out)
	}
	return string(out), err
}

func (z *zooKeeper) migrate(user, state string) error {
	_, err := z.tool(user, "zookeeper-security-migration", "--zookeeper.acl="+state, "--zookeeper.connect="+z.addr+z.chroot)
	return err
}

// zkBroker is a broker on ZooKeeper. Its listener is ADMIN.
type zkBroker struct {
	*broker
	usual []string
}

func (z *zooKeeper) broker(id int) *zkBroker {
	addr := freeAddr(z.t)
	return &zkBroker{&broker{t: z.t, addr: map[string]string{"ADMIN": addr}}, []string{
		fmt.Sprint("broker.id=", id), "zookeeper.connect=" + z.addr + z.chroot, "log.dirs=" + z.t.TempDir(),
		"listeners=ADMIN://" + addr, "listener.security.protocol.map=ADMIN:PLAINTEXT", "inter.broker.listener.name=ADMIN",
	}}
}

// try stops the broker if it runs, and starts it with further settings.
func (b *zkBroker) try(settings ...string) error {
	b.t.Helper()
	b.stop()
	b.file = writeFile(b.t, "server.properties", strings.Join(slices.Concat(b.usual, settings), "\n"))
	return b.launch()
}

func (b *zkBroker) run(settings ...string) *zkBroker {
	b.t.Helper()
	if err := b.try(settings...); err != nil {
		b.t.Fatal(err)
	}
	return b
}

func (b *broker) stop() {
	if b.process != nil {
		_ = b.process.Cmd.Process.Signal(syscall.SIGTERM) // it may have refused to start
		b.process.Wait(b.t)
		b.process = nil
	}
}

// awaitTopics waits until the broker knows exactly these topics.
func (b *zkBroker) awaitTopics(want ...string) {
	b.t.Helper()
	admin := kadm.NewClient(kit.Client(b.t, b.addr["ADMIN"]))
	kit.Eventually(b.t, func() error {
		topics, err := admin.ListTopics(kit.Context(b.t))
		if err != nil || !slices.Equal(topics.Names(), want) {
			return fmt.Errorf("the topics are %v (%v), want %v", topics.Names(), err, want)
		}
		return nil
	})
}

func wantError(t *testing.T, err error, part string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		t.Errorf("the error is %v, want one with %q", err, part)
	}
}

// TestSetACLLater enables zookeeper.set.acl on an existing cluster. The broker must protect the
// existing znodes, and remove what unauthorized clients planted while the znodes were open. It must
// not touch the znodes of other applications.
func TestSetACLLater(t *testing.T) {
	t.Parallel()
	for _, chroot := range []string{"", "/apps/kafka"} {
		t.Run("chroot="+chroot, func(t *testing.T) {
			t.Parallel()
			z := startZooKeeper(t, chroot, saslProvider)
			b := z.broker(0).run("authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "super.users=User:ANONYMOUS")
			kit.AwaitText(t, b.log, "has an authorizer, but the znodes are open")
			kit.CreateTopic(t, b.addr["ADMIN"], "t", 2)
			planted := gozk.DigestACL(gozk.PermAll, "stranger", "p")
			z.setACL(z.stranger, "/config/topics/t", planted...)
			z.setACL(z.stranger, "/brokers/topics/t", planted[0], gozk.ACL{Perms: gozk.PermAll, Scheme: "sasl", ID: "kafka"})
			b.stop()
			z.create(z.stranger, "/admin/delete_topics/t", "", openACL)
			z.create(z.stranger, "/brokers/ids/9", "", openACL)
			z.create(z.stranger, "/gregor/protecting", "the requests below /admin are removed", openACL)
			others := []string{"/registry"}
			if chroot == "" {
				others = append(others, "/config/application")
			}
			for _, p := range others {
				z.create(z.stranger, p, "", openACL)
			}

			b.run(loginAs("kafka"), setACL)
			kit.AwaitText(t, b.log, "the znodes are protected now", "are dropped",
				"/admin/delete_topics/t", "/config/topics/t", "/brokers/ids/9")
			if _, err := z.stranger.Create(chroot+"/admin/delete_topics/t", nil, 0, openACL); !errors.Is(err, gozk.ErrNoAuth) {
				t.Errorf("a stranger asks to delete a topic: %v", err)
			}
			z.awaitACLs(true, others...)
			kit.Eventually(t, func() error {
				_, _, err := z.stranger.Get(chroot + "/config/topics/t")
				return err
			})
			b.awaitTopics("t")
			for _, p := range others {
				if _, err := z.stranger.Set(chroot+p, nil, -1); err != nil {
					t.Errorf("another application writes %s: %v", p, err)
				}
			}
			if _, err := z.stranger.Create("/later", nil, 0, openACL); err != nil {
				t.Errorf("another application creates its znode: %v", err)
			}
			if warned := strings.Contains(b.log(), "the root of ZooKeeper stays open"); warned != (chroot == "") {
				t.Errorf("a warning about the root: %v", warned)
			}
			z.create(z.owner, "/admin/delete_topics/t", "", openACL)
			b.awaitTopics()
		})
	}
}

// TestSetACLRollingRestart enables zookeeper.set.acl on one broker at a time. Until all brokers
// have the setting and the same ZooKeeper user, the znodes must stay open and a warning must be
// logged. After that, they must stay protected until the security migration tool opens them.
func TestSetACLRollingRestart(t *testing.T) {
	t.Parallel()
	z := startZooKeeper(t, "", saslProvider)
	first, second := z.broker(0).run(), z.broker(1).run()
	second.stop()
	first.run(loginAs("kafka"), setACL)
	kit.AwaitText(t, first.log, "the znodes are still open", "broker 1 does not run")
	second.run()
	kit.AwaitText(t, first.log, "broker 1 runs without zookeeper.set.acl=true")
	kit.CreateTopic(t, first.addr["ADMIN"], "a", 2)
	second.awaitTopics("a")
	z.create(z.stranger, "/admin/delete_topics/a", "", openACL)
	kit.AwaitText(t, first.log, "are dropped")
	wantError(t, z.migrate("kafka", "secure"), "broker 1 runs without")
	second.run(loginAs("other"), setACL)
	kit.AwaitText(t, first.log, "ZooKeeper knows broker 1 as sasl:other, and this process as sasl:kafka")
	z.awaitACLs(false, "/brokers/ids")

	second.run(loginAs("kafka"), setACL)
	z.awaitACLs(true)
	if err := z.stranger.Delete("/controller", -1); !errors.Is(err, gozk.ErrNoAuth) {
		t.Errorf("a stranger deletes /controller: %v", err)
	}
	wantError(t, z.migrate("kafka", "unsecure"), "brokers [0 1] run with zookeeper.set.acl=true")

	first.run(loginAs("kafka"))
	second.run(loginAs("kafka"))
	kit.AwaitText(t, first.log, "protected by ACLs and stay so")
	kit.CreateTopic(t, first.addr["ADMIN"], "b", 2)
	z.awaitACLs(true, "/brokers/ids")
	wantError(t, z.migrate("", "unsecure"), "needs the brokers' login")
	if err := z.migrate("kafka", "unsecure"); err != nil {
		t.Fatal(err)
	}
	kit.CreateTopic(t, first.addr["ADMIN"], "c", 2)
	z.awaitACLs(false)
	if acl, _, err := z.stranger.GetACL("/"); !slices.Equal(acl, openACL) {
		t.Errorf("the root has the ACL %v (%v)", acl, err)
	}
	second.run().awaitTopics("a", "b", "c")
}

// TestSetACLInterrupted simulates a broker that crashed while it was applying zookeeper.set.acl.
// The next broker must finish setting the ACLs, and must ignore admin requests that were written
// while the znodes were open. It must log any znode that it cannot change.
//
// The security migration tool must be able to protect a stopped cluster, and must remove other
// users from the ACLs.
func TestSetACLInterrupted(t *testing.T) {
	t.Parallel()
	z := startZooKeeper(t, "/kafka", saslProvider)
	b := z.broker(0).run()
	kit.CreateTopic(t, b.addr["ADMIN"], "t", 1)
	b.stop()
	z.create(z.stranger, "/admin/delete_topics/t", "", openACL)
	z.create(z.stranger, "/gregor/protecting", "", openACL)
	for _, p := range []string{"/gregor", "/admin", "/admin/delete_topics"} {
		z.setACL(z.owner, p, gozk.AuthACL(gozk.PermAll)...)
	}
	other := z.dial(map[string]string{"zookeeper.sasl.jaas.config": zooKeeperLogin("other")})
	z.setACL(other, "/brokers/seqid", gozk.AuthACL(gozk.PermAll)...)
	b.run(loginAs("kafka"), setACL)
	kit.AwaitText(t, b.log, "do not let the brokers change them: /kafka/brokers/seqid")
	z.awaitACLs(true, "/brokers/seqid")
	b.awaitTopics("t")

	b.stop()
	wantError(t, z.migrate("kafka", "secure"), "/kafka/brokers/seqid")
	z.setACL(other, "/brokers/seqid", openACL...)
	if err := z.migrate("kafka", "secure"); err != nil {
		t.Fatal(err)
	}
	z.awaitACLs(true)
	if there, _, err := z.owner.Exists("/kafka/gregor/protecting"); there || err != nil {
		t.Errorf("the work is not recorded as done: %v", err)
	}
	z.setACL(z.owner, "/gregor", append(gozk.AuthACL(gozk.PermAll), gozk.DigestACL(gozk.PermAll, "stranger", "p")...)...)
	kit.AwaitText(t, b.run(loginAs("kafka"), setACL).log, "/kafka/gregor names digest:stranger")
	if err := z.migrate("kafka", "secure"); err != nil {
		t.Fatal(err)
	}
	z.awaitACLs(true)
	z.chroot = "/misspelt"
	wantError(t, z.migrate("kafka", "secure"), "correct the path")
}

// With zookeeper.set.acl, a broker must log a message if ZooKeeper ignores ACLs (skipACL=yes). It
// must refuse to start if ZooKeeper has not authenticated it.
func TestSetACLWithoutEffect(t *testing.T) {
	t.Parallel()
	b := startZooKeeper(t, "", saslProvider, "skipACL=yes").broker(0).run(loginAs("kafka"), setACL)
	kit.AwaitText(t, b.log, "skipACL=yes")

	b = startZooKeeper(t, "").broker(0).run()
	wantError(t, b.try(loginAs("kafka"), setACL), "ZooKeeper does not know who this process is")
}

// A broker must work without write permission on the znodes above its chroot.
func TestChrootBelowClosedRoot(t *testing.T) {
	t.Parallel()
	z := startZooKeeper(t, "", saslProvider)
	z.create(z.stranger, "/kafka", "", openACL)
	z.setACL(z.stranger, "/", gozk.WorldACL(gozk.PermRead)...)
	z.chroot = "/kafka"
	b := z.broker(0).run(loginAs("kafka"), setACL)
	z.awaitACLs(true)
	if strings.Contains(b.log(), "WARN [zookeeper]") || strings.Contains(b.log(), "WARN [journal]") {
		t.Error("the broker warns")
	}
}

package security

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/config/jvm"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", "4"); err != nil {
		panic(err)
	}
	kit.Main(m)
}

const (
	plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule"
	authorizer  = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
)

// listener is a listener for clients. Each line of its settings gets the prefix listener.name.NAME.
type listener struct {
	name     string
	protocol string
	settings []string
}

// setup describes a node that is a broker and the only controller. It always has two listeners:
// CONTROLLER, and ADMIN, which needs no authentication.
type setup struct {
	listeners  []listener
	controller string   // the protocol of the listener CONTROLLER; empty: PLAINTEXT
	settings   []string // additional properties, which override the test's defaults
	env        []string // such as KAFKA_OPTS=...
	format     []string // further arguments of kafka-storage format
}

// broker is a node under test, with its configuration and its process.
type broker struct {
	t       *testing.T
	setup   setup
	file    string            // the path of the properties file
	addr    map[string]string // by the name of the listener
	process *kit.Process
}

// freeAddr returns an address on loopback that nobody listens on.
func freeAddr(t *testing.T) string { return fmt.Sprintf("127.0.0.1:%d", kit.FreePort(t)) }

// writeFile writes a file into a directory of its own, and returns its path.
func writeFile(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// configure writes the properties of the node.
func (s setup) configure(t *testing.T) *broker {
	t.Helper()
	b := &broker{t: t, setup: s, addr: map[string]string{"CONTROLLER": freeAddr(t)}}
	protocols := []string{"CONTROLLER:" + cmp.Or(s.controller, "PLAINTEXT")}
	var addrs, prefixed []string
	for _, l := range append([]listener{{name: "ADMIN", protocol: "PLAINTEXT"}}, s.listeners...) {
		b.addr[l.name] = freeAddr(t)
		addrs = append(addrs, l.name+"://"+b.addr[l.name])
		protocols = append(protocols, l.name+":"+l.protocol)
		for _, line := range l.settings {
			prefixed = append(prefixed, "listener.name."+strings.ToLower(l.name)+"."+line)
		}
	}
	usual := []string{
		"node.id=1",
		"process.roles=broker,controller",
		"controller.quorum.voters=1@" + b.addr["CONTROLLER"],
		"controller.listener.names=CONTROLLER",
		"inter.broker.listener.name=ADMIN",
		"listeners=" + strings.Join(addrs, ",") + ",CONTROLLER://" + b.addr["CONTROLLER"],
		"advertised.listeners=" + strings.Join(addrs, ","),
		"listener.security.protocol.map=" + strings.Join(protocols, ","),
		"log.dirs=" + filepath.Join(t.TempDir(), "data"),
		"offsets.topic.replication.factor=1",
		"offsets.topic.num.partitions=1",
		"transaction.state.log.replication.factor=1",
		"transaction.state.log.min.isr=1",
		"transaction.state.log.num.partitions=1",
		"group.initial.rebalance.delay.ms=0",
	}
	b.file = writeFile(t, "server.properties", strings.Join(slices.Concat(usual, prefixed, s.settings), "\n")+"\n")
	return b
}

// start formats and starts the node, and returns when it serves.
func (s setup) start(t *testing.T) *broker {
	t.Helper()
	b := s.configure(t)
	if err := errors.Join(b.format(), b.launch()); err != nil {
		t.Fatal(err)
	}
	return b
}

// refusal starts a node that is expected to refuse to start, and returns its output. The test fails
// if the node starts, or if the output lacks any of the given strings.
func (s setup) refusal(t *testing.T, parts ...string) string {
	t.Helper()
	b := s.configure(t)
	_ = b.format() // the tool may refuse the settings too, but the node must do so itself
	if b.launch() == nil {
		t.Fatalf("the node has started:\n%s", b.log())
	}
	for _, part := range parts {
		if !strings.Contains(b.log(), part) {
			t.Errorf("the refusal does not say %q:\n%s", part, b.log())
		}
	}
	return b.log()
}

// command prepares a gregor command that runs with the node's environment variables.
func (b *broker) command(args ...string) *exec.Cmd {
	cmd := exec.Command(kit.Binary(b.t), args...)
	// Clear HOME and the JVM variables, so that the host's Java options and JAAS configuration do
	// not affect the test.
	cmd.Env = append(cmd.Environ(), "HOME=")
	for _, name := range jvm.Variables(jvm.ZooKeeperServer) {
		cmd.Env = append(cmd.Env, name+"=")
	}
	cmd.Env = append(cmd.Env, b.setup.env...)
	return cmd
}

func (b *broker) format() error {
	args := append([]string{"storage", "format", "-c", b.file, "-t", "U2VjdXJpdHlDaGVja3MwMQ"}, b.setup.format...)
	if out, err := b.command(args...).CombinedOutput(); err != nil {
		return fmt.Errorf("format: %w: %s", err, out)
	}
	return nil
}

// launch starts the process, and waits until it serves or has ended.
func (b *broker) launch() (err error) {
	b.t.Helper()
	process := kit.StartProcess(b.t, b.command("server-start", b.file))
	b.process = process
	b.t.Cleanup(func() {
		if b.t.Failed() {
			b.t.Logf("the log of the node:\n%s", process.Out.String())
		}
	})
	kit.Until(b.t, "the node has started or ended", func() bool {
		select {
		case <-process.Done():
			err = fmt.Errorf("the node does not start: %s", b.log())
			return true
		default:
			return strings.Contains(b.log(), "] started ")
		}
	})
	return err
}

// restart kills the node, and starts it again with its data.
func (b *broker) restart() {
	b.t.Helper()
	b.process.Kill()
	if err := b.launch(); err != nil {
		b.t.Fatal(err)
	}
}

// log is what the node has written since its last start.
func (b *broker) log() string { return b.process.Out.String() }

// admin connects to the ADMIN listener, which needs no login. The principal is User:ANONYMOUS.
func (b *broker) admin() *kit.Conn { return kit.Dial(b.t, b.addr["ADMIN"]) }

// alter changes settings of the running node, each written NAME=VALUE, in one request.
func (b *broker) alter(lines ...string) error { return b.alterAt("ADMIN", lines...) }

// alterAt is like alter. The listener CONTROLLER stores settings without reading their files.
func (b *broker) alterAt(listener string, lines ...string) error {
	b.t.Helper()
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1"}
	for _, line := range lines {
		name, value, _ := strings.Cut(line, "=")
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	req := &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
	answer := kit.Do[*kmsg.IncrementalAlterConfigsResponse](kit.Dial(b.t, b.addr[listener]), req).Resources[0]
	return errorOf(answer.ErrorCode, answer.ErrorMessage)
}

// allow gives a user a permission.
func (b *broker) allow(user string, operation kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) {
	b.t.Helper()
	creation := kmsg.CreateACLsRequestCreation{
		ResourceType: kind, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:" + user, Host: "*", Operation: operation, PermissionType: kmsg.ACLPermissionTypeAllow,
	}
	req := &kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{creation}}
	answer := kit.Do[*kmsg.CreateACLsResponse](b.admin(), req).Results[0]
	if err := errorOf(answer.ErrorCode, answer.ErrorMessage); err != nil {
		b.t.Fatal(err)
	}
}

// createTopic creates a topic with one partition, and returns its id.
func (b *broker) createTopic(name string) [16]byte {
	b.t.Helper()
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: 1}
	req := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 60_000, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	answer := kit.Do[*kmsg.CreateTopicsResponse](b.admin(), req).Topics[0]
	if err := errorOf(answer.ErrorCode, answer.ErrorMessage); err != nil {
		b.t.Fatal(err)
	}
	return answer.TopicID
}

func errorOf(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if err == nil || message == nil {
		return err
	}
	return fmt.Errorf("%w: %s", err, *message)
}

// withUsers returns a setup with an authorizer and the given users. They log in on the CLIENTS and
// CONTROLLER listeners with SASL/PLAIN and the password "p". The super users are User:node and
// User:ANONYMOUS, which is the principal on the ADMIN listener.
func withUsers(users ...string) setup {
	login := plainModule + ` required username="node" password="p" user_node="p"`
	for _, user := range users {
		login += ` user_` + user + `="p"`
	}
	return setup{
		listeners:  []listener{{"CLIENTS", "SASL_PLAINTEXT", []string{"plain.sasl.jaas.config=" + login + ";"}}},
		controller: "SASL_PLAINTEXT",
		settings: []string{
			"sasl.enabled.mechanisms=PLAIN",
			"sasl.mechanism.controller.protocol=PLAIN",
			"listener.name.controller.plain.sasl.jaas.config=" + login + ";",
			authorizer,
			"super.users=User:ANONYMOUS;User:node",
		},
	}
}

// with returns the setup with further lines of properties.
func (s setup) with(settings ...string) setup {
	s.settings = slices.Concat(s.settings, settings)
	return s
}

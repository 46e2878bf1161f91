package settings

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/test/kit"
)

const loginUsers = "listener.name.login.plain.sasl.jaas.config"

// nodeWithProvider is a node whose listener LOGIN takes its users from a provider.
type nodeWithProvider struct {
	*Dynamic
	t     *testing.T
	dir   string
	image *metadata.Image
}

func newNodeWithProvider(t *testing.T) *nodeWithProvider {
	static, _, err := config.ParseBroker(map[string]string{
		"log.dirs": t.TempDir(), "listeners": "INNER://:1,LOGIN://:2,CONTROLLER://:3", "inter.broker.listener.name": "INNER",
		"node.id": "1", "process.roles": "broker,controller",
		"controller.quorum.voters": "1@localhost:3", "controller.listener.names": "CONTROLLER",
		"listener.security.protocol.map": "INNER:PLAINTEXT,LOGIN:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "sasl.enabled.mechanisms": "PLAIN",
		"config.providers": "dir", "config.providers.dir.class": "org.apache.kafka.common.config.provider.DirectoryConfigProvider",
	})
	kit.Must(t, err)
	n := &nodeWithProvider{NewDynamic(1, config.NewLive(static), slog.New(slog.DiscardHandler)), t, t.TempDir(), metadata.NewImage("c")}
	t.Cleanup(n.Close)
	n.store(loginUsers, n.provide("users", "old"))
	n.expect("old", "")
	return n
}

// provide gives the provider a value, and returns the reference to it.
func (n *nodeWithProvider) provide(name, value string) string {
	n.mu.Lock() // A retry must not read half of the file.
	defer n.mu.Unlock()
	kit.Must(n.t, os.WriteFile(filepath.Join(n.dir, name), []byte(value), 0o600))
	return "${dir:" + n.dir + ":" + name + "}"
}

func (n *nodeWithProvider) store(settings ...string) {
	delta, image := withClusterDefaults(n.t, n.image, settings...)
	n.image = image
	n.Publish(delta, image)
}

func (n *nodeWithProvider) expect(wantedUsers, wantedBlocked string) {
	n.t.Helper()
	users, _ := n.live.Load().Text(loginUsers)
	if blocked := strings.Join(n.live.BlockedListeners(), " "); users != wantedUsers || blocked != wantedBlocked {
		n.t.Fatalf("the users are %q and %q is blocked, want %q and %q", users, blocked, wantedUsers, wantedBlocked)
	}
}

func TestPasswordThatChangesAtItsProviderIsHeldBackToo(t *testing.T) {
	n := newNodeWithProvider(t)
	n.store("max.connections.per.ip", "nonsense")
	n.expect("old", "")
	n.store(loginUsers, n.provide("users", "new"))
	n.expect("old", "LOGIN")

	// The loss of the file must not bring the revoked password back.
	kit.Must(t, os.Remove(filepath.Join(n.dir, "users")))
	n.resolveAgain()
	n.expect("old", "LOGIN")
	n.store("max.connections.per.ip", "10")
	n.expect("new", "")
}

func TestProviderThatMakesASettingInvalidHoldsBackAPasswordUntilItIsCorrected(t *testing.T) {
	t.Parallel()
	n := newNodeWithProvider(t)
	n.store("max.connections.per.ip.overrides", n.provide("limits", "192.0.2.1:10"))
	n.provide("limits", "nonsense")
	n.store(loginUsers, "new")
	n.expect("old", "LOGIN")
	n.provide("limits", "192.0.2.1:20")
	kit.Eventually(t, n.CheckStart)
	n.expect("new", "")
}

func TestProviderThatMakesAnUnrelatedSettingInvalidKeepsNoPassword(t *testing.T) {
	n := newNodeWithProvider(t)
	n.store("advertised.listeners", n.provide("addresses", "INNER://localhost:1,LOGIN://localhost:2"))
	n.provide("addresses", "nonsense")
	n.store(loginUsers, "new")
	kit.ExpectProblems(t, n.ReportProblems, "setting_not_applied broker")
	n.expect("new", "")
}

func TestListenerThatIsBlockedForTwoReasonsIsNamedOnce(t *testing.T) {
	n := newNodeWithProvider(t)
	n.store(loginUsers, "${dir:/missing:users}")
	n.store(loginUsers, "new", "max.connections.per.ip", "nonsense")
	n.expect("", "LOGIN")
}

func TestHeldBackChangesThatMatterOnlyTogetherBlockTheListener(t *testing.T) {
	const audience = "sasl.oauthbearer.expected.audience"
	n := newNodeWithProvider(t)
	n.store(audience, "old", "listener.name.login."+audience, "old")
	n.image = metadata.NewImage("c") // This deletes the listener's own audience.
	n.store(loginUsers, "old", audience, "new", "max.connections.per.ip", "nonsense")
	n.expect("old", "LOGIN")
}

func TestRetentionWaitsForAProvidersPolicyBesideAnInvalidSetting(t *testing.T) {
	for name, prepare := range map[string]func(*nodeWithProvider){
		"missing": func(n *nodeWithProvider) { n.store("log.cleanup.policy", "${dir:/missing:policy}") },
		"gone": func(n *nodeWithProvider) {
			n.store("log.cleanup.policy", n.provide("policy", "delete"))
			kit.Must(t, os.Remove(filepath.Join(n.dir, "policy")))
		},
		"changed": func(n *nodeWithProvider) {
			n.store("log.cleanup.policy", n.provide("policy", "delete"))
			n.provide("policy", "compact")
		},
	} {
		n := newNodeWithProvider(t)
		prepare(n)
		n.store("num.io.threads", "nonsense")
		if !kit.MustGet(n.TopicConfig("t", nil)).Log.IsProvisional() {
			t.Errorf("records are deleted although the provider's policy is %s", name)
		}
	}
}

func TestBansAndPortsThatCannotBeResolvedBlockTheListeners(t *testing.T) {
	for name, value := range map[string]string{
		"max.connections.per.ip.overrides": "192.0.2.1:0",
		"listeners":                        "INNER://:1,LOGIN://localhost:2,CONTROLLER://:3",
		"listener.security.protocol.map":   "INNER:PLAINTEXT,LOGIN:SASL_SSL,CONTROLLER:PLAINTEXT",
	} {
		n := newNodeWithProvider(t)
		n.store(name, "${dir:"+n.dir+":late}")
		n.expect("old", "INNER LOGIN")
		n.provide("late", value)
		n.resolveAgain()
		n.expect("old", "")
		kit.Must(t, os.Remove(filepath.Join(n.dir, "late")))
		n.store("num.io.threads", "9")
		n.expect("old", "")

		n = newNodeWithProvider(t)
		n.store(name, "${dir:/missing:value}", "max.connections", "nonsense")
		n.expect("old", "INNER LOGIN")

		repairing := config.NewLive(kit.MustGet(n.live.Load().Set(map[string]string{config.AllowFallback: "true"})))
		kit.Must(t, repairing.Update(nil, map[string]string{name: "${dir:/missing:value}"}))
		if blocked := repairing.BlockedListeners(); len(blocked) > 0 {
			t.Errorf("%s blocks %v although the operator allows the fallback", name, blocked)
		}
	}
}

func TestBrokerWithBansOfItsOwnDoesNotWaitForThoseOfTheCluster(t *testing.T) {
	const bans = "max.connections.per.ip.overrides"
	n := newNodeWithProvider(t)
	kit.Must(t, n.live.Update(map[string]string{bans: "${dir:/missing:bans}"}, map[string]string{bans: "192.0.2.1:0"}))
	n.expect("", "")
}

func TestAllowListThatCannotBeResolvedBlocksTheListenersAndIsNamed(t *testing.T) {
	const allowed = "max.connections.per.ip.overrides"
	n := newNodeWithProvider(t)
	n.store("max.connections.per.ip", "0", allowed, "192.0.2.1:10")
	n.store(allowed, "${dir:"+n.dir+":late}:10")
	n.expect("old", "INNER LOGIN")
	kit.ExpectProblems(t, n.ReportProblems, "setting_not_applied broker", "setting_not_applied "+allowed)
	if err := n.CheckStart(); err == nil || !strings.Contains(err.Error(), n.dir) {
		t.Errorf("a start ends with %v, which does not name the provider's directory", err)
	}
	n.provide("late", "192.0.2.2")
	n.resolveAgain()
	n.expect("old", "")
}

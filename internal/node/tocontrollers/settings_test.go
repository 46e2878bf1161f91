package tocontrollers

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/base/properties"
	"gregor/internal/metadata"
)

func writeFile(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return filepath.ToSlash(file)
}

// moved converts the properties of ZooKeeper broker 1 for a KRaft quorum in which it is the only
// voter. The lines are the original properties. It returns the node and the converted properties.
func moved(t *testing.T, lines ...string) (*node, map[string]string) {
	t.Helper()
	n, err := readNode(writeFile(t, "zookeeper.connect=localhost\r\n"+strings.Join(lines, "\r\n")), Options{})
	if err != nil {
		t.Fatal(err)
	}
	n.id = 1
	text, err := n.newText(voters{{ID: 1, Host: "kafka1", Port: 19092}})
	if err != nil {
		t.Fatal(err)
	}
	written, err := properties.Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return n, written
}

func TestNewSettingsAddTheControllerListener(t *testing.T) {
	secrets := writeFile(t, "key=secret")
	for name, c := range map[string]struct{ old, want []string }{
		"defaults and a generated id": {
			[]string{"broker.id=-1", "reserved.broker.max.id=0"},
			[]string{
				"listeners=PLAINTEXT://:9092,CONTROLLER://:19092",
				"node.id=1", "broker.id=", "zookeeper.connect=", "reserved.broker.max.id=",
			},
		},
		"the interface of the listener between brokers": {
			[]string{
				`listeners=OUT://:9092,\`, "  IN://[::1]:9093 ", "listener.security.protocol.map=OUT:PLAINTEXT,IN:PLAINTEXT",
				"inter.broker.listener.name=IN",
			},
			[]string{"listeners=OUT://:9092,IN://[::1]:9093,CONTROLLER://[::1]:19092"},
		},
		"a control plane named CONTROLLER, with a password from a provider": {
			[]string{
				"listeners=PLAINTEXT://:9092,CONTROLLER://:9093", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT, controller:SSL",
				"control.plane.listener.name=CONTROLLER", "listener.name.controller.ssl.key.password=${file:" + secrets + ":key}",
				"config.providers=file", "config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider",
			},
			[]string{
				"listener.security.protocol.map=PLAINTEXT:PLAINTEXT, controller:SSL,CONTROLLER2:SSL", "control.plane.listener.name=",
				"listener.name.controller2.ssl.key.password=${file:" + secrets + ":key}",
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			n, written := moved(t, c.old...)
			for _, line := range c.want {
				if key, want, _ := strings.Cut(line, "="); written[key] != want {
					t.Errorf("got %s=%s, want %s", key, written[key], line)
				}
			}
			if _, err := parseSettings(written, Options{}.Java); err != nil {
				t.Errorf("a node would refuse the new file: %v", err)
			}
			if keys := differences(n.written, written); len(keys) > 0 {
				t.Errorf("a rollback would take %v for changes of the operator", keys)
			}
			written["listeners"] += ",SSL://:9095"
			if keys := differences(n.written, written); !slices.Equal(keys, []string{"listeners"}) {
				t.Errorf("a rollback finds the changes %v, want listeners", keys)
			}
		})
	}
}

func TestControllersDoNotGetTheLoginsOfClients(t *testing.T) {
	section := func(name, user string) string {
		return name + ` { org.apache.kafka.common.security.plain.PlainLoginModule required user_` + user + `="secret"; };`
	}
	clients, nodes := section("KafkaServer", "ann"), section("sasl_plaintext.KafkaServer", "node")
	for jaas, isRefused := range map[string]bool{
		clients: false, clients + nodes: true, clients + nodes + section("controller.KafkaServer", "node"): false,
	} {
		n, written := moved(t, "listeners=SASL_PLAINTEXT://:9092",
			"security.inter.broker.protocol=SASL_PLAINTEXT", "sasl.enabled.mechanisms=PLAIN",
			"sasl.mechanism.inter.broker.protocol=PLAIN", "java.security.auth.login.config="+writeFile(t, jaas))
		after, err := parseSettings(written, Options{}.Java)
		if err != nil {
			t.Fatal(err)
		}
		if err := checkLoginSections(n.settings, after); (err != nil) != isRefused {
			t.Errorf("got %v for %s, want a refusal: %t", err, jaas, isRefused)
		}
	}
}

func TestDynamicSettingsThatTheFileLacksAreRefused(t *testing.T) {
	n, _ := moved(t, "listeners=SSL://:9092", "security.inter.broker.protocol=SSL", "ssl.truststore.location=/old")
	for line, isRefused := range map[string]bool{
		"listener.name.ssl.ssl.truststore.location=/old":   false,
		"listener.name.ssl.ssl.truststore.location=/new":   true,
		"listener.name.other.ssl.truststore.location=/new": false,
	} {
		key, value, _ := strings.Cut(line, "=")
		image := imageOf(t, &metadata.ConfigRecord{ResourceType: int8(metadata.BrokerConfig), ResourceName: "1", Name: key, Value: &value})
		if err := n.checkDynamicSettings(image); (err != nil) != isRefused {
			t.Errorf("got %v for %s, want a refusal: %t", err, line, isRefused)
		}
	}
}

package container

import (
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/cli/tooltest"
)

func TestSettingsComeFromVariablesAndMountedFiles(t *testing.T) {
	for name, c := range map[string]struct {
		env         []string
		files, want pairs
		clusterID   string
	}{
		"only Java's variables": {
			env:  []string{"KAFKA_HEAP_OPTS=-Xmx1g", "KAFKA_OPTS=", "HOME=/"},
			want: pairs{"node.id": "1", "log.dirs": "/tmp/kraft-combined-logs", "heap.opts": ""}, clusterID: defaultClusterID,
		},
		"only the registry and the console": {
			env: []string{
				"KAFKA_SCHEMA_REGISTRY_LISTENER=http://:8081",
				"KAFKA_WEB_CONSOLE=insecure", "SCHEMA_REGISTRY_KAFKASTORE_SECURITY_PROTOCOL=SSL",
			},
			want: pairs{registryKey: "http://:8081", "advertised.listeners": "PLAINTEXT://localhost:9092",
				"log.dirs": "/tmp/kraft-combined-logs"}, clusterID: defaultClusterID,
		},
		"only metrics": {env: []string{"KAFKA_WEB_LISTENER=http://:8092"}, want: pairs{"node.id": "", "log.dirs": "/tmp/kafka-logs"}},
		"the registry and another setting": {
			env:  []string{"KAFKA_SCHEMA_REGISTRY_LISTENER=http://:8081", "KAFKA_NODE_ID=2"},
			want: pairs{"node.id": "2", "process.roles": ""},
		},
		"names and values": {
			env: []string{"KAFKA_A_B__C___D=x=ü", "KAFKA_CONTINUED=a \\\n  b\n", `KAFKA_ESCAPED=a\\b\nc`, "KAFKA_LINES=a\nnode.id=2"},
			want: pairs{
				"a.b_c-d": "x=ü", "continued": "a b", "escaped": "a\\b\nc",
				"lines": "a\nnode.id=2", "node.id": "", "log.dirs": "/tmp/kafka-logs",
			},
		},
		"listeners from the advertised ones": {
			env:  []string{"KAFKA_ADVERTISED_LISTENERS=A://kafka:1,B://[::1]:2", "KAFKA_LISTENERS="},
			want: pairs{"listeners": "A://0.0.0.0:1,B://0.0.0.0:2"},
		},
		"variables win over the file": {
			env:   []string{"KAFKA_NODE_ID=2", "CLUSTER_ID=mine"},
			files: pairs{"mnt/shared/config/server.properties": "\ufefflog.dir=/d\r\nnode.id=1"},
			want:  pairs{"node.id": "2", "log.dir": "/d", "log.dirs": ""}, clusterID: "mine",
		},
		"secrets": {
			env:   []string{"KAFKA_SSL_KEYSTORE_FILENAME=k", "KAFKA_SSL_KEY_CREDENTIALS=p"},
			files: pairs{"etc/kafka/secrets/k": "", "etc/kafka/secrets/p": "a\\b \r\n"},
			want:  pairs{"ssl.keystore.location": "/etc/kafka/secrets/k", "ssl.key.password": "a\\b ", "ssl.key.credentials": ""},
		},
		"data in the volume": {
			env: []string{"CLUSTER_ID=auto"}, files: pairs{"var/lib/kafka/data/meta.properties": ""},
			want: pairs{"log.dirs": "/var/lib/kafka/data"},
		},
		"no format on ZooKeeper": {env: []string{"KAFKA_ZOOKEEPER_CONNECT=z:2181", "CLUSTER_ID=mine"}},
	} {
		root := tooltest.WriteFiles(t, c.files)
		s, err := Open(c.env, root).Broker(t.Context())
		if err != nil || s.ClusterID != c.clusterID {
			t.Fatalf("%s: %+v, %v", name, s, err)
		}
		for key, want := range c.want {
			if got := s.Properties[key]; got != want && got != filepath.Join(root, want) {
				t.Errorf("%s: %s is %q, want %q", name, key, got, want)
			}
		}
	}
}

func TestErrorsNameTheVariable(t *testing.T) {
	for name, value := range map[string]string{"KAFKA_SSL_TRUSTSTORE_FILENAME": "missing", "KAFKA_A": `\u12`} {
		_, err := Open([]string{name + "=" + value}, t.TempDir()).Broker(t.Context())
		if err == nil || !strings.HasPrefix(err.Error(), name+": ") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestProtectionsOfConfluentsRegistryAreRefused(t *testing.T) {
	for name, value := range map[string]string{
		"SCHEMA_REGISTRY_AUTHENTICATION_METHOD": "BASIC", "SCHEMA_REGISTRY_LISTENERS": "https://:8081",
	} {
		_, err := Open([]string{name + "=" + value, "KAFKA_SCHEMA_REGISTRY_LISTENER=http://:8081"}, t.TempDir()).Broker(t.Context())
		if err == nil || !strings.HasPrefix(err.Error(), name) {
			t.Errorf("%s: got %v, want an error with its name", name, err)
		}
	}
}

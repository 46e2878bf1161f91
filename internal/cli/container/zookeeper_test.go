package container

import (
	"testing"
)

func zooKeeperOf(t *testing.T, c *Container) *ZooKeeper {
	t.Helper()
	z, err := c.ZooKeeper(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return z
}

func TestVariablesBecomeSettingsOfZooKeeper(t *testing.T) {
	const saslProvider = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider"
	for env, want := range map[string]pairs{
		"": {"clientPort": "2181"},
		"ZOOKEEPER_REQUIRE_CLIENT_AUTH_SCHEME=sasl ZOOKEEPER_AUTH_PROVIDER_1=" + saslProvider: {
			"requireClientAuthScheme": "sasl", "authProvider.1": saslProvider,
		},
		"ZOOKEEPER_CLIENT_PORT=1 ZOOKEEPER_JUTE_MAX_BUFFER=9 ZOOKEEPER_SASL_ENABLED=true ZOOKEEPER_SERVICE_HOST=a": {
			"clientPort": "1", "jute.maxbuffer": "9",
		},
		"ZOOKEEPER_SECURE_CLIENT_PORT=2 ZOOKEEPER_SSL_KEYSTORE_LOCATION=k ZOOKEEPER_SSL_CLIENT_AUTH=none": {
			"clientPort": "", "secureClientPort": "2", "ssl.keyStore.location": "k",
		},
		"ZOO_TLS_CLIENT_ENABLE=true ZOO_TLS_CLIENT_KEYSTORE_FILE=k ZOO_TLS_CLIENT_AUTH=none ZOO_ENABLE_ADMIN_SERVER=no": {
			"clientPort": "2181", "secureClientPort": "3181", "admin.enableServer": "false",
		},
		"ZOO_TLS_CLIENT_ENABLE=yes ZOO_TLS_CLIENT_KEYSTORE_FILE=k ZOO_TLS_CLIENT_AUTH=none ZOOKEEPER_SSL_ENABLED_PROTOCOLS=TLSv1.3": {
			"ssl.enabledProtocols": "TLSv1.3",
		},
		"ZOO_SERVERS=server.1=z:2888:3888;127.0.0.1:5 ZOO_4LW_COMMANDS_WHITELIST=* ZOO_CFG_EXTRA=snapCount=9": {
			"clientPort": "5", "clientPortAddress": "127.0.0.1", "4lw.commands.whitelist": "*", "snapCount": "9",
		},
	} {
		wantSettings(t, zooKeeperOf(t, fixture{env: env, volumes: "/data"}.open(t)).Settings, want, "")
	}
}

func TestZooKeeperKeepsItsLogOnAVolume(t *testing.T) {
	const unnamed = "/var/lib/kafka/data/zookeeper"
	const data, log = "/var/lib/zookeeper/data", "/var/lib/zookeeper/log"
	for name, c := range map[string]struct {
		fixture
		data, log, warning string
	}{
		"no volume":          {fixture{volumes: "tmpfs:/tmp"}, unnamed, unnamed, "on no volume"},
		"both volumes":       {fixture{volumes: data + " " + log}, data, log, ""},
		"only the snapshots": {fixture{volumes: data}, data, data, ""},
		"a volume is added":  {fixture{"", data + " " + log, pairs{data[1:] + "/version-2/log.1": ""}}, data, data, ""},
		"an ignored variable": {
			fixture{"ZOOKEEPER_DATA_DIR=/var/lib/zookeeper", "/var/lib/zookeeper", pairs{log[1:] + "/version-2/log.1": ""}}, data, log, "",
		},
		"a file": {fixture{"", "/z /data", pairs{"conf/zoo.cfg": "dataDir=/z\ndataLogDir=/datalog"}}, "/z", "/z", ""},
		"an unused server": {
			fixture{"", "/data", pairs{"data/version-2/snapshot.0": "", "data/" + logIsHereFile: ""}}, "/data", "/data", "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			wantSettings(t, zooKeeperOf(t, c.open(t)).Settings, pairs{"dataDir": c.data, "dataLogDir": c.log}, c.warning)
		})
	}
}

func TestAnEnsembleIsRefusedAndTheMemberWithTheDataIsNamed(t *testing.T) {
	for id, f := range map[string]fixture{
		"1": {env: "ZOOKEEPER_SERVER_ID=1 ZOOKEEPER_SERVERS=a:1:2;b:3:4"},
		"2": {files: pairs{"conf/zoo.cfg": "server.2=a:1:2\nserver.10=b:1:2:observer"}},
		"0": {env: "ZOO_SERVER_ID=0 ZOO_SERVERS=a:1:2::5,b:3:4::0"},
		"4": {env: "ZOO_MY_ID=9 ZOO_SERVERS=server.9=a:1:2;2181,server.4=b:3:4;2181"},
	} {
		_, err := f.open(t).ZooKeeper(t.Context())
		wantRefusal(t, err, "keep the server with the id "+id+",")
	}
}

// Earlier releases served an ensemble from its first member. That member may keep its id.
func TestTheFirstMemberOfAnEnsembleKeepsItsDataAsTheOnlyServer(t *testing.T) {
	files := pairs{"data/myid": "1", "data/version-2/snapshot.0": "", "datalog/version-2/log.1": ""}
	for _, env := range []string{"ZOO_MY_ID=1", "ZOO_MY_ID=1 ZOO_SERVERS=server.1=a:1:2;2181"} {
		z := zooKeeperOf(t, fixture{env, "/data /datalog", files}.open(t))
		wantSettings(t, z.Settings, pairs{"dataDir": "/data", "dataLogDir": "/datalog"}, "")
	}
}

func TestWhatZooKeeperCannotHonourIsRefused(t *testing.T) {
	for want, f := range map[string]fixture{
		"has 0 users":            {env: "ZOO_ENABLE_AUTH=yes ZOO_SERVER_PASSWORDS=SECRET"},
		"ZOO_SERVER_USERS alone": {env: "ZOO_SERVER_USERS=ann ZOO_SERVER_PASSWORDS=SECRET"},
		"forbids clients":        {env: "ALLOW_ANONYMOUS_LOGIN=no"},
		"asks for protection":    {env: "ZOOKEEPER_REQUIRE_AUTH=SECRET"},
		"is not in /datalog":     {"", "/data", pairs{"data/version-2/snapshot.0": ""}},
		"no audit log":           {env: "ZOO_CONF_DIR=/c", files: pairs{"c/zoo.cfg": "audit.enable=true"}},
		"audit.enable":           {files: pairs{"conf/java.env": "SERVER_JVMFLAGS=-Dzookeeper.audit.enable=true"}},
	} {
		_, err := f.open(t).ZooKeeper(t.Context())
		wantRefusal(t, err, want)
	}
}

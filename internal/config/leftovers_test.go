package config

import (
	"slices"
	"strings"
	"testing"
)

const (
	linesOfZooKeeper = "zookeeper.connect=zk:2181 "
	linesOfQuorum    = "node.id=1 controller.listener.names=C controller.quorum.bootstrap.servers=c:9093 process.roles=broker "
	linesOfSASL      = "listeners=SASL_PLAINTEXT://:9092 security.inter.broker.protocol=SASL_PLAINTEXT "
)

// propertiesOf parses settings that are separated by blanks.
func propertiesOf(lines string) map[string]string {
	props := map[string]string{}
	for line := range strings.FieldsSeq(lines) {
		name, value, _ := strings.Cut(line, "=")
		props[name] = value
	}
	return props
}

func TestLeftoverGivesOneWarningAndOneFinding(t *testing.T) {
	for _, c := range []struct{ others, leftover, inForce string }{
		{linesOfQuorum, "super.users=User:admin", "User:admin"},
		{linesOfQuorum, "super.users=${ADMIN}", "${ADMIN}"},
		{linesOfQuorum, "allow.everyone.if.no.acl.found=true", "true"},
		{linesOfQuorum + "authorizer.class.name=" + standardAuthorizer, "allow.everyone.if.no.acl.found=yes", "false"},
		{linesOfZooKeeper, "controller.quorum.voters=1@kafka:9093", ""},
		{linesOfZooKeeper + "process.roles= node.id=-1", "controller.quorum.bootstrap.servers=kafka:9093", ""},
		{linesOfZooKeeper, "controller.listener.names=CONTROLLER", ""},
		{linesOfQuorum, "authorizer.class.name=" + simpleAuthorizer, simpleAuthorizer},
		{linesOfQuorum, "zookeeper.connect=zk:2181", ""},
		{linesOfQuorum, "zookeeper.session.timeout.ms=", "18000"},
		{linesOfQuorum + "broker.id=1", "inter.broker.protocol.version=0.10.2", "0.10.2"},
		{linesOfZooKeeper, "log.message.format.version=0.10.2", "0.10.2"},
		{linesOfZooKeeper, "listeners=PLAINTEXT://:9092,", "PLAINTEXT://:9092"},
		{linesOfZooKeeper, "log.dirs=/a,,/b", "/a,/b"},
		{linesOfZooKeeper, "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,PLAINTEXT:SSL", "PLAINTEXT:SSL"},
		{linesOfZooKeeper + "log.dirs=/a", "log.dir=", "/tmp/kafka-logs"},
		{linesOfZooKeeper + "log.retention.ms=5000", "log.retention.hours=0", "168"},
		{linesOfZooKeeper, "log.retention.hours=-2", "-1"},
		{linesOfZooKeeper, "log.segment.bytes=1024", "1048576"},
		{linesOfZooKeeper, "remote.log.manager.copier.thread.pool.size=-1", "10"},
		{linesOfZooKeeper, "rsm.config.storage.s3.region=", ""},
		{linesOfZooKeeper, "rsm.config.segment.format=iceberg", "iceberg"},
		{linesOfZooKeeper, "ssl.keystore.location=/missing", "/missing"},
		{linesOfZooKeeper, "listener.name.gone.ssl.engine.factory.class=x.Y", "x.Y"},
		{linesOfZooKeeper, "security.providers=x.Y", "x.Y"},
		{linesOfQuorum, "create.topic.policy.class.name=java.lang.Object", "java.lang.Object"},
		{linesOfZooKeeper + linesOfSASL, "sasl.enabled.mechanisms=GSSAPI,SCRAM", "GSSAPI"},
		{linesOfZooKeeper + linesOfSASL, "sasl.oauthbearer.assertion.file=/a", "/a"},
		{linesOfZooKeeper + linesOfSASL + "delegation.token.secret.key=a", "delegation.token.master.key=b", ""},
	} {
		t.Run(c.leftover, func(t *testing.T) {
			key, _, _ := strings.Cut(c.leftover, "=")
			v, warnings, err := ParseBroker(propertiesOf(c.others + " " + c.leftover))
			if err != nil || len(warnings) != 1 || warnings[0].Key != key {
				t.Fatalf("got %v, %v, want one warning about %s", warnings, err, key)
			}
			// A node completes its settings at the start, and then adds the dynamic ones.
			if v, err = v.Set(map[string]string{"broker.rack": "a"}); err != nil {
				t.Fatal(err)
			}
			if v, err = NewLive(v).Preview(map[string]string{"message.max.bytes": "5000"}, nil); err != nil {
				t.Fatal(err)
			}
			if got, _ := v.Text(key); got != c.inForce || !slices.Equal(v.Ignored(), warnings) {
				t.Errorf("got %q and the findings %v, want %q and %v", got, v.Ignored(), c.inForce, warnings)
			}
		})
	}
}

func TestLineThatKafkaDoesNotIgnoreIsNoLeftover(t *testing.T) {
	for _, c := range []struct{ others, line, want string }{
		{linesOfQuorum + "super.users=User:a", "authorizer.class=" + standardAuthorizer, "write it as authorizer.class.name"},
		{linesOfQuorum, "broker.id=2", "both names"},
		{linesOfQuorum, "num.partitions=", "Not a number"},
		{linesOfQuorum, "log.dirs=,", "empty"},
		{linesOfQuorum, "log.retention.hours=0", "at least 1"},
		{linesOfQuorum + linesOfZooKeeper, "zookeeper.metadata.migration.enable=true", "remove one of them"},
		{linesOfQuorum + linesOfZooKeeper, "authorizer.class.name=" + zooKeeperAuthorizer, "remove one of them"},
		{linesOfZooKeeper, "process.roles=broker,controller", "remove one of them"},
		{linesOfZooKeeper, "zookeeper.set.acl=yes", "true or false"},
		{linesOfZooKeeper + "listeners=SSL://:9092,PLAINTEXT://:9093", "controller.listener.names=plaintext", "no separate listener"},
		{linesOfZooKeeper, "listener.security.protocol.map=plaintext:SSL,PLAINTEXT:PLAINTEXT", "mapped twice"},
	} {
		if _, _, err := ParseBroker(propertiesOf(c.others + " " + c.line)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s %s: got %v, want an error with %q", c.others, c.line, err, c.want)
		}
	}
}

func TestNewListenerCannotWakeADormantSetting(t *testing.T) {
	for _, key := range []string{"ssl.engine.factory.class", "security.providers", "sasl.login.class"} {
		v := parse(t, map[string]string{key: "x.Y"})
		err := ValidateBrokerUpdate(v, propertiesOf("listeners=PLAINTEXT://:9092,SASL_SSL://:9093"), true)
		if err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("got %v, want a refusal of %s", err, key)
		}
	}
}

func TestSettingOfOldClientsIsNoLeftoverWithControllers(t *testing.T) {
	_, warnings, err := ParseBroker(propertiesOf(linesOfQuorum + "log.message.downconversion.enable=false"))
	if err != nil || len(warnings) > 0 {
		t.Errorf("got %v, %v, want no warning", warnings, err)
	}
}

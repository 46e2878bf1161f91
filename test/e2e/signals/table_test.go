package signals

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/internal/cli"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
)

// row is a test case: a command line that connects to a server. It can use these variables:
//   - $PEER is the server's address.
//   - $DIR is the directory with the input files.
//   - $SECONDS is $TIMEOUT in seconds.
//   - $NAME is a name that is unique to this run.
type row struct {
	line string
	// timeout contains the options that give the tool a one-second timeout. It is empty if the
	// settings in $DIR/client already do that.
	timeout string
	// outlastsOutages is set for a tool that, after its first response, must keep running while
	// brokers restart.
	outlastsOutages bool
	hasNoTimeout    bool // the tool waits forever, as Kafka's does
}

const (
	toBroker     = " --bootstrap-server $PEER --command-config $DIR/client"
	toController = " --bootstrap-controller $PEER --command-config $DIR/client"
	toRegistry   = " --url http://$PEER --command-property http.read.timeout.ms=$TIMEOUT --command-property max.retries=0"

	consuming = toBroker + " --topic orders --group $NAME"
	decoding  = consuming + " --from-beginning --property schema.registry.url=http://$PEER --property http.read.timeout.ms=$TIMEOUT"
	encoding  = toBroker + " --topic out --property value.schema.id=1 --property max.retries=0" +
		" --property schema.registry.url=http://$PEER --property http.read.timeout.ms=$TIMEOUT"
	measuring = toBroker + " --topic out --num-records 10 --record-size 10 --throughput -1"
)

var rows = []row{
	{line: "acls --list" + toBroker},
	{line: "acls --list" + toController},
	{line: "avro-console-consumer" + decoding, timeout: "--timeout-ms 1000"},
	{line: "avro-console-producer" + encoding},
	{line: "balance" + toBroker, outlastsOutages: true},
	{line: "broker-api-versions" + toBroker},
	{line: "client-metrics --list" + toBroker},
	{line: "cluster cluster-id" + toBroker},
	{line: "configs --describe --topic orders" + toBroker},
	{line: "console-consumer --from-beginning" + consuming, timeout: "--timeout-ms 1000"},
	{line: "console-consumer --from-beginning --command-property group.protocol=consumer" + consuming, timeout: "--timeout-ms 1000"},
	{line: "console-consumer --include ord.*" + toBroker, timeout: "--timeout-ms 1000"},
	{line: "console-consumer --topic orders --partition 0" + toBroker, timeout: "--timeout-ms 1000"},
	{line: "console-producer --topic out" + toBroker},
	{line: "console-producer --topic out --sync" + toBroker},
	{line: "console-share-consumer" + consuming, timeout: "--timeout-ms 1000"},
	{line: "consume orders" + toBroker},
	{line: "consumer-groups --describe --group $NAME" + toBroker},
	{line: "consumer-perf-test --num-records 100" + consuming, timeout: "--timeout 1000"},
	{line: "decommission --id 1" + toBroker, outlastsOutages: true},
	{line: "delegation-tokens --describe" + toBroker},
	{line: "delete-records --offset-json-file $DIR/offsets" + toBroker},
	{line: "doctor --interval-ms 1 --timeout-ms $TIMEOUT" + toBroker},
	{line: "dump orders --file $DIR/saved" + toBroker},
	{line: "e2e-latency --topic $NAME --num-records 10 --producer-acks all --record-size 1" + toBroker},
	{line: "features describe" + toBroker},
	{line: "get-offsets --topic orders" + toBroker},
	{line: "groups --list" + toBroker},
	{line: "json-schema-console-consumer" + decoding, timeout: "--timeout-ms 1000"},
	{line: "json-schema-console-producer" + encoding},
	{line: "leader-election --election-type preferred --all-topic-partitions" + toBroker},
	{line: "load $NAME --no-schemas --file ../../../internal/cli/dump/testdata/format-1.dump" + toBroker},
	{line: "log-dirs --describe" + toBroker},
	{line: "metadata-quorum describe --status" + toBroker},
	{line: "metadata-quorum describe --status" + toController},
	{line: "migrate check" + toBroker},
	{line: "migrate run" + toBroker, outlastsOutages: true},
	{line: "migrate to-controllers --config $DIR/server"},
	{line: "migrate zookeeper --config $DIR/server"},
	{line: "backup create --to file://$DIR" + toBroker, outlastsOutages: true},
	{line: "backup restore --from file://$DIR" + toBroker, outlastsOutages: true},
	{line: "apply --file $DIR/cluster.yaml" + toBroker, outlastsOutages: true},
	{line: "export" + toBroker, outlastsOutages: true},
	{line: "mirror create $NAME --source $PEER --topics orders" + toBroker},
	{line: "mirror delete $NAME" + toBroker, outlastsOutages: true},
	{line: "mirror failover $NAME" + toBroker},
	{line: "mirror pause $NAME" + toBroker},
	{line: "mirror promote $NAME" + toBroker},
	{line: "mirror resume $NAME" + toBroker},
	{line: "mirror reverse $NAME --source $PEER" + toBroker},
	{line: "mirror status" + toBroker},
	{line: "mirror update $NAME --rate 1000000" + toBroker},
	{line: "produce out" + toBroker},
	{line: "producer-perf-test" + measuring},
	{line: "producer-perf-test --transactional-id $NAME" + measuring},
	{line: "protobuf-console-consumer" + decoding, timeout: "--timeout-ms 1000"},
	{line: "protobuf-console-producer" + encoding},
	{line: "reassign-partitions --list" + toBroker},
	{line: "recover" + toBroker},
	{line: "schemas check --subject s --file $DIR/schema.avsc" + toRegistry},
	{line: "schemas config" + toRegistry},
	{line: "schemas delete --subject s" + toRegistry},
	{line: "schemas list" + toRegistry},
	{line: "schemas mode" + toRegistry},
	{line: "schemas register --subject s --file $DIR/schema.avsc" + toRegistry},
	{line: "schemas show --subject s" + toRegistry},
	{line: "share-consumer-perf-test --num-records 100" + consuming, timeout: "--timeout 1000"},
	{line: "share-groups --list" + toBroker},
	{line: "streams-application-reset --application-id $NAME --bootstrap-server $PEER --config-file $DIR/client"},
	{line: "streams-groups --list" + toBroker},
	{line: "trash list" + toBroker},
	{line: "trash restore t" + toBroker},
	{line: "trash empty" + toBroker},
	{line: "tiered check" + toBroker, outlastsOutages: true},
	{line: "tiered generations" + toBroker, outlastsOutages: true},
	{line: "tiered claim" + toBroker, outlastsOutages: true},
	{line: "tiered restore" + toBroker, outlastsOutages: true},
	{line: "topics --describe" + toBroker},
	{line: "cub kafka-ready -b $PEER -c $DIR/client 1 $SECONDS"},
	{line: "cub zk-ready $PEER $SECONDS"},
	{line: "dub http-ready http://$PEER $SECONDS"},
	{line: "ub kafka-ready -z $PEER 1 $SECONDS"},
	{line: "transactions list" + toBroker},
	{line: "verifiable-consumer --topic orders --group-id $NAME" + toBroker, hasNoTimeout: true},
	{line: "verifiable-producer --topic out --max-messages 1" + toBroker},
	{line: "zookeeper-security-migration --zookeeper.acl unsecure --zookeeper.connect $PEER --zookeeper.connection.timeout $TIMEOUT" +
		" --zk-tls-config-file $DIR/tls"},
	{line: "zookeeper-shell $PEER -timeout $TIMEOUT ls /"},
}

// withoutServer lists the tools that never connect to a server. TestBlockedToolEnds in internal/cli
// tests interrupting a tool that is blocked on a file.
var withoutServer = []string{
	"check", "dump-log", "links", "metadata-shell", "profile add", "profile list", "profile remove", "profile use", "storage", "version",
	"backup list", "backup prune", "backup verify",
}

// inputFiles holds the contents of the files that the tested command lines refer to, by file name.
var inputFiles = map[string]string{
	"client":       "default.api.timeout.ms=$TIMEOUT\nmax.block.ms=$TIMEOUT\ndelivery.timeout.ms=$TIMEOUT\nrequest.timeout.ms=600000\n$SECURITY",
	"server":       "broker.id=1\nlisteners=PLAINTEXT://$PEER\nlog.dirs=$DIR/logs\nzookeeper.connect=$PEER\nzookeeper.connection.timeout.ms=$TIMEOUT\n",
	"tls":          "zookeeper.ssl.client.enable=true\nzookeeper.ssl.keystore.type=PEM\nzookeeper.ssl.keystore.location=$KEY\n",
	"offsets":      `{"partitions": [{"topic": "orders", "partition": 0, "offset": 0}]}`,
	"cluster.yaml": "topics: [{name: orders, partitions: 1, replicas: 1}]\n",
	"schema.avsc":  `"string"`,
}

func TestEveryToolHasARow(t *testing.T) {
	for _, c := range cli.Commands() {
		for _, name := range namesOf(t, c) {
			hasRow := slices.ContainsFunc(rows, func(r row) bool { return strings.HasPrefix(r.line, name+" ") })
			if hasRow == slices.Contains(withoutServer, name) {
				t.Errorf("%s must be either in rows or in withoutServer", name)
			}
		}
	}
}

// namesOf returns the name of a command, or the names of its subcommands if it has any.
func namesOf(t *testing.T, c tool.Command) (names []string) {
	_, help, _ := tooltest.Run(t, c, "", "--help")
	if !strings.HasPrefix(help, "Usage: one of these commands") {
		return []string{c.Name}
	}
	for _, match := range regexp.MustCompile(`(?m)^  gregor (\S+ \S+)`).FindAllStringSubmatch(help, -1) {
		names = append(names, match[1])
	}
	return names
}

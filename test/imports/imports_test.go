// Package imports holds the test that keeps the imports of this project pointing one way.
package imports

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// rule says what one package of ours, and every package below it, may import from this module.
type rule struct {
	pkg    string   // a path below the module; "internal/journal" also covers "internal/journal/raft"
	may    []string // the packages of ours (and what is below them) that it may import; its own tree is always allowed
	reason string
}

// anything stands for every package of the module.
const anything = "*"

// rules is searched for the longest pkg that fits. A package without a rule fails the test: where a new package
// stands in the order is a decision to make, not one to find later.
var rules = []rule{
	{"", []string{"internal/node", "internal/logging", "internal/config", "internal/fault", "internal/auth/tls/issue"},
		"package gregor is what other programs embed: it starts nodes and knows no part by itself"},
	{"cmd", []string{"", "internal/cli", "internal/node", "internal/config"},
		"the binary picks a command; what a command does is below, where it can be tested"},
	{"internal/node", []string{anything},
		"the only place that joins concrete parts"},
	{"internal/audit", []string{"internal/config", "internal/logging"}, "events and their way to a destination, whichever part records them"},
	{"internal/audit/change", []string{"internal/trash", "internal/audit", "internal/auth/acl", "internal/config", "internal/metadata"},
		"what a request changes is a function of the request, its response and the metadata"},
	{"internal/audit/topic", []string{"internal/audit", "internal/log", "internal/metadata", "internal/record", "internal/replica"},
		"it appends to the replicas of its broker; the ways to other nodes come to it"},
	{"internal/logging", nil, "a leaf: lines and levels, whichever part writes them"},
	{"internal/controlplane", []string{"internal/audit", "internal/auth/acl", "internal/broker", "internal/clock", "internal/config", "internal/controller", "internal/forward", "internal/journal", "internal/listeners", "internal/log", "internal/logging", "internal/membership", "internal/metadata", "internal/peer", "internal/server", "internal/zookeeper/secure"},
		"it chooses the engine of the metadata log, and knows no partition and no coordinator"},
	{"internal/listeners", []string{"internal/auth", "internal/config", "internal/holder", "internal/log/vfs", "internal/metadata", "internal/peer", "internal/wire"},
		"ports, TLS and logins, whichever server accepts the connections"},
	{"internal/settings", []string{"internal/config", "internal/coordinator", "internal/log", "internal/metadata", "internal/quota", "internal/replica", "internal/share", "internal/tiered"},
		"it knows the forms of the parts' settings, so that they need not know Kafka's keys"},
	{"internal/interbroker", []string{"internal/logreport", "internal/config", "internal/coordinator", "internal/metadata", "internal/peer", "internal/replica", "internal/settings"},
		"requests to other brokers; its own broker is an interface to it"},
	{"internal/monitoring", []string{"internal/registry/client", "internal/audit", "internal/auth/tls", "internal/config", "internal/controller", "internal/controlplane", "internal/interbroker", "internal/listeners", "internal/logging", "internal/metadata", "internal/metrics", "internal/peer", "internal/web"},
		"it reports on the parts of a node; none of them knows it"},
	{"internal/format", []string{"internal/config", "internal/controller", "internal/journal", "internal/log", "internal/metadata"},
		"a node and the storage tool format directories in the same way"},
	{"internal/standby", []string{"internal/clock", "internal/config", "internal/journal/zk", "internal/listeners", "internal/log", "internal/membership", "internal/metadata", "internal/record"},
		"it runs before the parts of a node, and changes nothing that Apache Kafka reads"},
	{"internal/cli", []string{"internal/trash", "internal/config", "internal/registry/client", "internal/registry/framing", "internal/registry/schema", "internal/registry/serde", "internal/recordjson", "internal/auth/acl", "internal/javahash", "internal/javaregex", "internal/log", "internal/metadata", "internal/placement", "internal/record", "internal/tiered", "internal/zookeeper"},
		"a tool is a client of a broker or a reader of its files; it never reaches into a running broker"},
	{"internal/cli/server", []string{"internal/cli", "internal/config", "internal/controlplane", "internal/metadata", "internal/logging", "internal/node", "internal/properties", "internal/zookeeper", "internal/web", "internal/metrics"},
		"the commands that run a server are the only tools that start a node"},
	{"internal/cli/container", []string{"internal/auth/sasl", "internal/config", "internal/properties"}, "variables and files as settings: it starts no node"},
	{"internal/cli/up", []string{"internal/cli", "internal/config", "internal/freeport", "internal/holder", "internal/log/vfs", "internal/logging", "internal/membership", "internal/node", "internal/tiered/owner"},
		"the commands that run a server are the only tools that start a node"},
	{"internal/cli/zkadmin", []string{"internal/cli/tool", "internal/config/jvm", "internal/journal/zk", "internal/zookeeper/secure"},
		"it changes the ACLs of a cluster's znodes with the code that brokers use"},
	{"internal/cli/configs", []string{"internal/auth/sasl", "internal/cli", "internal/config", "internal/controlplane", "internal/javahash", "internal/journal/zk"},
		"with --zookeeper it writes what the controller reads, and checks it as the controller will"},
	{"internal/cli/migrate/znodes", []string{"internal/cli", "internal/config", "internal/journal/zk", "internal/log/vfs", "internal/metadata", "internal/controlplane", "internal/standby", "internal/tiered/setup"},
		"it writes the first metadata of a cluster into ZooKeeper, with the settings of a broker"},
	{"internal/cli/migrate", []string{"internal/log/vfs", "internal/tocontrollers", "internal/balance", "internal/cli", "internal/config", "internal/controller", "internal/metadata", "internal/peer"},
		"a client of the cluster, which also knows what a node of this program would refuse"},
	{"internal/cli/replicas", []string{"internal/balance/connect", "internal/balance/run", "internal/cli", "internal/placement"},
		"it places replicas as the controller does, and compares brokers as a balancing does"},
	{"internal/cli/balance", []string{"internal/balance", "internal/cli/client", "internal/cli/screen", "internal/cli/tool"},
		"only options and output: the console and the automatic mode do the same work without them"},
	{"internal/cli/tiered", []string{"internal/balance/connect", "internal/cli/client", "internal/cli/tool", "internal/config", "internal/metadata", "internal/tiered"},
		"only options and output: the simulation checks and restores without them"},
	{"internal/cli/doctor", []string{"internal/auth/tls", "internal/cli", "internal/doctor"}, "the command only connects and prints"},
	{"internal/doctor", []string{"internal/balance/differ", "internal/balance/plan", "internal/balance/run", "internal/auth/tls", "internal/config"},
		"a client of the cluster, which judges the settings of brokers as they do themselves"},
	{"internal/cli/clusterdir", []string{"internal/balance/watch", "internal/cli/tool", "internal/config", "internal/log/vfs", "internal/properties"},
		"the files of nodes, whichever command writes them; they must agree in what running brokers compare"},
	{"internal/cli/secure", []string{"internal/auth/tls/issue", "internal/cli/clusterdir", "internal/properties", "internal/cli/tool", "internal/config", "internal/metadata"},
		"files for servers and clients: it starts no node and asks no cluster"},
	{"internal/cli/recover", []string{"internal/cli/clusterdir", "internal/cli/client", "internal/cli/tool", "internal/config", "internal/recovery"},
		"only the options of gregor recover: the simulation calls the same recovery without them"},
	{"internal/recovery", []string{"internal/clock", "internal/config", "internal/controller", "internal/controlplane", "internal/holder", "internal/journal", "internal/listeners", "internal/log", "internal/membership", "internal/metadata", "internal/peer", "internal/settings", "internal/trash"},
		"it reads and writes the files of stopped nodes, and starts none"},
	{"internal/tocontrollers", []string{"internal/auth/loginconfig", "internal/auth/sasl", "internal/config", "internal/controlplane", "internal/journal", "internal/listeners", "internal/log", "internal/membership", "internal/metadata", "internal/peer", "internal/properties", "internal/recovery"},
		"it changes ZooKeeper and the files of stopped nodes, and starts none"},
	{"internal/recovery/rebuild", []string{"internal/config", "internal/controller", "internal/journal", "internal/metadata"},
		"what the metadata becomes is a function of the evidence, wherever that was read"},
	{"internal/cli/storage", []string{"internal/cli/clusterdir", "internal/auth/sasl", "internal/cli/tool", "internal/config", "internal/log", "internal/membership", "internal/metadata", "internal/format", "internal/properties"},
		"it formats and checks directories, and starts no node"},
	{"internal/cli/client", []string{"internal/request", "internal/registry/client", "internal/auth", "internal/cli/java", "internal/javaregex", "internal/cli/tool", "internal/config", "internal/wire"},
		"every tool of a cluster is built on it, so it knows none of them"},
	{"internal/cli/tool", []string{"internal/config"}, "every tool is built on it, so it knows none of them, and no cluster"},
	{"internal/cli/input", []string{"internal/registry/schema", "internal/cli/client", "internal/cli/tool"}, "files that people write for several tools, so it knows none of them"},
	{"internal/cli/java", []string{"internal/cli/tool"}, "how Java writes and reads values, whichever tool prints them"},
	{"internal/cli/process", []string{"internal/cli/tool", "internal/logging"}, "processes of this machine, whatever they run"},
	{"internal/recordjson", []string{"internal/coordinator"}, "records of the internal topics as JSON, whoever shows them"},
	{"internal/cli/screen", nil, "a leaf: lines on a terminal, whoever writes them"},
	{"internal/broker", []string{"internal/request", "internal/trash", "internal/registry/sequencer", "internal/registry/usage", "internal/audit", "internal/logging", "internal/clock", "internal/auth", "internal/logreport", "internal/server", "internal/coordinator", "internal/replica", "internal/metadata", "internal/wire", "internal/config", "internal/record", "internal/log", "internal/controller", "internal/forward", "internal/journal", "internal/peer", "internal/quota", "internal/share", "internal/telemetry", "internal/tiered"},
		"handlers translate the protocol to the parts; which journal runs, and how a node is put together, is not theirs to ask"},
	{"internal/broker/fetch", []string{"internal/broker/protocol", "internal/log", "internal/metadata", "internal/replica", "internal/wire"},
		"it knows no connection, setting or quota, so that the simulation can run it as it is"},
	{"internal/server", []string{"internal/logging", "internal/auth/sasl", "internal/config", "internal/quota", "internal/wire", "internal/timing"},
		"connections know frames and the table that they are given, and no API"},
	{"internal/auth/acl", []string{"internal/metadata"},
		"a decision is a function of the ACLs in the metadata; who asks, and by what request, is the broker's"},
	{"internal/quota", []string{"internal/metadata"},
		"how much a client may use is a function of the quotas in the metadata, what it has used, and the time"},
	{"internal/membership", []string{"internal/registry/usage", "internal/clock", "internal/audit", "internal/logging", "internal/logreport", "internal/auth", "internal/config", "internal/controller", "internal/format", "internal/forward", "internal/holder", "internal/journal", "internal/listeners", "internal/log", "internal/metadata", "internal/peer", "internal/wire"},
		"whether a node may start, and how it stays in its cluster: it reads directories and asks other nodes, and knows no part that serves clients"},
	{"internal/forward", []string{"internal/controller", "internal/logreport", "internal/peer", "internal/wire"},
		"the way to the active controller, wherever it is: it knows the protocol and the local controller, not who asks"},
	{"internal/registry/usage", []string{"internal/config", "internal/metadata"}, "controllers ask it, so it knows the metadata and no schema"},
	{"internal/registry/validate", []string{"internal/clock", "internal/metadata", "internal/record", "internal/registry"}, "it judges a batch, and knows no partition and no connection"},
	{"internal/trash", []string{"internal/config", "internal/metadata", "internal/request"}, "messages that tools send and nodes read"},
	{"internal/logreport", nil, "a leaf: a message that replicas send and controllers read"},
	{"internal/peer", []string{"internal/wire"},
		"a leaf: connections to other nodes are below everything that has another node to talk to"},
	{"internal/coordinator", []string{"internal/clock", "internal/javahash", "internal/pattern", "internal/record", "internal/metadata"},
		"a coordinator sees its partition through an interface of its own, so that a scenario can run it without disks or sockets"},
	{"internal/share", []string{"internal/clock", "internal/config", "internal/coordinator", "internal/log", "internal/logging", "internal/metadata", "internal/record", "internal/replica"},
		"share partitions read replicas and store their state at a coordinator; connections come to them"},
	{"internal/share/flight", []string{"internal/coordinator/sharestate"}, "a state machine: it knows the state that it stores, and no log"},
	{"internal/telemetry", []string{"internal/clock", "internal/config", "internal/metadata", "internal/pattern", "internal/record"}, "what clients push, whoever receives or shows it"},
	{"internal/fault", []string{"internal/freeport", "internal/log/vfs", "internal/wire"}, "it wraps the sockets and files of a node from outside, and knows none of its parts"},
	{"internal/balance/auto", []string{"internal/audit", "internal/balance/plan", "internal/balance/run", "internal/clock", "internal/config", "internal/metadata"},
		"it follows the metadata and is a client of the brokers; the way to them comes to it"},
	{"internal/balance/auto/policy", nil, "a leaf: what to do is a function of the brokers' past and the time"},
	{"internal/health", nil, "a leaf: any part may say what is wrong with it, without knowing who asks"},
	{"internal/balance/differ", []string{"internal/balance/plan", "internal/config", "internal/tiered/setup"}, "it compares settings, and asks nobody"},
	{"internal/balance/watch", []string{"internal/balance/differ", "internal/config", "internal/metadata", "internal/tiered/setup"}, "it counts what the metadata says, and neither plans nor moves"},
	{"internal/balance/plan", nil, "a leaf: where replicas should be is a function of where they are"},
	{"internal/balance/run", []string{"internal/balance/differ", "internal/request", "internal/balance/plan", "internal/clock"}, "it knows a cluster only through Kafka's APIs, so tools, console and automatic mode can all use it"},
	{"internal/balance/leave", []string{"internal/config", "internal/trash", "internal/request", "internal/balance/plan", "internal/balance/run", "internal/clock"}, "a run with the steps around it, also only through Kafka's APIs"},
	{"internal/balance/connect", nil, "a leaf: it only sends requests with a client"},
	{"internal/balance/report", []string{"internal/balance"}, "words for plans and runs, whichever tool or page shows them"},
	{"internal/objstore", []string{"internal/auth/proxy", "internal/clock", "internal/log/vfs", "internal/properties"}, "objects in a bucket or a directory; nothing of Kafka is in it"},
	{"internal/tiered", []string{"internal/trash", "internal/request", "internal/clock", "internal/javahash", "internal/log", "internal/logging", "internal/metadata", "internal/objstore", "internal/quota", "internal/record", "internal/timing"},
		"it sees a log through a small interface, and other brokers through Kafka's APIs; the node connects it with the replicas"},
	{"internal/tiered/setup", []string{"internal/auth/proxy", "internal/auth/tls", "internal/config", "internal/log/vfs", "internal/objstore", "internal/properties", "internal/tiered/layout"},
		"brokers and tools find the store in the same way; it is the only part of tiered storage that knows the keys of settings"},
	{"internal/tiered/owner", []string{"internal/clock", "internal/log/vfs", "internal/logging", "internal/logreport", "internal/metadata", "internal/objstore", "internal/tiered"},
		"it tells from the metadata which brokers are ours, and knows nothing else of them"},
	{"internal/tiered/restore", []string{"internal/clock", "internal/log", "internal/metadata", "internal/objstore", "internal/record", "internal/registry/subjects", "internal/request", "internal/tiered"},
		"it reads the saved schemas for their ids, and reaches the cluster only as a client"},
	{"internal/tiered/backup/source", []string{"internal/config", "internal/coordinator", "internal/metadata", "internal/record", "internal/registry/usage", "internal/replica", "internal/tiered"},
		"it reads the parts of its own broker, so that the backup needs no permission and no connection"},
	{"internal/registry", nil, "the registry knows no other part of a broker, except where a rule says so"},
	{"internal/registry/sequencer", []string{"internal/broker/protocol", "internal/log", "internal/metadata", "internal/record", "internal/replica"},
		"it appends batches in order, and knows nothing of schemas"},
	{"internal/registry/store", []string{"internal/clock", "internal/coordinator", "internal/log", "internal/metadata", "internal/peer", "internal/record", "internal/registry", "internal/replica", "internal/request"},
		"it joins the state machine to the topic; decisions and the ways to other nodes come to it"},
	{"internal/registry/jsontree", []string{"internal/registry/schema"}, "JSON as a tree, whichever format it describes"},
	{"internal/registry/avro", []string{"internal/registry/jsontree", "internal/registry/schema"}, "a format knows no other format and no subject"},
	{"internal/registry/protobuf", []string{"internal/registry/jsontree", "internal/registry/schema"}, "a format knows no other format and no subject"},
	{"internal/registry/jsonschema", []string{"internal/javaregex", "internal/registry/jsontree", "internal/registry/schema"}, "a format knows no other format and no subject"},
	{"internal/registry/formats", []string{"internal/registry/avro", "internal/registry/jsonschema", "internal/registry/protobuf", "internal/registry/schema"}, "the only place that knows all formats"},
	{"internal/registry/subjects", []string{"internal/registry/framing", "internal/registry/schema"}, "a state machine: it knows records, and no log and no parser"},
	{"internal/registry/lru", nil, "a leaf: a cache, whatever is in it"},
	{"internal/registry/parsing", []string{"internal/registry/lru", "internal/registry/schema"}, "it bounds the work on schemas, whichever format does it"},
	{"internal/registry/decide", []string{"internal/registry"}, "an answer is a function of the state, the request and the caller"},
	{"internal/registry/rest", []string{"internal/registry"}, "the topic and the logins come to it as interfaces"},
	{"internal/registry/registrytest", []string{"internal/registry/rest", "internal/registry/subjects"}, "a registry for tests that need no broker"},
	{"internal/registry/client", []string{"internal/registry/framing", "internal/registry/schema"}, "it knows any registry by its REST API, and no part of ours"},
	{"internal/registry/serde", []string{"internal/registry/client", "internal/registry/formats", "internal/registry/framing", "internal/registry/lru", "internal/registry/schema"},
		"records as JSON, whichever tool or page shows them"},
	{"internal/request", []string{"internal/clock", "internal/wire"}, "it sends and repeats requests, whoever administers a cluster with them"},
	{"internal/tagged", nil, "a leaf: the tagged fields of messages, whoever reads one"},
	{"internal/neterr", nil, "a leaf: the errors of connections, whoever has one"},
	{"internal/words", nil, "a leaf: numbers and lists in sentences, whoever says them"},
	{"internal/clock", nil, "a leaf: the time by two clocks, whoever needs it"},
	{"internal/timing", nil, "a leaf: any part may count durations, without knowing who reads them"},
	{"internal/metrics", []string{"internal/timing"}, "the formats of a scrape, whatever is measured"},
	{"internal/metrics/collect", []string{anything}, "it reads the counters of all parts; none of them knows it"},
	{"internal/web", []string{"internal/metrics"}, "the HTTP listener gets all that it serves as functions"},
	{"internal/web/console", []string{"internal/trash", "internal/config", "internal/audit", "internal/auth/acl", "internal/auth/tls", "internal/balance", "internal/doctor", "internal/metadata", "internal/record", "internal/recordjson", "internal/registry/client", "internal/registry/framing", "internal/registry/schema", "internal/registry/serde", "internal/tiered/catalog"},
		"the console is a client: it knows the forms of records and ACLs, and never reaches into its broker"},
	{"internal/registry/access", []string{"internal/audit", "internal/auth", "internal/config", "internal/listeners", "internal/logging", "internal/metadata", "internal/registry"},
		"it asks the listeners and the authorizer of its broker, and has no users of its own"},
	{"internal/registry/service", []string{"internal/audit", "internal/auth/acl", "internal/config", "internal/listeners", "internal/metadata", "internal/registry/access", "internal/registry/rest", "internal/web"},
		"the port of the registry; its store comes to it"},
	{"internal/placement", nil, "a leaf: the controller places partitions with it, and a tool that proposes where they could go"},
	{"internal/controller", []string{"internal/trash", "internal/registry/usage", "internal/clock", "internal/journal", "internal/logreport", "internal/metadata", "internal/placement", "internal/quota", "internal/record", "internal/config", "internal/auth/acl", "internal/auth/token", "internal/timing"},
		"the controller sees the journal as an interface; only the control plane chooses the engine"},
	{"internal/journal", []string{"internal/clock", "internal/metadata", "internal/record", "internal/log", "internal/peer", "internal/wire"},
		"a journal makes metadata records durable; it does not interpret them"},
	{"internal/replica", []string{"internal/log", "internal/logreport", "internal/metadata", "internal/record", "internal/peer"},
		"partitions know their log and who leads, not who asks: connections and coordinators come to them"},
	{"internal/log", []string{"internal/logreport", "internal/record", "internal/properties"},
		"a log on disk is bytes and files; cluster metadata reaches it as plain values"},
	{"internal/metadata", []string{"internal/logreport", "internal/record"},
		"the image is what everybody may hold, so it may hold nobody; snapshots and records are written as record batches"},
	{"internal/wire", []string{"internal/record"},
		"framing is a leaf: a file range is seen through an interface, not through the log"},
	{"internal/record", nil, "a leaf: the batch format is used from the socket down to the file"},
	{"internal/auth/tls", []string{"internal/auth/keystore", "internal/auth/proxy", "internal/auth/revocation", "internal/javaregex"},
		"certificates and what they say, whoever connects"},
	{"internal/auth/keystore", []string{"internal/properties"}, "the forms of files with keys and certificates, whatever they are used for"},
	{"internal/auth/revocation", []string{"internal/auth/proxy", "internal/properties"}, "whether a certificate is revoked, whoever shows it"},
	{"internal/auth/proxy", nil, "a leaf: the way to an HTTP server, whoever asks it"},
	{"internal/javahash", nil, "a leaf: hash codes as Java computes them"},
	{"internal/pattern", nil, "a leaf: the regular expressions of clients, whichever names they select"},
	{"internal/javaregex", nil, "a leaf: patterns as Java reads them"},
	{"internal/auth/oauth", []string{"internal/auth/proxy", "internal/auth/sasl", "internal/auth/tls", "internal/properties"}, "tokens of an identity provider; settings and options come in as texts"},
	{"internal/auth/kerberos", []string{"internal/auth/sasl", "internal/javaregex", "internal/properties"}, "tickets of Kerberos; settings and options come in as texts"},
	{"internal/auth/token", nil, "a leaf: what is computed of a delegation token, whoever needs it"},
	{"internal/auth/login", []string{"internal/auth/kerberos", "internal/auth/loginconfig", "internal/auth/oauth", "internal/auth/sasl", "internal/auth/token", "internal/config", "internal/metadata", "internal/wire"},
		"where users and passwords are: in settings and in the metadata"},
	{"internal/auth/loginconfig", []string{"internal/auth/sasl", "internal/config", "internal/properties"}, "where Java finds login modules, whoever logs in with them"},
	{"internal/auth/sasl", nil, "a leaf: a login is messages, whoever sends them"},
	{"internal/config", []string{"internal/pattern", "internal/properties"}, "every part reads its keys, so it may need none of them"},
	{"internal/properties", nil, "a leaf: the form of Java's properties files, whoever writes them"},
	{"internal/freeport", nil, "a leaf: it only asks the system"},
	{"internal/cli/tooltest", []string{"internal/cli", "internal/freeport", "internal/wire"}, "it stands in for a broker in the tests of the tools"},
	{"internal/holder", nil, "a leaf: whoever opens a port or a directory says who is in the way"},
	{"internal/zookeeper", []string{"internal/auth/sasl", "internal/auth/tls", "internal/config", "internal/holder", "internal/log/vfs", "internal/properties"},
		"a server of its own: nothing of Kafka is in it, but the form of a properties file, the file system under a log, TLS and logins"},
	{"internal/zookeeper/secure", []string{"internal/auth/loginconfig", "internal/auth/sasl", "internal/auth/tls", "internal/config", "internal/properties", "internal/zookeeper/proto"},
		"what a client and a server agree on before the first request; it knows neither"},
	{"internal/zookeeper/client", []string{"internal/zookeeper/proto"}, "a client knows the protocol, and neither the server nor the shell"},
	{"internal/cli/zkshell", []string{"internal/zookeeper/client", "internal/zookeeper/proto", "internal/zookeeper/secure", "internal/cli/tool", "internal/cli/client", "internal/config/jvm"},
		"the shell is a tool like Kafka's: it has their output and their settings"},
	{"internal/zookeeper/proto", nil, "a leaf: the protocol and the transactions of its files"},
	{"internal/zookeeper/tree", []string{"internal/zookeeper/proto"},
		"the machine knows the protocol; who serves it and where it is kept is its shell's"},
	{"test", []string{anything}, "tests put together what they need"},
	{"bench", []string{anything}, "benchmarks put together what they need"},
}

// keep says which packages alone may import a package, ours or a library's.
var keep = []struct {
	path   string
	for_   []string
	reason string
}{
	{"gregor/internal/journal/raft", []string{"internal/tocontrollers", "internal/controlplane", "internal/format", "internal/membership", "internal/recovery", "internal/journal", "test", "bench"},
		"the parts that serve clients do not know which engine runs"},
	{"gregor/internal/journal/zk", []string{"internal/tocontrollers", "internal/controlplane", "internal/membership", "internal/standby", "internal/recovery", "internal/cli/configs", "internal/cli/migrate/znodes", "internal/cli/zkadmin", "internal/journal", "test", "bench"},
		"the parts that serve clients do not know which engine runs"},
	{"github.com/go-zookeeper/zk", []string{"internal/journal/zk", "test", "bench"},
		"one engine of the journal is on ZooKeeper; nothing else may come to need it"},
	{"github.com/minio/minio-go/v7", []string{"internal/objstore/s3", "test", "bench"},
		"one kind of store is S3; the parts of tiered storage work with any"},
	{"go.etcd.io/raft/v3", []string{"internal/journal/raft"},
		"one engine of the journal is raft; nothing else may come to need it"},
	{"github.com/twmb/franz-go/pkg/kgo", []string{"internal/balance/connect", "internal/cli", "internal/doctor", "internal/web/console", "test", "bench"},
		"a client is for tools and tests; a broker's parts talk to each other over their own seams"},
	{"github.com/twmb/franz-go/pkg/kadm", []string{"internal/cli", "test", "bench"},
		"a client is for tools and tests; a broker's parts talk to each other over their own seams"},
	{"github.com/spf13/cobra", []string{"cmd", "internal/cli"},
		"command lines are parsed at the edge"},
	{"flag", []string{"cmd", "internal/cli", "internal/metadata/gen", "test", "bench"},
		"package flags are process-wide state, and two nodes run in one process"},
}

// pure packages are machines: what they may not import is what would let them see the world.
var pure = []struct {
	pkg    string
	never  []string
	reason string
}{
	{"internal/zookeeper/tree", []string{"time", "os", "net", "io/fs", "sync", "context", "log/slog", "math/rand", "math/rand/v2", "crypto/rand"},
		"time comes in with the request, and one goroutine owns the tree: what the log says is all that it becomes"},
	{"internal/recovery/rebuild", []string{"os", "net", "io/fs", "sync", "context", "log/slog", "math/rand", "math/rand/v2", "crypto/rand"},
		"a dry run must decide what the real one decides, and every kind of evidence can be tested without a disk"},
	{"internal/balance/plan", []string{"time", "os", "net", "io/fs", "sync", "context", "log/slog", "math/rand", "math/rand/v2", "crypto/rand"},
		"the preview, the run, and a run that goes on after a crash must all come to the same plan"},
	{"internal/balance/auto/policy", []string{"time", "os", "net", "io/fs", "sync", "context", "log/slog", "math/rand", "math/rand/v2", "crypto/rand"},
		"the time comes in with each call, so days of failures can be tested at once"},
	{"internal/tiered/catalog", []string{"time", "os", "net", "io/fs", "sync", "context", "log/slog", "math/rand", "math/rand/v2", "crypto/rand"},
		"all brokers and tools must come to the same segments from the same records"},
	{"internal/share/flight", []string{"time", "os", "net", "io/fs", "sync", "context", "log/slog", "math/rand", "math/rand/v2", "crypto/rand"},
		"locks expire at times that the caller passes, so every order of events can be tested"},
	{"internal/quota", []string{"os", "net", "io/fs", "context", "log/slog", "math/rand", "math/rand/v2", "crypto/rand"},
		"a rate can be tested only if the caller passes the time, and decides how a client waits"},
	{"internal/auth/sasl", []string{"time", "os", "net", "io/fs", "sync", "context", "log/slog", "math/rand", "math/rand/v2", "crypto/rand"},
		"a login that is only bytes in and bytes out can be tested and fuzzed step by step"},
}

type listed struct {
	ImportPath string
	Imports    []string
}

func TestImportsPointOneWay(t *testing.T) {
	for _, p := range list(t) {
		from := local(p.ImportPath)
		r, ok := find(from)
		if !ok {
			t.Errorf("package %q has no rule: add one to this test, with its reason", from)
			continue
		}
		for _, imported := range p.Imports {
			if !ours(imported) {
				continue
			}
			if to := local(imported); !allowed(r, from, to) {
				t.Errorf("%s imports %s, which its rule does not allow.\n\tReason: %s", from, to, r.reason)
			}
		}
		for _, q := range pure {
			for _, never := range q.never {
				if below(from, q.pkg) && slices.Contains(p.Imports, never) {
					t.Errorf("%s imports %s, which a pure package may not.\n\tReason: %s", from, never, q.reason)
				}
			}
		}
		for _, k := range keep {
			if slices.Contains(p.Imports, k.path) && !slices.ContainsFunc(k.for_, func(t string) bool { return below(from, t) }) {
				t.Errorf("%s imports %s, which is for %s.\n\tReason: %s", from, k.path, strings.Join(k.for_, ", "), k.reason)
			}
		}
	}
}

// TestRulesBite checks the check: imports that break the order are refused.
func TestRulesBite(t *testing.T) {
	for _, c := range []struct {
		from, to string
		want     bool
	}{
		{"internal/log", "internal/record", true},
		{"internal/record", "internal/log", false},
		{"internal/log", "internal/replica", false},
		{"internal/coordinator/group", "internal/coordinator", true},
		{"internal/coordinator/group", "internal/replica", false},
		{"internal/controller", "internal/broker", false},
		{"internal/node", "internal/broker", true},
		{"internal/broker", "internal/node", false},
		{"internal/recorder", "internal/record", false}, // a common prefix of names is not a common tree
		{"cmd/gregor", "internal/broker", false},
	} {
		r, _ := find(c.from)
		if got := allowed(r, c.from, c.to); got != c.want {
			t.Errorf("%s imports %s: allowed %v, want %v", c.from, c.to, got, c.want)
		}
	}
	if _, ok := find("internal/unheard"); ok {
		t.Error("a package without a rule was given one")
	}
}

func find(pkg string) (found rule, ok bool) {
	for _, r := range rules {
		if (pkg == r.pkg || r.pkg != "" && below(pkg, r.pkg)) && (!ok || len(r.pkg) > len(found.pkg)) {
			found, ok = r, true
		}
	}
	return found, ok
}

func allowed(r rule, from, to string) bool {
	if r.pkg != "" && below(to, r.pkg) {
		return true
	}
	if to == "internal/words" || to == "internal/neterr" || to == "internal/tagged" { // small leaves for any package
		return true
	}
	if to == "internal/health" && len(r.may) > 0 { // every part that is no leaf may say what is wrong with it
		return true
	}
	return slices.ContainsFunc(r.may, func(may string) bool {
		return may == anything || to == may || may != "" && below(to, may)
	})
}

func below(pkg, tree string) bool { return pkg == tree || strings.HasPrefix(pkg, tree+"/") }

func ours(path string) bool { return path == "gregor" || strings.HasPrefix(path, "gregor/") }

func local(path string) string { return strings.TrimPrefix(strings.TrimPrefix(path, "gregor"), "/") }

// list names every package of the module with the imports of its code, on any system; imports of tests are free.
func list(t *testing.T) []listed {
	t.Helper()
	var all []listed
	for _, goos := range []string{"linux", "darwin", "windows"} {
		cmd := exec.Command("go", "list", "-e", "-json=ImportPath,Imports", "gregor/...")
		cmd.Env = append(cmd.Environ(), "GOOS="+goos)
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("go list: %v", err)
		}
		for dec := json.NewDecoder(bytes.NewReader(out)); ; {
			var p listed
			if err := dec.Decode(&p); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				t.Fatal(err)
			}
			all = append(all, p)
		}
	}
	if len(all) == 0 {
		t.Fatal("go list found no package")
	}
	return all
}

package imports

// order lists the folders of internal/ and test/. A folder imports only itself and earlier folders.
var order = map[string][]string{
	"internal": {
		"base", "protocol", "config", "metadata", "auth", "network", "zookeeper", "storage",
		"controller", "coordinator", "broker", "registry", "tiered", "mirror", "admin", "backup", "node", "cli",
	},
	"test": {"kit", "source", "protocol", "sim", "e2e", "features", "failures", "docs", "interop", "release", "soak", "stress"},
}

// A ban forbids imports that the layering of the top-level folders would otherwise allow. Its paths
// are relative to internal/ and include their subpackages. A package may always import its own
// subpackages.
type ban struct {
	from   []string
	except []string // subpackages of ban.from that are exempt
	never  []string
	reason string
}

var schemaFormats = []string{"registry/avro", "registry/protobuf", "registry/jsonschema"}

var bans = []ban{{
	from:   []string{"storage/log"},
	never:  []string{"config", "metadata", "auth", "network", "zookeeper", "storage"},
	reason: "a log is bytes and files; settings and metadata reach it as plain values",
}, {
	from:   []string{"storage/objstore", "zookeeper"},
	never:  []string{"protocol", "metadata", "storage"},
	reason: "object stores and the ZooKeeper server know nothing of Kafka's protocol or metadata",
}, {
	from:   []string{"coordinator"},
	except: []string{"coordinator/share"},
	never:  []string{"storage"},
	reason: "a coordinator sees its partition through an interface, so that a scenario can run it without disks",
}, {
	from:   []string{"broker/fetch"},
	never:  []string{"network/server", "network/quota", "config"},
	reason: "the simulation runs fetch sessions without connections, settings or quotas",
}, {
	from:   []string{"admin"},
	never:  []string{"broker", "controller", "storage"},
	reason: "balancing, the doctor and the console are clients, and never reach into a broker",
}, {
	from:   []string{"cli", "controller", "coordinator"},
	except: []string{"coordinator/share"},
	never:  []string{"storage/replica", "network/server"},
	reason: "tools and state machines never reach into the replicas or connections of a running broker",
}, {
	from:   []string{"tiered"},
	except: []string{"tiered/backup/source"},
	never:  []string{"storage/replica"},
	reason: "tiered storage sees a log through a small interface; the node connects it with the replicas",
}, {
	from:   schemaFormats,
	never:  schemaFormats,
	reason: "only registry/formats knows all schema formats",
}}

// keep restricts who may import certain packages. Each entry lists the allowed importers of one
// internal or third-party package.
var keep = []struct {
	path   string
	users  []string
	reason string
}{
	{"gregor/internal/node", []string{"", "internal/cli/server", "internal/cli/up", "test", "bench"},
		"only the commands that run a server, and the package for embedding, start a node"},
	{"gregor/internal/broker", []string{"internal/node", "test", "bench"}, "only a node runs a broker"},
	{"gregor/internal/controller/journal/raft", []string{
		"internal/node/tocontrollers", "internal/node/controlplane", "internal/node/format",
		"internal/node/membership", "internal/node/recovery", "internal/controller/journal",
		"test", "bench",
	}, "the parts that serve clients do not know which engine runs"},
	{"gregor/internal/controller/journal/raft/metalog", []string{
		"internal/node/tocontrollers", "internal/node/controlplane", "internal/node/format",
		"internal/node/membership", "internal/node/recovery", "internal/controller/journal/raft",
		"test", "bench",
	}, "only the engine, and the code that formats, starts or recovers a node, touch the files of the metadata log"},
	{"gregor/internal/controller/journal/zk", []string{
		"internal/node/tocontrollers", "internal/node/controlplane", "internal/node/membership",
		"internal/node/standby", "internal/node/recovery", "internal/cli/configs",
		"internal/cli/migrate/znodes", "internal/cli/zkadmin", "internal/controller/journal",
		"test", "bench",
	}, "the parts that serve clients do not know which engine runs"},
	{"gregor/internal/controller/journal/zk/transport", []string{"internal/controller/journal/zk"},
		"its connections work around the client library, which only the journal uses"},
	{"gregor/internal/controller/journal/zk/zkdata",
		[]string{"internal/controller/journal/zk", "internal/cli/configs", "internal/cli/migrate/znodes", "test"},
		"Kafka's znodes are a copy for tools; everything else reads the metadata image"},
	{"github.com/go-zookeeper/zk", []string{"internal/controller/journal/zk", "test", "bench"},
		"one engine of the journal is on ZooKeeper; nothing else may come to need it"},
	{"github.com/minio/minio-go/v7", []string{"internal/storage/objstore/s3", "test", "bench"},
		"one kind of store is S3; the parts of tiered storage work with any"},
	{"go.etcd.io/raft/v3", []string{"internal/controller/journal/raft"},
		"one engine of the journal is raft; nothing else may come to need it"},
	{"github.com/twmb/franz-go/pkg/kgo",
		[]string{"internal/admin/balance/connect", "internal/cli", "internal/admin/doctor", "internal/admin/console",
			"internal/admin/records", "test", "bench"},
		"a client is for tools and tests; a broker's parts talk to each other over their own seams"},
	{"github.com/twmb/franz-go/pkg/kadm", []string{"internal/cli", "test", "bench"},
		"a client is for tools and tests; a broker's parts talk to each other over their own seams"},
	{"github.com/spf13/cobra", []string{"cmd", "internal/cli"},
		"command lines are parsed at the edge"},
	{"flag", []string{"cmd", "internal/cli", "internal/metadata/gen", "test", "bench"},
		"package flags are process-wide state, and two nodes run in one process"},
}

// world lists the packages through which code reaches clocks, files, sockets, other goroutines and
// randomness.
var world = []string{
	"time", "os", "net", "io/fs", "sync", "context", "log/slog", "math/rand", "math/rand/v2", "crypto/rand",
	"gregor/internal/base/clock", "gregor/internal/base/vfs", "gregor/internal/protocol/request", "gregor/internal/network/peer",
}

// pure lists the packages that are deterministic state machines. They must not import packages for
// clocks, I/O, concurrency or randomness.
var pure = []struct {
	pkg    string
	except []string
	reason string
}{
	{"internal/zookeeper/tree", nil,
		"time comes in with the request, and one goroutine owns the tree: what the log says is all that it becomes"},
	{"internal/node/recovery/rebuild", []string{"time"},
		"a dry run must decide what the real one decides, and every kind of evidence can be tested without a disk"},
	{"internal/admin/balance/plan", nil,
		"the preview, the run, and a run that goes on after a crash must all come to the same plan"},
	{"internal/admin/balance/auto/policy", nil,
		"the time comes in with each call, so days of failures can be tested at once"},
	{"internal/storage/log/producer", nil,
		"all replicas must come to the same producers from the same batches"},
	{"internal/tiered/catalog", nil,
		"all brokers and tools must come to the same segments from the same records"},
	{"internal/coordinator/share/flight", nil,
		"locks expire at times that the caller passes, so every order of events can be tested"},
	{"internal/network/quota", []string{"time", "sync"},
		"a rate can be tested only if the caller passes the time, and decides how a client waits"},
	{"internal/auth/sasl", nil,
		"a login that is only bytes in and bytes out can be tested and fuzzed step by step"},
}

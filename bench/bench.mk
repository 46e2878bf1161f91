# The benchmarks. The Makefile in the root includes this file, so run make there.

##@ Measure

# gregor beside Apache Kafka and the physical limit, case by case in turn, 3 rounds of SECONDS each: CASES and SERVERS are
# regular expressions, BENCHFLAGS more flags of the command (build/bench -h). Needs Java and Maven.
CASES   ?= .
SERVERS ?= .
SECONDS ?= 3
bench: build build/bench ## measures CASES beside Apache Kafka and the physical limit
	build/bench -gregor build/gregor -guarded -cases '$(CASES)' -servers '$(SERVERS)' -seconds $(SECONDS) $(BENCHFLAGS)

# Part of the soak: gregor beside the limit, in turn, about two minutes. A case whose processor time is more than a quarter worse
# against the limit's than bench/expect.json says, twice, is an error. When gregor has become faster, write down what it is now.
bench-short: build build/bench ## fails if gregor has become slower
	build/bench -gregor build/gregor -servers 'gregor|limit' -cases 'large|small|fetch' -rounds 8 -seconds 0.5 -warmup 0.2 -touch 1000 \
		-quiet -expect bench/expect.json

# Part of the soak: the cases prod-* on gregor at a small size. They check their answers; their figures mean nothing.
bench-small: build build/bench ## checks the answers of the large cases at a small size
	build/bench -gregor build/gregor -servers gregor -cases 'prod-.*' -small -rounds 2 -discard 0 -seconds 0.3 -touch 0 -quiet $(BENCHFLAGS)

# Three brokers with 30 ms between them and syncs of 10 ms, beside a warm Apache Kafka. They fail if gregor misses a goal. CASES and
# SERVERS choose, and `build/bench distant -list` names the cases. BENCHFLAGS='-round-trip 10ms -sync 5ms -partitions 200' sets other
# conditions, and BENCHFLAGS='-release 0.4.0' or '-gregor NAME=FILE' adds a column. Needs Linux, root, iproute2 and vde-wirefilter.
DISTANT = -gregor build/gregor -cases '$(CASES)' -servers '$(SERVERS)' -seconds $(SECONDS) -settle 15
bench-distant: build build/bench ## measures distant brokers and slow disks beside Apache Kafka
	build/bench distant $(DISTANT) $(BENCHFLAGS)

bench-distant-document: build build/bench ## the same, and writes the table into docs/performance.md
	build/bench distant $(DISTANT) -json docs/performance/figures.json -merge -document docs/performance.md $(BENCHFLAGS)

bench-settings: SECONDS = 2
bench-settings: build build/bench ## looks for settings of clients and topics with which Apache Kafka is much faster
	build/bench settings $(DISTANT) $(BENCHFLAGS)

# Part of the soak: gregor alone, with fewer partitions and shorter rounds. Those vary more, so a figure may miss its goal by 30 %.
# The cases of bench-settings only check their answers here.
bench-distant-small: build build/bench ## fails if gregor is far from the goals for distant brokers and slow disks
	build/bench distant -gregor build/gregor -servers gregor -small -seconds 1 -partitions 200 -catch-up-mb 200 -tolerance 1.3 -touch 0 -quiet $(BENCHFLAGS)
	build/bench settings -gregor build/gregor -servers gregor -small -seconds 0.3 -rounds 1 -discard 0 -touch 0 -quiet $(BENCHFLAGS)

# A mirror beside MirrorMaker 2. It fails if gregor misses a goal. CASES and SERVERS choose, and `build/bench mirror -list` names the cases.
# Needs the same as bench-distant.
MIRROR = -gregor build/gregor -cases '$(CASES)' -servers '$(SERVERS)'
bench-mirror: build build/bench ## measures a mirror beside MirrorMaker 2
	build/bench mirror $(MIRROR) $(BENCHFLAGS)

bench-mirror-document: build build/bench ## the same, and writes the table into docs/performance.md
	build/bench mirror $(MIRROR) -json docs/performance/figures.json -merge -document docs/performance.md $(BENCHFLAGS)

# Part of the soak: gregor alone, with smaller sizes and shorter rounds, so a figure may miss its goal by 30 %.
bench-mirror-small: build build/bench ## fails if a mirror is far from its goals
	build/bench mirror -gregor build/gregor -servers gregor -cases 'mirror-(cpu|catch-up-.*|delay|beside-limited|failover|idle|rate)' \
		-small -discard 0 -tolerance 1.3 -touch 500 -quiet $(BENCHFLAGS)

# gregor backup beside a plain copy. It fails if a goal is missed. CASES chooses, and `build/bench backup -list` names the cases.
# Needs SeaweedFS, Java, and 16 GB of disk.
bench-backup: build build/bench ## measures gregor backup beside a plain copy
	build/bench backup -gregor build/gregor -servers gregor -cases '$(CASES)' $(BENCHFLAGS)

# Part of the soak, with smaller sizes. The start of the command then counts for more, so a figure may miss its goal by 30 %.
# These cases have each store, each source and each number of partitions, and each store with and without a key.
bench-backup-small: build build/bench ## fails if gregor backup is far from its goals
	build/bench backup -gregor build/gregor -servers gregor -cases 'backup-(directory-1|directory-key|apache|s3-32|large|partitions)' \
		-small -tolerance 1.3 -touch 1000 -quiet $(BENCHFLAGS)

# Everything, with peers, into docs/performance.md and its pictures: hours. With CASES, those alone.
bench-document: build build/bench build/nats-server ## measures everything for docs/performance.md; takes hours
	build/bench -gregor build/gregor -guarded -nats build/nats-server -rabbitmq '$(wildcard $(RABBITMQ))' -cases '$(CASES)' -servers '$(SERVERS)' \
		-seconds $(SECONDS) -json docs/performance/figures.json -merge $(BENCHFLAGS)
	@$(MAKE) --no-print-directory bench-page

# The same page and pictures from the figures that are there, without measuring.
bench-page: build/bench ## writes that page from the recorded figures
	build/bench -cases '' -json docs/performance/figures.json -document docs/performance.md
	build/bench plot docs/performance/figures.json docs/performance latency.svg

build/bench: FORCE
	@mkdir -p build
	$(GO) build -o build/bench ./bench/cmd

# The same with NATS JetStream and RabbitMQ beside them, for the cases that they have, after a test that what is written to
# them is read again. NATS is built; RabbitMQ is installed by a distribution (apt-get install rabbitmq-server), and not
# measured without. make bench-plots draws what was measured, into build/plots.
RABBITMQ  ?= /usr/lib/rabbitmq/bin/rabbitmq-server
PEERCASES ?= large|small|flush|noflush|fetch|mixed|latency|tail-1|tail-10|tail-100|active|cluster-large|cluster-small|start
FIGURES   ?= build/peers.json
bench-peers: rabbitmq = $(wildcard $(RABBITMQ))
bench-peers: build build/bench build/nats-server ## measures beside NATS and RabbitMQ
	@$(if $(rabbitmq),,echo "There is no $(RABBITMQ): RabbitMQ is not measured.")
	GREGOR_NATS=$(abspath build/nats-server) GREGOR_RABBITMQ=$(rabbitmq) $(GO) test -count=1 ./bench/peers/...
	build/bench -gregor build/gregor -nats build/nats-server -rabbitmq '$(rabbitmq)' -cases '$(if $(filter .,$(CASES)),$(PEERCASES),$(CASES))' \
		-servers '$(SERVERS)' -seconds $(SECONDS) -json $(FIGURES) $(BENCHFLAGS)

# The nested module keeps NATS out of go.mod; it has no package of its own.
build/nats-server: bench/peers/natsserver/go.mod bench/peers/natsserver/go.sum
	@mkdir -p build
	cd bench/peers/natsserver && $(GO) build -o ../../../build/nats-server github.com/nats-io/nats-server/v2

bench-plots: build/bench ## draws the figures of bench-peers
	build/bench plot $(FIGURES) build/plots

BENCHTIME ?= 0.2s
bench-parts: ## runs the Go benchmarks briefly
	$(GO) test -run '^$$' -bench . -benchtime $(BENCHTIME) -benchmem ./...

# Our ZooKeeper server beside Apache's: requests a second, processor time, watches, memory, starts.
bench-zookeeper: export GREGOR_BINARY = build/gregor
bench-zookeeper: build ## measures both ZooKeeper servers
	GREGOR_COMPARE=1 $(GO) test ./bench/zookeeper -count=1 -v -timeout 30m -rounds 3 -seconds $(SECONDS)

# Tiered storage on SeaweedFS and on a directory, beside Apache Kafka with Aiven's plugin. CASES=read measures one case, and
# BENCHFLAGS=-apache=false leaves Apache Kafka out.
bench-tiered: export GREGOR_BINARY = build/gregor
bench-tiered: build ## measures tiered storage
	GREGOR_COMPARE=1 GREGOR_S3=1 $(GO) test ./bench/tiered -count=1 -v -timeout 90m -run 'TestCompare/$(CASES)' -seconds $(SECONDS) $(BENCHFLAGS)

# The schema registry with 100,000 schemas; BENCHFLAGS=-schemas=N chooses another number.
bench-registry: export GREGOR_BINARY = build/gregor
bench-registry: build ## measures the schema registry
	GREGOR_COMPARE=1 $(GO) test ./bench/registry -vet=off -count=1 -v -timeout 30m $(BENCHFLAGS)

# gregor consume beside kcat and jq, on gregor and on Apache Kafka; BENCHFLAGS=-records=N chooses another size.
bench-records: export GREGOR_BINARY = build/gregor
bench-records: build ## measures gregor consume beside kcat and jq
	GREGOR_COMPARE=1 $(GO) test ./bench/records -vet=off -count=1 -v -timeout 60m $(BENCHFLAGS)

# Three controllers with 1,000 simulated brokers and a million partitions; BENCHFLAGS='-topics=N -partitions=N' chooses another shape.
bench-controller: export GREGOR_BINARY = build/gregor
bench-controller: build ## measures the controllers with a million partitions
	GREGOR_COMPARE=1 $(GO) test ./bench/controller -vet=off -count=1 -v -timeout 30m $(BENCHFLAGS)

# A small request of every API while a broker holds 1,000 and 10,000 of one thing. CASES chooses the things.
bench-growth: ## measures how the cost of each API grows with the cluster
	GREGOR_COMPARE=1 $(GO) test ./bench/growth -vet=off -count=1 -v -timeout 30m -run 'TestGrowth/($(CASES))' $(BENCHFLAGS)

# Records the profile again. An old one still gives a correct program, but gains less. The name of the binary replaces its absolute path.
pgo: build build/bench ## records the profile that packages are optimized with
	rm -rf build/profiles
	build/bench -gregor build/gregor -servers gregor -cases 'large|small|fetch|cluster-small|tail-100|prod-compression|prod-transactions' \
		-rounds 1 -discard 0 -seconds 3 -quiet -profiles build/profiles
	$(GO) tool pprof -proto -symbolize none -output packaging/default.pgo build/gregor build/profiles/*/*.pprof

# The commands of this project. `make test` needs nothing but Go; `make interop` also needs Java, Maven, kcat and MIT Kerberos.

GO          ?= go
STATICCHECK ?= honnef.co/go/tools/cmd/staticcheck@v0.8.2
GOVULNCHECK ?= golang.org/x/vuln/cmd/govulncheck@v1.10.0
SOAK        ?= 20m
FUZZTIME    ?= 5s
BENCHTIME   ?= 0.2s
CRASHES     ?= 10

# Tests and checks use the flags of the binary, so that each package is compiled once.
override GOFLAGS := $(shell cmd/gregor/build.sh flags) $(GOFLAGS)
export GOFLAGS
export CGO_ENABLED := 0

# .ci/run installs helm and SeaweedFS here if the machine has none.
export PATH := $(PATH):$(HOME)/.cache/gregor/helm/bin:$(HOME)/.cache/gregor/seaweedfs/bin

# No test may take the role of the machine that it runs on.
export AWS_EC2_METADATA_DISABLED := true

# Property tests make the same choices in every run, unless the soak gives them a new seed. test/kit does the same for the others.
export RAPID_SEED ?= 1

# Every package is tested with the race detector, except these:
#   test/sim     is one goroutine, and would be seven times slower. test/sim/nodes runs on one processor, and too many nodes.
#   test/e2e/memory  measures another process under full load, which the detector would not let it make.
#   test/failures/faults, interop, upgrade, packages and console only drive other processes, and do that in targets of their own.
#   test/features/security, operators, balance, tiered, groups, datapath, admin, monitoring and crash only drive other processes too. The detector
#                would see no code of a server.
#   internal/auth/keystore, balance/plan, zookeeper/tree, the registry's formats and state machine, and test/docs have no goroutine,
#                and would take up to ten times as long.
#   internal/registry/rest would take ten times as long too. test/features/registry runs it in whole brokers, with the detector.
#   bench/growth counts allocations, which the detector changes.
NORACE := (bench/growth|test/(sim|sim/nodes|e2e/memory|failures/.*|interop|release/.*|features/(console|security|balance|tiered|trash|monitoring)|protocol/(groups|datapath|admin)|docs|docs/page|source/style)|internal/(auth/keystore|admin/balance/plan|zookeeper/tree|registry/(avro|protobuf|jsonschema|jsontree|formats|subjects|rest)))$$
# These also run without it. With it they play only some of their crashes and worlds, and cannot count allocations.
BOTH := internal/(storage/log|controller/journal/raft|protocol/record)$$

GOTEST = -vet=off -p 4 -count=1 -timeout 10m $(TESTFLAGS)

# GNU make 3.81, which macOS has, refuses this option.
OUTPUT_SYNC = $(if $(filter output-sync,$(.FEATURES)),--output-sync=target)

SCRIPTS = $(shell grep -rlE --exclude-dir=.git --exclude-dir=build --exclude-dir=data '^\#!.*(bash|sh)$$' bin cmd internal packaging test .ci 2>/dev/null)

.PHONY: all build install uninstall dist release pgo manifests packages platforms upgrade s3 test soak vuln crash sim sim-replicas sim-nodes sim-groups sim-tiered sim-last-copy sim-mutants mutants faults faults-quorum faults-zookeeper faults-secure faults-groups lint fmt vet staticcheck imports shell fuzz bench bench-short bench-small bench-document bench-page bench-parts bench-zookeeper bench-tiered bench-registry bench-growth bench-controller bench-peers bench-plots interop interop-clients interop-answers web clean

all: build

build: build/gregor

build/gregor: FORCE
	@mkdir -p build
	GO='$(GO)' cmd/gregor/build.sh -o build/gregor

FORCE:

# PREFIX/lib/gregor gets the program, the samples and the manual, and PREFIX/bin links to the program. DESTDIR is for packagers.
# bin/gregor builds only if it must, so that `sudo make install` after `make` needs no Go.
PREFIX ?= /usr/local
SHIPPED = config docs LICENSE README.md CHANGELOG.md SECURITY.md
prefix  = $(DESTDIR)$(patsubst ~/%,$(HOME)/%,$(PREFIX))
home    = $(prefix)/lib/gregor

install:
	bin/gregor version
	install -d "$(home)/bin"
	install -m 755 build/gregor "$(home)/bin/gregor.new"
	mv -f "$(home)/bin/gregor.new" "$(home)/bin/gregor"
	cp -R $(SHIPPED) "$(home)"
	cd "$(home)" && chmod -R a+rX $(SHIPPED)
	"$(home)/bin/gregor" links
	umask 022 && "$(home)/bin/gregor" links --dir "$(prefix)/bin"
	ln -sf "$$(readlink "$(prefix)/bin/kafka-topics.sh")" "$(prefix)/bin/gregor"

# Data and logs in PREFIX/lib/gregor stay.
uninstall:
	"$(home)/bin/gregor" links --remove --dir "$(prefix)/bin"
	rm -f "$(prefix)/bin/gregor"
	cd "$(home)" && rm -rf bin $(SHIPPED)
	-rmdir "$(home)"

# All packages of these sources, in build/dist. `make release TAG=v1.2.0` builds those of a tag.
# With a profile the compiler needs minutes more, so only packages get one. PGO=off builds them without it.
# ARCHS are those of Linux.
ARCHS    ?= amd64 arm64
DESKTOPS ?= darwin/amd64 darwin/arm64 windows/amd64
PGO      ?= packaging/default.pgo

dist:
	rm -rf build/dist
	$(GO) -C packaging build -ldflags=-s -o ../build/packager ./release
	GO='$(GO)' build/packager -out build/dist -archs '$(ARCHS)' -desktops '$(DESKTOPS)' -pgo '$(PGO)'

release:
	+@packaging/from-tag '$(TAG)'

# Records the profile again. An old one still gives a correct program, but gains less. The name of the binary replaces its absolute path.
pgo: build build/bench
	rm -rf build/profiles
	build/bench -gregor build/gregor -servers gregor -cases 'large|small|fetch|cluster-small|tail-100|prod-compression|prod-transactions' \
		-rounds 1 -discard 0 -seconds 3 -quiet -profiles build/profiles
	$(GO) tool pprof -proto -symbolize none -output packaging/default.pgo build/gregor build/profiles/*/*.pprof

# The plain manifests are the chart with its defaults.
manifests:
	helm template gregor packaging/helm/gregor >packaging/kubernetes/gregor.yaml

# Installs, runs, upgrades and removes each package of this architecture. Needs Linux, root, mmdebstrap, iproute2, skopeo, helm, keytool and Python.
packages: ARCHS = $(shell $(GO) env GOARCH)
packages: DESKTOPS =
packages: export PGO = off
packages: dist
	$(GO) -C packaging test ./shell
	GREGOR_PACKAGES=1 $(GO) test ./test/release/packages -vet=off -count=1 -parallel 6 -v -timeout 15m $(TESTFLAGS)

# Part of the soak: the archive for arm64 under qemu, that for Windows under Wine, and what those for macOS contain. Needs Linux 6.7 on
# amd64, root, mmdebstrap, iproute2, unzip and qemu-user-static. The first run installs Wine below ~/.cache/gregor.
platforms: ARCHS = arm64
platforms: PGO = off
platforms: dist
	GREGOR_PLATFORMS=1 $(GO) test ./test/release/packages -vet=off -count=1 -run TestPlatform -v -timeout 40m $(TESTFLAGS)

# Tests that start a broker as a process start the one that was just built.
test soak upgrade s3 crash faults-quorum faults-zookeeper faults-secure faults-groups interop-clients interop-answers web: export GREGOR_BINARY = build/gregor

# Everything that needs nothing but Go: unit, scenario, simulation, end to end, and a short crash test. The race detector
# is used if it can be: it needs cgo, a C compiler and a platform that has it, which is what building runtime/cgo asks for.
# Four packages run at once also on two cores, because tests often wait.
test: build
	$(GO) test $(GOTEST) $$($(GO) list ./... | grep -E -e '$(NORACE)' -e '$(BOTH)')
	@race=-race; export CGO_ENABLED=1; why=$$($(GO) build -race runtime/cgo 2>&1) || { race= CGO_ENABLED=0; echo "The race detector needs cgo and a C compiler, so these tests run without it: $$why"; }; \
	echo "$(GO) test $$race $(GOTEST) (all other packages)"; \
	GORACE="atexit_sleep_ms=0 $$GORACE" $(GO) test $$race $(GOTEST) $$($(GO) list ./... | grep -vE '$(NORACE)')

# The checks that are random, long or timed, for the time SOAK. ONLY is a regular expression for the names of the jobs.
soak: build
	$(GO) build -o build/soaker ./test/soak
	build/soaker -for '$(SOAK)' -only '$(value ONLY)'

# Known vulnerabilities in the code that the programs reach. It needs the internet, so it is not part of the gate.
vuln:
	$(GO) run $(GOVULNCHECK) ./...
	$(GO) -C packaging run $(GOVULNCHECK) ./...

# Upgrades from the released versions, which are built from git, and rollbacks and restores.
upgrade: build
	GREGOR_UPGRADE=1 $(GO) test ./test/release/upgrade -vet=off -count=1 -parallel 8 -timeout 15m $(TESTFLAGS)

# The store and tiered storage against a real server for S3, SeaweedFS.
s3: build
	GREGOR_S3=1 $(GO) test ./internal/storage/objstore/s3 ./test/features/tiered -vet=off -count=1 -run OnS3 -timeout 15m $(TESTFLAGS)

# kill -9 during production, CRASHES times over.
crash: build
	$(GO) test ./test/failures/crash -vet=off -run TestKill -count=1 -v -timeout 10m -crashes $(CRASHES)

# Faults of clusters of processes under load: kill, pause, cut off, slow, restart. Each cluster goes through a short, fixed list of
# them, and with GREGOR_SOAK=1 through all. ROUNDS=N asks for N random ones of the cluster with controllers; ZKROUNDS of the one that
# has its metadata in ZooKeeper, and loses that too; TXNROUNDS of those under transactions, half on each; TLSROUNDS of the secured
# one; GROUPROUNDS of the one under consumer, share and streams groups. Needs Linux and root.
# The clusters go side by side, each on a network of its own: most of a round is waiting.
FAULTS = faults-quorum faults-zookeeper faults-transactions faults-zookeeper-transactions faults-secure faults-groups
.PHONY: $(FAULTS)

faults:
	@$(MAKE) --no-print-directory -j6 $(OUTPUT_SYNC) $(FAULTS)

faults-quorum: play = -skip 'OnZooKeeper|UnderTransactions|WhenSecured|UnderGroups' $(if $(ROUNDS),-rounds $(ROUNDS))
faults-zookeeper: play = -run 'OnZooKeeper$$' $(if $(ZKROUNDS),-zookeeper-rounds $(ZKROUNDS))
faults-transactions: play = -run FaultsUnderTransactions $(if $(TXNROUNDS),-transaction-rounds $(TXNROUNDS))
faults-zookeeper-transactions: play = -run OnZooKeeperUnderTransactions $(if $(TXNROUNDS),-transaction-rounds $(TXNROUNDS))
faults-secure: play = -run WhenSecured $(if $(TLSROUNDS),-secure-rounds $(TLSROUNDS))
faults-groups: play = -run UnderGroups $(if $(GROUPROUNDS),-group-rounds $(GROUPROUNDS))
$(FAULTS): build
	GREGOR_FAULTS=1 GREGOR_BINARY=build/gregor $(GO) test ./test/failures/faults -vet=off -count=1 -v -timeout 60m $(play) $(TESTFLAGS)

# Simulated clusters, SEEDS of them from SEED on: sim-replicas with faults of controllers and replicas, sim-nodes with whole nodes
# and an operator's mistakes, sim-groups with whole nodes and groups of all types, sim-tiered with tiered storage, sim-last-copy with
# all that can remove a record at once, in PROCESSES processes.
# `make sim-mutants` makes mistakes in the program, and looks whether the simulations find each within MUTANTS worlds.
SEEDS     ?= 2000
SEED      ?= $(or $(GREGOR_SEED),0)
MUTANTS   ?= 300
PROCESSES ?= $(shell getconf _NPROCESSORS_ONLN)

sim: sim-replicas sim-nodes sim-groups sim-tiered sim-last-copy

sim-nodes:
	$(GO) test ./test/sim/nodes -vet=off -count=1 -run 'TestSeeds$$|TestSame' -timeout 120m -nodes.exact \
		-nodes.seeds=$(SEEDS) -nodes.seed=$(SEED) -nodes.processes=$(PROCESSES) $(TESTFLAGS)

# A world with groups takes ten times as long.
sim-groups: SEEDS = 200
sim-groups:
	$(GO) test ./test/sim/nodes -vet=off -count=1 -run 'TestGroups$$' -timeout 120m -nodes.exact \
		-nodes.seeds=$(SEEDS) -nodes.seed=$(SEED) -nodes.processes=$(PROCESSES) $(TESTFLAGS)

sim-tiered: SEEDS = 200
sim-tiered:
	$(GO) test ./test/sim/nodes -vet=off -count=1 -run 'TestTiered$$' -timeout 120m -nodes.exact \
		-nodes.seeds=$(SEEDS) -nodes.seed=$(SEED) -nodes.processes=$(PROCESSES) $(TESTFLAGS)

sim-last-copy: SEEDS = 100
sim-last-copy:
	$(GO) test ./test/sim/nodes -vet=off -count=1 -run 'TestLastCopy$$' -timeout 120m -nodes.exact \
		-nodes.seeds=$(SEEDS) -nodes.seed=$(SEED) -nodes.processes=$(PROCESSES) $(TESTFLAGS)

sim-replicas:
	$(GO) test ./test/sim -count=1 -run 'TestSeeds|TestSame' -timeout 60m -sim.seeds=$(SEEDS) -sim.seed=$(SEED)

sim-mutants:
	$(GO) test ./test/sim -count=1 -run TestMutants -timeout 60m -v -sim.mutants=$(MUTANTS)
	$(GO) test ./test/sim/nodes -count=1 -run TestMutants -timeout 60m -v -nodes.mutants=$(MUTANTS)

# Breaks the places that matter most for durability and permissions, one at a time, and looks whether a test notices.
mutants:
	$(GO) test ./test/source/mutants -count=1 -run TestMutants -timeout 60m -v -mutants $(TESTFLAGS)

lint: fmt vet staticcheck imports shell

fmt:
	@out=$$(gofmt -l .); if [ -n "$$out" ]; then echo "gofmt -w these files:"; echo "$$out"; exit 1; fi

# For other systems vet needs only the types, so nothing is optimized.
vet:
	$(GO) vet ./...
	GOOS=darwin $(GO) vet -gcflags='all=-N -l -dwarf=false' ./...
	GOOS=windows $(GO) vet -gcflags='all=-N -l -dwarf=false' ./...
	$(GO) -C packaging vet ./...

# packaging is a module of its own.
staticcheck:
	$(GO) run $(STATICCHECK) ./...
	$(GO) -C packaging run $(STATICCHECK) ./...

imports:
	$(GO) test -count=1 ./test/source/imports ./test/source/style

shell:
	@if command -v shellcheck >/dev/null; then echo shellcheck $(SCRIPTS); shellcheck $(SCRIPTS); else echo "shellcheck is not installed: scripts are not checked"; fi

# Every fuzz target for FUZZTIME each, one after the other.
fuzz:
	@test/fuzz $(FUZZTIME)

# gregor beside Apache Kafka and the physical limit, case by case in turn, 3 rounds of SECONDS each: CASES and SERVERS are
# regular expressions, BENCHFLAGS more flags of the command (build/bench -h). Needs Java and Maven.
CASES   ?= .
SERVERS ?= .
SECONDS ?= 3
bench: build build/bench
	build/bench -gregor build/gregor -guarded -cases '$(CASES)' -servers '$(SERVERS)' -seconds $(SECONDS) $(BENCHFLAGS)

# Part of the soak: gregor beside the limit, in turn, about two minutes. A case whose processor time is more than a quarter worse
# against the limit's than bench/expect.json says, twice, is an error. When gregor has become faster, write down what it is now.
bench-short: build build/bench
	build/bench -gregor build/gregor -servers 'gregor|limit' -cases 'large|small|fetch' -rounds 8 -seconds 0.5 -warmup 0.2 -touch 1000 \
		-quiet -expect bench/expect.json

# Part of the soak: the cases prod-* on gregor at a small size. They check their answers; their figures mean nothing.
bench-small: build build/bench
	build/bench -gregor build/gregor -servers gregor -cases 'prod-.*' -small -rounds 2 -discard 0 -seconds 0.3 -touch 0 -quiet $(BENCHFLAGS)

# Everything, with peers, into docs/performance.md and its pictures: hours. With CASES, those alone.
bench-document: build build/bench build/nats-server
	build/bench -gregor build/gregor -guarded -nats build/nats-server -rabbitmq '$(wildcard $(RABBITMQ))' -cases '$(CASES)' -servers '$(SERVERS)' \
		-seconds $(SECONDS) -json docs/performance/figures.json -merge $(BENCHFLAGS)
	@$(MAKE) --no-print-directory bench-page

# The same page and pictures from the figures that are there, without measuring.
bench-page: build/bench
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
bench-peers: build build/bench build/nats-server
	@$(if $(rabbitmq),,echo "There is no $(RABBITMQ): RabbitMQ is not measured.")
	GREGOR_NATS=$(abspath build/nats-server) GREGOR_RABBITMQ=$(rabbitmq) $(GO) test -count=1 ./bench/peers/...
	build/bench -gregor build/gregor -nats build/nats-server -rabbitmq '$(rabbitmq)' -cases '$(if $(filter .,$(CASES)),$(PEERCASES),$(CASES))' \
		-servers '$(SERVERS)' -seconds $(SECONDS) -json $(FIGURES) $(BENCHFLAGS)

# The nested module keeps NATS out of go.mod; it has no package of its own.
build/nats-server: bench/peers/natsserver/go.mod bench/peers/natsserver/go.sum
	@mkdir -p build
	cd bench/peers/natsserver && $(GO) build -o ../../../build/nats-server github.com/nats-io/nats-server/v2

bench-plots: build/bench
	build/bench plot $(FIGURES) build/plots

# Benchmarks of the parts.
bench-parts:
	$(GO) test -run '^$$' -bench . -benchtime $(BENCHTIME) -benchmem ./...

# Our ZooKeeper server beside Apache's: requests a second, processor time, watches, memory, starts.
bench-zookeeper: export GREGOR_BINARY = build/gregor
bench-zookeeper: build
	GREGOR_COMPARE=1 $(GO) test ./bench/zookeeper -count=1 -v -timeout 30m -rounds 3 -seconds $(SECONDS)

# Tiered storage on SeaweedFS and on a directory, beside Apache Kafka with Aiven's plugin. CASES=read measures one case, and
# BENCHFLAGS=-apache=false leaves Apache Kafka out.
bench-tiered: export GREGOR_BINARY = build/gregor
bench-tiered: build
	GREGOR_COMPARE=1 GREGOR_S3=1 $(GO) test ./bench/tiered -count=1 -v -timeout 90m -run 'TestCompare/$(CASES)' -seconds $(SECONDS) $(BENCHFLAGS)

# The schema registry with 100,000 schemas; BENCHFLAGS=-schemas=N chooses another number.
bench-registry: export GREGOR_BINARY = build/gregor
bench-registry: build
	GREGOR_COMPARE=1 $(GO) test ./bench/registry -vet=off -count=1 -v -timeout 30m $(BENCHFLAGS)

# Three controllers with 1,000 simulated brokers and a million partitions; BENCHFLAGS='-topics=N -partitions=N' chooses another shape.
bench-controller: export GREGOR_BINARY = build/gregor
bench-controller: build
	GREGOR_COMPARE=1 $(GO) test ./bench/controller -vet=off -count=1 -v -timeout 30m $(BENCHFLAGS)

# A small request of every API while a broker holds 1,000 and 10,000 of one thing. CASES chooses the things.
bench-growth:
	GREGOR_COMPARE=1 $(GO) test ./bench/growth -vet=off -count=1 -v -timeout 30m -run 'TestGrowth/($(CASES))' $(BENCHFLAGS)

# Apache Kafka's tools and clients, and kcat, against our broker, and ZooKeeper's clients and Apache Kafka's brokers against our
# ZooKeeper server. GREGOR_TARGET=apache runs the same suite on Apache's own.
interop: build
	$(GO) run ./test/kit/reference/kafka tool topics --version # downloads the jars once for both
	@$(MAKE) --no-print-directory -j2 $(OUTPUT_SYNC) interop-clients interop-answers

interop-clients: build
	GREGOR_INTEROP=1 $(GO) test ./test/interop -vet=off -count=1 -parallel 4 -v -timeout 30m $(TESTFLAGS)

# Tests that compare Apache Kafka only with its own recorded answers run with GREGOR_SOAK=1, and so do most of those on Apache's
# ZooKeeper.
interop-answers: build
	GREGOR_INTEROP=1 $(GO) test ./test/protocol/groups -vet=off -run 'TestSameAnswersAsKafka|TestRecordings' -parallel 8 -count=1 -timeout 10m $(TESTFLAGS)
	GREGOR_INTEROP=1 $(GO) test ./test/protocol/datapath -vet=off -run 'TestRecordings|TestRandom' -count=1 -timeout 10m $(TESTFLAGS)
	$(if $(GREGOR_SOAK),GREGOR_INTEROP=1 $(GO) test ./test/protocol/admin -vet=off -run Recordings -count=1 -timeout 10m $(TESTFLAGS))
	GREGOR_ZOOKEEPER=apache $(GO) test ./test/e2e -vet=off -run 'TestTutorial$$|TestZooKeeper$(if $(GREGOR_SOAK),,(ControllerKilled|AllRestart|SessionExpires))' -count=1 -timeout 10m $(TESTFLAGS)

# The console in Chromium, and the metrics in Prometheus.
web: build
	GREGOR_BROWSER=1 $(GO) test ./test/features/console -vet=off -count=1 -timeout 10m $(TESTFLAGS)
	GREGOR_PROMETHEUS=1 $(GO) test ./test/features/monitoring -run Prometheus -vet=off -count=1 -timeout 10m $(TESTFLAGS)

clean:
	rm -rf build

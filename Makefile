# The commands of this project. `make help` lists them, and docs/testing.md says what each needs.

GO          ?= go
STATICCHECK ?= honnef.co/go/tools/cmd/staticcheck@v0.8.2
ERRCHECK    ?= github.com/kisielk/errcheck@v1.30.0
GOVULNCHECK ?= golang.org/x/vuln/cmd/govulncheck@v1.11.0
SOAK        ?= 2h
STRESS      ?= 5m
FUZZTIME    ?= 5s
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

include test/gate.mk

# These packages test whole processes, simulated clusters and the benchmarks. `make e2e` runs them, and `make test` all others,
# except those that have their own targets.
E2E := gregor/(bench|test/(e2e|features|failures|docs|sim))(/.*)?
OWN_TARGETS := gregor/test/(source|interop|release|failures/faults|e2e/memory)(/.*)?
E2E_PACKAGES = $(patsubst gregor/%,./%,$(shell $(GO) list ./... | grep -xE '$(E2E)' | grep -vxE '$(OWN_TARGETS)'))

# These packages mostly wait for real timeouts, so `make test` starts them first.
WAITING := ./internal/controller/journal/... ./internal/node ./internal/storage/replica ./internal/tiered/backup ./internal/zookeeper

# The race detector can find something only in a package that has a goroutine, a lock or a channel, or in whole brokers that run
# inside a test. The tests of the following packages have one goroutine, and would take up to ten times as long.
NO_RACE = $(addprefix ./internal/,auth/keystore admin/balance/plan registry/protobuf registry/jsonschema registry/subjects)
# This would take ten times as long too. test/features/registry runs its code in whole brokers, with the detector.
NO_RACE += ./internal/registry/rest
CONCURRENT = $(shell grep -rlE --include='*.go' '^\s*go [a-zA-Z]|\.Go\b|InParallel|AfterFunc|"sync(/atomic)?"|\bchan\b|^\s*"gregor"$$' ./internal ./cmd ./test/kit)
RACE_REST = . ./test/features/registry ./test/e2e/signals $(filter-out $(RACE_CORE) $(NO_RACE),$(sort $(patsubst %/,%,$(dir $(CONCURRENT)))))

# Tests often wait, so four packages and eight tests of each run at once, also on two cores. The program in front shows each package
# as it ends, and fails if no test has run. Go reuses only the results of `make test`.
PROGRESS = $(GO) run ./test/kit/progress $(GO) test -json -vet=off -p 4 -parallel 8 -timeout 30m
GOTEST = $(PROGRESS) -count=1
RACETEST = CGO_ENABLED=1 GORACE="atexit_sleep_ms=0 $$GORACE" $(GOTEST) -race

# $(call any,A B) is a pattern for the tests A and B.
space := $(subst ,, )
any = '^($(subst $(space),|,$(strip $(1))))$$'

# $(call both,A,B) runs the command B also if A fails, so that one run shows all failures. It fails if either does.
both = ( $(1); failed=$$?; $(2) && exit $$failed )

# GNU make 3.81, which macOS has, refuses this option.
OUTPUT_SYNC = $(if $(filter output-sync,$(.FEATURES)),--output-sync=target)

SCRIPTS = $(shell grep -rlE --exclude-dir=.git --exclude-dir=build --exclude-dir=data '^\#!.*(bash|sh)$$' bin cmd examples internal packaging test .ci 2>/dev/null)

# The text after ## is the line of a target in `make help`, and ##@ starts a group there. No such target is a file.
DESCRIBED := ^[a-z0-9-]+:.* \#\#
.PHONY: all $(shell grep -hE '$(DESCRIBED)' Makefile bench/bench.mk | cut -d: -f1)

all: build

##@ Build

help: ## lists the targets
	@awk -F ':.* ## ' '/^##@/ { print "\n" substr($$0, 5) } /$(DESCRIBED)/ { printf "  %-30s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

build: build/gregor ## builds build/gregor

build/gregor: FORCE
	@mkdir -p build
	GO='$(GO)' cmd/gregor/build.sh -o build/gregor

FORCE:

clean: ## removes build/
	rm -rf build

##@ Install and release

# PREFIX/lib/gregor gets the program and the files in SHIPPED, and PREFIX/bin links to the program. DESTDIR is for packagers.
# bin/gregor builds only if it must, so that `sudo make install` after `make` needs no Go.
PREFIX ?= /usr/local
SHIPPED = config docs examples LICENSE README.md CHANGELOG.md CONTRIBUTING.md SECURITY.md
prefix  = $(DESTDIR)$(patsubst ~/%,$(HOME)/%,$(PREFIX))
home    = $(prefix)/lib/gregor

install: ## installs the program below PREFIX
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
uninstall: ## removes the program from PREFIX, and keeps the data
	"$(home)/bin/gregor" links --remove --dir "$(prefix)/bin"
	rm -f "$(prefix)/bin/gregor"
	cd "$(home)" && rm -rf bin $(SHIPPED)
	-rmdir "$(home)"

# All packages of these sources, in build/dist. `make release TAG=v1.2.0` builds those of a tag.
# With a profile the compiler needs minutes more, so only packages get one. PGO=off builds them without it.
# ARCHS are those of Linux. The full image needs Debian's apt, or else Docker or Podman.
ARCHS    ?= amd64 arm64
DESKTOPS ?= darwin/amd64 darwin/arm64 windows/amd64
IMAGES   ?= full minimal
PGO      ?= packaging/default.pgo

dist: ## builds all packages into build/dist
	rm -rf build/dist
	$(GO) -C packaging build -ldflags=-s -o ../build/packager ./release
	GO='$(GO)' build/packager -out build/dist -archs '$(ARCHS)' -desktops '$(DESKTOPS)' -images '$(IMAGES)' -pgo '$(PGO)'

# Testcontainers reads a tag as a version of Confluent's image. 8.0.0 is the first one that has Kafka 4.
DOCKER ?= docker

image: ARCHS = $(shell $(GO) env GOARCH)
image: DESKTOPS =
image: dist ## builds the image, and loads it into Docker as gregor and gregor:8.0.0
	loaded=$$($(DOCKER) load -q -i build/dist/gregor-*-image.tar) && $(DOCKER) tag "$${loaded##* }" gregor
	$(DOCKER) tag gregor gregor:8.0.0

release: ## builds the packages of the tag TAG
	+@packaging/from-tag '$(TAG)'

# The plain manifests are the chart with its defaults.
manifests: ## writes the Kubernetes manifests from the chart
	helm template gregor packaging/helm/gregor >packaging/kubernetes/gregor.yaml

# Installs, runs, upgrades and removes each package of this architecture.
# Needs Linux, root, mmdebstrap, iproute2, iptables, micromamba, rpm, helm, keytool and Python; in the soak also Maven and npm.
packages archive: ARCHS = $(shell $(GO) env GOARCH)
packages archive: DESKTOPS =
packages archive: export PGO = off
PACKAGETEST = GREGOR_PACKAGES=1 $(GOTEST) -parallel 6
packages: dist ## installs, runs, upgrades and removes each package
	@$(call both,$(GO) -C packaging test ./...,$(PACKAGETEST) ./test/release/packages ./test/release/image ./test/release/chart $(TESTFLAGS))

archive: export IMAGES =
archive: dist ## the same for the archive alone, and renders the chart
	@$(call both,$(PACKAGETEST) ./test/release/packages -run TestArchive $(TESTFLAGS), \
		$(PACKAGETEST) ./test/release/chart -skip TestInKubernetes $(TESTFLAGS))

# The archive for arm64 under qemu, that for Windows under Wine, and what those for macOS contain. Needs Linux 6.7 on
# amd64, root, mmdebstrap, iproute2, unzip and qemu-user-static. The first run installs Wine below ~/.cache/gregor.
platforms: ARCHS = arm64
platforms: PGO = off
platforms: dist ## tests the archives for arm64, Windows and macOS
	GREGOR_PLATFORMS=1 $(GOTEST) ./test/release/packages -run TestPlatform -timeout 40m $(TESTFLAGS)

##@ Test

# Tests that start a broker as a process start the one that was just built.
test race-slow stress soak crash s3 web backup-drill ecosystem healthy-cluster: export GREGOR_BINARY = build/gregor
e2e-gate e2e-slow e2e-memory upgrade upgrade-gate interop-clients interop-answers interop-gate interop-slow: export GREGOR_BINARY = build/gregor

test: build ## runs the unit, scenario and protocol tests; needs only Go
	@echo "Testing. The first run also compiles the tests, which takes a few minutes."
	@$(PROGRESS) -p 6 $(WAITING) $$($(GO) list ./... | grep -vxE -e '$(E2E)' -e '$(OWN_TARGETS)') $(TESTFLAGS)

unit: ## runs only the tests in internal/
	@$(GOTEST) ./internal/... $(TESTFLAGS)

e2e: e2e-gate e2e-slow e2e-memory ## runs the tests of whole processes, simulations and benchmarks, and the commands of the manual:

e2e-gate: build ## those of the gate
	@$(MAKE) --no-print-directory -j2 $(OUTPUT_SYNC) e2e-gate-packages e2e-gate-tests

# One go test takes only one pattern for all its packages, so two run side by side.
.PHONY: e2e-gate-packages e2e-gate-tests
e2e-gate-packages:
	@$(GOTEST) -p 2 $(GATE_PACKAGES) $(TESTFLAGS)

e2e-gate-tests:
	@$(GOTEST) -p 2 $(filter-out $(GATE_PACKAGES) ./bench%,$(E2E_PACKAGES)) -run $(call any,$(GATE_TESTS)) $(TESTFLAGS)

# test/docs and the operators' mistakes take longest, so they start first.
e2e-slow: build ## the others
	@$(GOTEST) ./test/docs ./test/failures/operators $(filter-out $(GATE_PACKAGES),$(E2E_PACKAGES)) -skip $(call any,$(GATE_TESTS)) $(TESTFLAGS)

# These write gigabytes, which stalls every test beside them for seconds.
e2e-memory: build ## those of a broker's memory under load, alone
	@$(GOTEST) ./test/e2e/memory $(TESTFLAGS)

race: ## runs the tests of the core with the race detector; needs a C compiler
	@$(RACETEST) $(RACE_CORE) $(TESTFLAGS)

race-slow: build ## runs all other tests in which the race detector can find something
	@$(call both,$(RACETEST) $(RACE_REST) $(TESTFLAGS), \
		$(RACETEST) ./test/e2e ./test/features/balance -run 'TestEmbedded|TestNextCommand|TestAutomaticModeOnASecured' $(TESTFLAGS))

# Upgrades from the released versions, which are built from git, and rollbacks and restores.
upgrade: build ## opens the data of each release, and rolls from the latest one and back
	@GREGOR_UPGRADE=1 $(GOTEST) ./test/release/upgrade $(TESTFLAGS)

upgrade-gate: build ## the same for one node and one cluster of the latest release
	@GREGOR_UPGRADE=1 $(GOTEST) ./test/release/upgrade -short -run $(call any,TestOneNode TestRollingUpgrade) $(TESTFLAGS)

s3: build ## tests tiered storage against SeaweedFS
	@GREGOR_S3=1 $(GOTEST) ./internal/storage/objstore/s3 ./test/features/tiered -run OnS3 $(TESTFLAGS)

# Apache Kafka's tools and clients, and kcat, against our broker, and ZooKeeper's clients and Apache Kafka's brokers against our
# ZooKeeper server. GREGOR_TARGET=apache runs the same suite on Apache's own.
interop: build ## runs both comparisons with Apache Kafka:
	$(GO) run ./test/kit/reference/kafka tool topics --version # downloads the jars once for both
	@$(MAKE) --no-print-directory -j2 $(OUTPUT_SYNC) interop-clients interop-answers

INTEROP = GREGOR_INTEROP=1 $(GOTEST) -parallel 4
interop-clients: build ## its tools, clients and nodes together with gregor
	@$(INTEROP) ./test/interop $(TESTFLAGS)

# Tests that compare Apache Kafka only with its own recorded answers run with GREGOR_SOAK=1, and so do most of those on Apache's
# ZooKeeper.
ANSWERS = ./test/protocol/groups ./test/protocol/datapath $(if $(GREGOR_SOAK),./test/protocol/admin)
ON_APACHES_ZOOKEEPER = 'TestTutorial$$|TestZooKeeper$(if $(GREGOR_SOAK),,(ControllerKilled|AllRestart|SessionExpires))'
interop-answers: build ## its answers to requests
	@$(call both,$(INTEROP) -p 1 -parallel 8 $(ANSWERS) -run 'TestSameAnswersAsKafka|Recordings|TestRandom' $(TESTFLAGS), \
		GREGOR_ZOOKEEPER=apache $(GOTEST) -parallel 2 ./test/e2e -run $(ON_APACHES_ZOOKEEPER) $(TESTFLAGS))

interop-gate: build ## runs the part of interop-clients that is in the gate
	@$(INTEROP) ./test/interop -run $(call any,$(GATE_INTEROP)) $(TESTFLAGS)

interop-slow: build ## runs its other part
	@$(INTEROP) ./test/interop -skip $(call any,$(GATE_INTEROP)) $(TESTFLAGS)

backup-drill: build ## destroys a cluster with running applications, and restores it from S3
	@GREGOR_SOAK=1 GREGOR_S3=1 $(INTEROP) ./test/interop -run TestBackupDrill $(TESTFLAGS)

web: build ## tests the console in Chromium, and the metrics in Prometheus
	@$(call both,GREGOR_BROWSER=1 $(GOTEST) -parallel 2 ./test/features/console $(TESTFLAGS), \
		GREGOR_PROMETHEUS=1 $(GOTEST) ./test/features/monitoring -run Prometheus $(TESTFLAGS))

fuzz: ## fuzzes each target for the time FUZZTIME
	@test/fuzz $(FUZZTIME)

##@ Check a change; .ci/run is the gate, and .ci/install installs what these need

# A test fails in these checks if it lacks a program or a privilege.
slow soak prerelease: export GREGOR_COMPLETE = 1

# The tests that are new or changed since the commit SINCE, or those that ONLY names. `go run ./test/stress -h` explains both.
COUNT ?= 100
stress: build ## repeats new and changed tests under load, for at most the time STRESS
	$(GO) run ./test/stress -since '$(SINCE)' -count $(COUNT) -for $(STRESS) -only '$(value ONLY)'

slow: build ## runs what is too long for the gate, in at most 30 minutes
	@test/steps 'vet-slow&' e2e-slow e2e-memory faults-slow interop-slow interop-answers upgrade '-j3 $(OUTPUT_SYNC) packages s3 web' sim-failed race-slow

# ONLY is a regular expression for the names of jobs and checks.
soak: build ## runs the random, long and timed checks for the time SOAK
	$(GO) build -o build/soaker ./test/soak
	build/soaker -for '$(SOAK)' -only '$(value ONLY)'

prerelease: build ## runs these, and mutants, sim-mutants and platforms:
	@test/steps mutants sim-mutants platforms ecosystem healthy-cluster

ecosystem: build ## Flink, Spark, Debezium and Spring Kafka
	@GREGOR_SOAK=1 $(GOTEST) ./test/interop/ecosystem -parallel 1 -timeout 2h $(TESTFLAGS)

# This watches a cluster for longer than any alert about lag needs to fire.
healthy-cluster: build ## 20 minutes of applications without an alert
	@GREGOR_SOAK=1 $(GOTEST) ./test/features/monitoring -timeout 40m -run TestAHealthyCluster -healthy-for 20m $(TESTFLAGS)

##@ Faults and simulations

crash: build ## kills a broker during production, CRASHES times
	$(GO) test ./test/failures/crash -vet=off -run TestKill -count=1 -v -timeout 10m -crashes $(CRASHES)

# Faults of clusters of processes under load: kill, pause, cut off, slow, restart. Each cluster goes through a short, fixed list of
# them, and with GREGOR_SOAK=1 through all. ROUNDS=N asks for N random ones of the cluster with controllers; ZKROUNDS of the one that
# has its metadata in ZooKeeper, and loses that too; TXNROUNDS of those under transactions, half on each; TLSROUNDS of the secured
# one; GROUPROUNDS of the one under consumer, share and streams groups. Needs Linux and root.
# The clusters go side by side, each on a network of its own: most of a round is waiting.
FAULTS = faults-quorum faults-zookeeper faults-transactions faults-zookeeper-transactions faults-secure faults-groups

faults: ## kills, pauses and cuts off nodes under load, in these six clusters:
	@$(MAKE) --no-print-directory -j6 $(OUTPUT_SYNC) $(FAULTS)

faults-quorum: ## with controllers
faults-zookeeper: ## on ZooKeeper
faults-transactions: ## with transactions
faults-zookeeper-transactions: ## with transactions, on ZooKeeper
faults-secure: ## with TLS, logins and ACLs
faults-groups: ## with consumer, share and streams groups

faults-gate: ## runs the clusters that are in the gate
	@$(MAKE) --no-print-directory -j6 $(OUTPUT_SYNC) $(GATE_FAULTS)

faults-slow: ## runs the other clusters
	@$(MAKE) --no-print-directory -j6 $(OUTPUT_SYNC) $(filter-out $(GATE_FAULTS),$(FAULTS))

faults-quorum: play = -skip 'OnZooKeeper|UnderTransactions|WhenSecured|UnderGroups|AtADistance|WhenMixed' $(if $(ROUNDS),-rounds $(ROUNDS))
faults-zookeeper: play = -run 'OnZooKeeper$$' $(if $(ZKROUNDS),-zookeeper-rounds $(ZKROUNDS))
faults-transactions: play = -run FaultsUnderTransactions $(if $(TXNROUNDS),-transaction-rounds $(TXNROUNDS))
faults-zookeeper-transactions: play = -run OnZooKeeperUnderTransactions $(if $(TXNROUNDS),-transaction-rounds $(TXNROUNDS))
faults-secure: play = -run WhenSecured $(if $(TLSROUNDS),-secure-rounds $(TLSROUNDS))
faults-groups: play = -run UnderGroups $(if $(GROUPROUNDS),-group-rounds $(GROUPROUNDS))

# Part of the soak: clusters with 30 ms between their nodes, under plain records and then under transactions. ROUNDS=N asks for N
# random faults under each load, and TESTFLAGS='-round-trip 2ms' for another distance. The mix needs Java, Maven and the git history.
faults-distant: ## the same with 30 ms between the nodes
faults-mixed: ## the same in a mix of this version, the latest release and Apache Kafka

faults-distant: play = -run AtADistance $(if $(ROUNDS),-distant-rounds $(ROUNDS))
faults-mixed: play = -run WhenMixed $(if $(ROUNDS),-distant-rounds $(ROUNDS))
faults-mixed: export GREGOR_FAULTS_MIXED = 1
$(FAULTS) faults-distant faults-mixed: build
	@GREGOR_FAULTS=1 GREGOR_BINARY=build/gregor $(GOTEST) ./test/failures/faults -parallel 2 -timeout 60m $(play) $(TESTFLAGS)

# Simulated clusters, SEEDS of them from SEED on: sim-replicas with faults of controllers and replicas, sim-nodes with whole nodes
# and an operator's mistakes, sim-groups with whole nodes and groups of all types, sim-tiered with tiered storage, sim-last-copy with
# all that can remove a record at once, sim-mirrors with two clusters, in PROCESSES processes.
# `make sim-mutants` makes mistakes in the program, and looks whether the simulations find each within MUTANTS worlds.
SEEDS     ?= 2000
SEED      ?= $(or $(GREGOR_SEED),0)
MUTANTS   ?= 300
PROCESSES ?= $(shell getconf _NPROCESSORS_ONLN)

sim: sim-replicas sim-nodes sim-groups sim-tiered sim-last-copy sim-mirrors ## runs these six simulations, with SEEDS seeds from SEED on:

sim-nodes: ## whole nodes, outages and an operator's mistakes
sim-groups: ## groups of all types
sim-tiered: ## tiered storage
sim-last-copy: ## everything that can remove a record
sim-mirrors: ## two clusters that mirror each other in turn

# A world with groups takes ten times as long.
sim-groups sim-tiered: SEEDS = 200
sim-last-copy sim-mirrors: SEEDS = 100
sim-nodes: worlds = TestSeeds
sim-groups: worlds = TestGroups
sim-tiered: worlds = TestTiered
sim-last-copy: worlds = TestLastCopy
sim-mirrors: worlds = TestMirrors
EXACT = $(GO) test ./test/sim/nodes -vet=off -count=1 -timeout 120m -nodes.exact
sim-nodes sim-groups sim-tiered sim-last-copy sim-mirrors:
	$(EXACT) -run '$(worlds)$$' -nodes.seeds=$(SEEDS) -nodes.seed=$(SEED) -nodes.processes=$(PROCESSES) $(TESTFLAGS)

sim-replicas: ## controllers and replicas
	$(GO) test ./test/sim -vet=off -count=1 -run 'TestSeeds|TestSame' -timeout 60m -sim.seeds=$(SEEDS) -sim.seed=$(SEED)

sim-failed: ## replays the seeds of whole nodes that have found a fault
	$(EXACT) -run SeedsThatFailed $(TESTFLAGS)

sim-same: ## checks that a seed of whole nodes gives the same history each time
	$(EXACT) -run TestSame -nodes.seed=$(SEED) $(TESTFLAGS)

sim-mutants: ## checks that the simulations find known mistakes
	$(GO) test ./test/sim -count=1 -run TestMutants -timeout 60m -v -sim.mutants=$(MUTANTS)
	$(GO) test ./test/sim/nodes -count=1 -run TestMutants -timeout 60m -v -nodes.mutants=$(MUTANTS)

# Breaks the places that matter most for durability and permissions, one at a time, and looks whether a test notices.
mutants: ## checks that the tests find known mistakes
	$(GO) test ./test/source/mutants -count=1 -run TestMutants -timeout 60m -v -mutants $(TESTFLAGS)

##@ Check the source

lint: fmt shell source types vet staticcheck errcheck ## runs all checks of this group except vet-slow and vuln

fmt: ## checks the formatting
	@out=$$(gofmt -l .); if [ -n "$$out" ]; then echo "gofmt -w these files:"; echo "$$out"; exit 1; fi

# packaging and examples/go are modules of their own.
in_each_module = failed=0; for module in . packaging examples/go; do (cd $$module && $(1)) || failed=1; done; exit $$failed

vet: ## runs go vet
	$(call in_each_module,$(GO) vet ./...)

# Only the packages with a file that Linux leaves out can give another result. vet needs only the types, so nothing is optimized.
FOREIGN_VET = $(GO) vet -gcflags='all=-N -l -dwarf=false' $(shell GOOS=linux $(GO) list -f '{{if .IgnoredGoFiles}}{{.ImportPath}}{{end}}' ./...)
vet-slow: ## runs go vet for macOS and Windows
	$(call both,GOOS=darwin $(FOREIGN_VET),GOOS=windows $(FOREIGN_VET))

types: ## checks the types for macOS and Windows
	@$(GOTEST) ./test/source/types

# `go run` would ask the network at each call. The path has the versions, because a linter cannot read packages of a newer Go.
LINTERS := build/linters/$(firstword $(shell $(GO) env GOVERSION 2>/dev/null))-$(notdir $(STATICCHECK))-$(notdir $(ERRCHECK))

linters: $(LINTERS)/errcheck ## downloads and builds staticcheck and errcheck

$(LINTERS)/errcheck:
	GOBIN='$(CURDIR)/$(LINTERS)' $(GO) install $(STATICCHECK)
	GOBIN='$(CURDIR)/$(LINTERS)' $(GO) install $(ERRCHECK)

staticcheck: linters ## runs staticcheck
	$(call in_each_module,'$(CURDIR)/$(LINTERS)/staticcheck' ./...)

# In these folders an ignored error can lose data. Code that ignores an error on purpose assigns it to _.
errcheck: linters ## looks for ignored errors in the code that stores data
	$(LINTERS)/errcheck -ignoretests ./internal/storage/... ./internal/controller/... ./internal/zookeeper/... ./internal/base/vfs

source: ## checks the order of imports, the style, and that the known mistakes fit the code
	@$(GOTEST) $$($(GO) list ./test/source/... | grep -v /types)

shell: ## runs shellcheck
	@shellcheck $(SCRIPTS)

# Known vulnerabilities in the code that the programs reach. It needs the internet, so it is not part of the gate.
vuln: ## looks for known vulnerabilities; needs the internet
	$(GO) run $(GOVULNCHECK) ./...
	$(GO) -C packaging run $(GOVULNCHECK) ./...

include bench/bench.mk

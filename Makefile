# Provides the entry points for building and testing. Each target only runs commands that you could
# also type yourself. `make help` lists the targets.
.DEFAULT_GOAL := help
.NOTPARALLEL:
MAKEFLAGS += --no-print-directory
JOBS ?= 2
# Many tests wait for the disk, so one extra job keeps the processors busy.
TEST_JOBS ?= $(shell expr $(JOBS) + 1)
# Further options for ctest, such as CTEST_ARGS='-R Torn'.
CTEST_ARGS ?=
RUN_TESTS = -j $(TEST_JOBS) $(CTEST_ARGS)
# check-tiers needs the results of all tests in all tiers, including those of make test-all.
SELECTION = $(LAYER)$(SUITE)$(CTEST_ARGS)
TEST_UNLESS_DONE = $(if $(wildcard build/release/results/label_extra.xml),,test-all)
# README.md states the same time.
FIRST_RUN := about 19 CPU minutes

PROGRAMS := $(patsubst %_main.cc,%,$(notdir $(wildcard src/tools/*/*_main.cc))) beachd \
            bench bench_load
INSTALLED := beachdb_static beachdb_shared beachdb_client_archive said
NEWEST_PEERS := redis-server valkey-server

# Installs a section of scripts/setup/packages.txt, and Rust.
define install
scripts/setup/install-packages $(1)
scripts/setup/install-rust
endef

# Builds these targets of the release, after installing the section $(2) (default: run).
define build
$(call install,$(or $(2),run))
scripts/build release $(1)
endef

# Builds a program with the newest RocksDB and LMDB, or with those in the folder ENGINES.
define build_with_engines
$(if $(ENGINES),,if command -v micromamba > /dev/null || [ -d build/conda/engines ]; then \
  scripts/setup/install-conda-packages engines rocksdb lmdb; \
  else echo "Using Debian's RocksDB and LMDB. With micromamba, this command uses the newest ones."; fi)
root=$$(realpath -qe $(or $(ENGINES),build/conda/engines)) || [ -z "$(ENGINES)" ] || \
  { echo "make: $(ENGINES) does not exist: set ENGINES to a folder with include/ and lib/" >&2; exit 2; }; \
  scripts/build --configure -DBEACHDB_ROCKSDB_ROOT="$$root" -DBEACHDB_LMDB_ROOT="$$root" release $(1)
endef

# Each of these installs a program, unless a variable names another copy of it.
need_redis = $(if $(REDIS),,scripts/setup/install-conda-packages redis-server redis-server)
need_valkey = $(if $(VALKEY),,scripts/setup/install-conda-packages valkey-server valkey-server)
need_kvrocks = $(if $(KVROCKS),,scripts/setup/install-conda-packages kvrocks kvrocks)
need_seaweedfs = $(if $(WEED),,scripts/setup/install-conda-packages seaweedfs seaweedfs)
need_helm = $(if $(HELM),,scripts/setup/install-conda-packages helm kubernetes-helm)
need_kubernetes = $(if $(KUBERNETES_BIN),,scripts/setup/install-conda-packages kubernetes etcd kubernetes-server)
need_bullmq = $(if $(BULLMQ_MODULES),,scripts/setup/install-npm-packages tests/cluster/job_queues build/job-queues)
need_python_queues = $(if $(QUEUES_PYTHON),,scripts/setup/install-python-tools tests/cluster/job_queues/requirements.txt build/python-queues)
need_agent = $(if $(AGENT_PYTHON),,scripts/setup/install-python-tools examples/agent/requirements.txt build/agent)
need_npm = command -v npm > /dev/null || scripts/setup/install-packages --only npm

define need_clients
scripts/setup/install-npm-packages
scripts/setup/install-conda-packages clients redis-py redis-server
scripts/setup/install-jedis
scripts/setup/build-go-program tests/cluster/clients/go_redis
endef

define need_job_queues
scripts/setup/install-packages --only ruby-sidekiq python3-venv iproute2 nftables mount
$(need_bullmq)
$(need_python_queues)
$(if $(ARQ_PYTHON),,scripts/setup/install-python-tools tests/cluster/job_queues/requirements-arq.txt build/arq)
endef

define need_applications
scripts/setup/install-packages --only python3-venv iproute2 mount
$(need_redis)
$(need_python_queues)
$(need_agent)
$(if $(CHAT_MODULES),,scripts/setup/install-npm-packages tests/cluster/application_drill build/chat)
endef

define prepare_lint
$(call install,check)
scripts/setup/install-npm-packages bindings/node build/node-package
scripts/setup/install-python-tools
scripts/build --configure clang all_verify_interface_header_sets beachdb_lua_sources
endef

# `make drill WHAT=undo` runs the commands in the variable drill.undo, and so on for bench and check.
# If there is no such variable, the choices are listed.
choose = $(or $($@.$(1)),echo "make $@: set WHAT to one of these:"; $(list_choices); [ "$(WHAT)" = list ])
list_choices = awk '$$1 == "define" && sub(/^$@\./, "", $$2) { name = $$2; sub(/[^\#]*\#+ /, ""); printf "  %-15s %s\n", name, $$0 }' \
  $(MAKEFILE_LIST)

## Getting started

.PHONY: run
run: ## build, then start a server and demonstrate crash recovery, undo and failover (installs what is missing)
	@[ -x bin/beachd ] || echo "The first run takes $(FIRST_RUN), shared among your processors, plus" \
	  "downloads. It shows the storage engine first, then the server, and then the tools."
	@$(call build,recovery_example)
	@scripts/demo/first-result
	@scripts/build release beachd
	@scripts/demo/first-server
	@scripts/build release beach
	@scripts/demo/main-job

.PHONY: serve
serve: ## build, then run beachd in the foreground: Redis clients on port 6379; ARGS=options
	@$(call build,beachd)
	@exec bin/beachd $(ARGS)

.PHONY: beach
beach: ## build the command-line tool bin/beach
	@scripts/setup/install-packages run
	@scripts/build release beach

.PHONY: cluster
cluster: ## build, then start three nodes on loopback, from port 7001 or PORT=; NODES=6 shards
	@$(call build,beach beachd)
	@scripts/local-cluster start "$(PORT)" "$(NODES)"

.PHONY: cluster-stop
cluster-stop: ## stop the nodes of make cluster; their data stays in build/cluster
	@scripts/local-cluster stop

.PHONY: test
test: ## test the engine, the server, the cluster and the tools, or one suite with SUITE=engine/crash
	@$(call install,test)
	@scripts/setup/install-promtool
	@scripts/build --configure -DBEACHDB_TESTS=ON release beachdb_commit
	@scripts/run-tests release $(or $(LAYER),$(SUITE),release) $(RUN_TESTS)

.PHONY: install
install: ## install the libraries, headers and programs into PREFIX=/usr/local
	@$(call build,$(INSTALLED))
	@scripts/install $(or $(PREFIX),/usr/local)

.PHONY: docs
docs: ## build the manual as a site with search, which works offline, in build/site
	@scripts/setup/install-packages --only python3 python3-venv
	@scripts/build-site build/site

.PHONY: clean
clean: ## remove everything that a build has made
	rm -rf build bin

.PHONY: help
help: ## list the targets
	@awk -F ':.*## ' 'sub(/^## /, "") { print (headings++ ? "\n" : "") $$0 } \
	  /^[a-z-]+:.*## / { printf "  make %-18s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

## Programs and packages

.PHONY: build
build: ## build the programs, optimised, into bin/
	@$(call build,$(PROGRAMS))

.PHONY: import
import: ## build bin/beach_import; copy RocksDB, LevelDB or LMDB with FROM=dir TO=dir ARGS=options
	@scripts/setup/install-packages run
	@scripts/setup/install-packages --only librocksdb-dev libleveldb-dev liblmdb-dev
	@$(call build_with_engines,beach_import)
	@$(if $(FROM)$(TO),bin/beach_import $(ARGS) -- $(FROM) $(TO),echo "built bin/beach_import")

.PHONY: deb
deb: ## make the Debian packages, judged by lintian, in build/deb
	@scripts/setup/install-packages --only lintian python3 python3-venv
	@$(call build,$(INSTALLED))
	@scripts/release/build-deb build/release build/deb

.PHONY: packages
packages: ## build wheels and an npm tarball that install without a compiler, in build/packages
	@$(need_npm)
	@scripts/release/build-packages $(PYTHONS)

.PHONY: release
release: ## build all artefacts of a release with their checksums, in build/dist; PYTHONS=versions
	@$(need_npm)
	@scripts/release/build-release $(PYTHONS)

## Further tests

.PHONY: test-all
test-all: test-tools test ## make test, and the suites that need a browser, Go, npm, Kubernetes or packaging tools
	@$(if $(LAYER)$(SUITE),,scripts/run-tests release extra $(RUN_TESTS))

.PHONY: test-tools
test-tools: ## install what make test-all needs
	@$(call install,test-all)
	@scripts/setup/install-npm-packages
	@scripts/setup/install-web-packages --tools
	@scripts/setup/install-conda-packages clients redis-py redis-server
	@$(need_helm)
	@$(need_valkey)
	@$(need_kubernetes)
	@scripts/setup/install-python-tools
	@scripts/setup/install-python-tools scripts/site/requirements.txt build/python-site
	@scripts/setup/install-promtool
	@scripts/setup/build-go-program tests/cluster/processes

.PHONY: test-unit
test-unit: ## the tests of the layers on a debug build, or of one layer with LAYER=wal
	@$(call install,test)
	@scripts/run-tests dev $(or $(LAYER),$(SUITE),unit) $(RUN_TESTS)

.PHONY: sanitize
sanitize: $(if $(SELECTION),,$(TEST_UNLESS_DONE)) asan tsan ## make asan, make tsan and make check WHAT=tiers
	@$(if $(SELECTION),,$(check.tiers))
	@echo "make sanitize: all passed"

.PHONY: asan
asan: test-tools ## the tests under the address and undefined-behaviour sanitizers, or one SUITE=
	@scripts/setup/install-packages sanitize
	@scripts/run-tests asan-ubsan $(or $(LAYER),$(SUITE),asan) $(RUN_TESTS)

.PHONY: tsan
tsan: test-tools ## the tests with real threads under the thread sanitizer, or one SUITE=
	@scripts/setup/install-packages sanitize
	@scripts/run-tests tsan $(or $(LAYER),$(SUITE),tsan) $(RUN_TESTS)

.PHONY: fuzz
fuzz: ## run one fuzz target, T=table SECONDS=60; without T each of them
	@$(call install,check)
	@scripts/build fuzz $(if $(T),$(T:_fuzz=)_fuzz,fuzzers)
	@scripts/fuzz $(or $(SECONDS),60) $(T)

.PHONY: soak
soak: test-tools ## every randomised test at length: MINUTES=30 after the builds, or HOURS=8 with new seeds, resumable
	@$(need_clients)
	@$(need_job_queues)
	@$(need_applications)
	@$(need_seaweedfs)
	@scripts/setup/install-packages check
	@scripts/build asan-ubsan label_asan
	@scripts/build tsan tests_engine_concurrency
	@scripts/build fuzz fuzzers
	@scripts/build --configure -DBEACHDB_TESTS=ON release crash beach beachd \
	  tests_cluster_simulated tests_cluster_sharded tests_cluster_archive tests_server_model types_test \
	  tests_server_search tests_cluster_history
	@scripts/setup/install-packages --only g++-aarch64-linux-gnu qemu-user mmdebstrap
	@scripts/soak $(if $(HOURS),--hours $(HOURS),--minutes $(or $(MINUTES),30))

.PHONY: job-queues
job-queues: ## ten job queues through 12 failovers, beside Valkey: 6 minutes; ARGS=options
	@$(call build,beach beachd,test)
	@$(need_job_queues)
	@$(need_valkey)
	@scripts/check/job-queue-failover $(ARGS)

.PHONY: drill
drill: ## take real processes through failures, such as WHAT=undo; WHAT=list shows all; ARGS=options
	@$(call choose,$(WHAT))

define drill.agent ## the LangGraph agent of docs/guides/agents.md through two failovers and its own crash
$(call build,beach beachd,test)
scripts/setup/install-packages --only python3-venv
$(need_agent)
scripts/check/agent-failover
endef

define drill.applications ## Celery, BullMQ, Socket.IO and LangGraph on the defaults, from Redis through failures and back
$(call build,beachd,test)
$(need_applications)
scripts/check/application-drill $(ARGS)
endef

define drill.archive ## three nodes with an archive through failures and restores: several minutes
$(call build,beach beachd,test)
$(need_seaweedfs)
$(need_bullmq)
scripts/check/archive-drill $(ARGS)
endef

define drill.clients ## five client libraries through failovers, and a shard's split and move
$(call build,beach beachd,test)
$(need_clients)
BEACHDB_BIN_DIR="$(CURDIR)/bin" tests/cluster/clients/cluster_clients_test.sh --all
endef

define drill.crash ## kill processes at every failpoint and at random moments: three minutes
scripts/setup/install-packages run
scripts/build release crash
bin/crash run --dir build/crash-check
endef

define drill.deployment ## build the images, and run the chart and the Compose files; PREFIX= skips the compilation
scripts/setup/install-packages --only buildah mmdebstrap binutils iproute2 openssl curl
$(need_seaweedfs)
$(need_helm)
$(need_kubernetes)
$(if $(COMPOSE),,scripts/setup/install-conda-packages compose docker-compose)
scripts/check/check-deployment $(if $(PREFIX),--prefix $(PREFIX)) $(ARGS)
endef

define drill.object-store ## the S3 client against SeaweedFS, behind a proxy that injects faults
$(call install,test)
$(need_seaweedfs)
scripts/build --configure -DBEACHDB_TESTS=ON release tests_tools_object_store
python3 -B tests/tools/object_store/contract.py build/release/tests_tools_object_store $(ARGS)
endef

define drill.sharding ## shard three nodes under load, grow to six, kill, shrink and restore: a few minutes
$(call build,beach beachd,test)
$(need_bullmq)
scripts/setup/build-go-program tests/cluster/processes
scripts/check/sharding-drill $(ARGS)
endef

define drill.undo ## find and undo an accident among ten million keys of a sharded cluster
$(call build,beach beachd,test)
$(need_seaweedfs)
scripts/check/undo-drill $(ARGS)
endef

define drill.upgrade ## upgrade an unsharded and a sharded cluster of release 0.5.0 node by node, under load
$(call build,beach beachd,test)
scripts/check/check-upgrade
endef

## Checks of the code

.PHONY: check
check: $(if $(WHAT),,check-code tsan) ## check-code, tsan, each file alone and instruction counts; WHAT=list shows single checks
	@$(if $(WHAT),$(call choose,$(WHAT)),$(check.alone))
	@$(if $(WHAT),,$(check.instructions))
	@$(if $(WHAT),,echo "make check: all passed")

define check.alone ## parse every source file and header alone, with the compiler of the fuzzers
$(prepare_lint)
scripts/check/check-cpp --alone
endef

define check.instructions ## make bench-instructions, after a test of its script
scripts/setup/install-packages check
scripts/bench/bench-instructions --self-test
$(bench.instructions)
endef

define check.mutants ## put known bugs in, one at a time: the tests must find each
$(call install,test)
scripts/check/check-mutants
endef

define check.node-package ## install the Node package from source in three ways, and test it
scripts/setup/install-packages run
$(need_npm)
scripts/setup/install-npm-packages bindings/node build/node-package
tests/packages/node/install_from_source.sh
endef

define check.packages ## after make packages: install and test them in a minimal Debian 12 root
scripts/check/check-packages
endef

define check.python-package ## install and test the Python package in three ways; leaves a wheel in build/wheels
scripts/setup/install-packages test-all
tests/packages/python/install_from_source.sh $(ARGS)
endef

define check.release ## after make release: install each artefact in a new Debian 12 root, and use it
scripts/check/check-release
endef

define check.scale ## load 10 million records, verify and scan them; checks memory and stalls
scripts/setup/install-packages test
scripts/build --configure -DBEACHDB_TESTS=ON release tests_engine_scale
BEACHDB_SCALE_RECORDS=10000000 build/release/tests_engine_scale
endef

define check.tiers ## the last step of make sanitize: fail if a test has passed in no tier
scripts/check/check-tiers
endef

define check.valkey-suite ## Valkey's test suite, with the default inline limit and with 0; ARGS=options and units
$(call build,beach beachd,test)
scripts/check/check-valkey-suite $(ARGS)
scripts/check/check-valkey-suite --inline 0 $(ARGS)
endef

.PHONY: check-code
check-code: ## format, shell, Python, Rust and web code, lint
	@scripts/setup/install-packages check
	@scripts/setup/install-rust check
	@scripts/setup/install-ruff
	@scripts/setup/install-python-tools
	@scripts/check/check-format
	@scripts/check/check-scripts
	@scripts/check/check-python
	@scripts/check/check-python-package
	@scripts/check/check-rust
	@scripts/check/check-web
	@scripts/check/check-the-checks
	@scripts/check/check-mutants --apply-only
	@$(MAKE) lint

.PHONY: lint
lint: ## clang-tidy and the thread-safety analysis on what has changed; each public header alone
	@$(prepare_lint)
	@scripts/check/check-cpp

.PHONY: format
format: ## rewrite the sources in the house format
	@scripts/setup/install-packages check
	@scripts/setup/install-rust check
	@scripts/check/check-format --fix
	@scripts/check/check-rust --fix
	@scripts/check/check-web --fix

.PHONY: reference
reference: ## regenerate the parts of the manual that come from the code
	@$(call install,test)
	@scripts/build dev tests_server_simulated tests_tools_cli
	@BEACHDB_UPDATE_REFERENCE=1 build/dev/tests_server_simulated --gtest_brief=1 --gtest_filter='ReferenceTest.*'
	@BEACHDB_UPDATE_REFERENCE=1 build/dev/tests_tools_cli --gtest_brief=1 --gtest_filter='ReferenceTest.*'
	@BEACHDB_UPDATE_REFERENCE=1 scripts/check/check-chart-reference

## Benchmarks

.PHONY: bench
bench: ## the library beside its peers: 15 minutes; WHAT=list shows further benchmarks; ARGS=sections and options
	@$(call choose,$(or $(WHAT),library))

define bench.library ## the default: every workload of the library beside the peers; the report is in build/bench
$(bench.program)
scripts/bench/bench $(if $(OUT),--out $(OUT))
endef

define bench.archive ## the archive's cost, requests, restore rate and memory: 20 minutes or more
$(call build,beach beachd bench_load,test)
$(need_seaweedfs)
scripts/bench/bench-archive $(ARGS)
endef

define bench.copy ## how long the writers stop when a live copy moves a million keys: 3 minutes
$(call build,beach beachd,test)
$(need_redis)
scripts/bench/bench-copy $(ARGS)
endef

define bench.eviction ## a bounded cache's hit rates beside Redis, its size and its speed: 5 minutes
$(call build,beachd bench_load,test)
$(need_redis)
scripts/bench/bench-eviction $(ARGS)
endef

define bench.first-load ## the CPU time of the load of Redis's files, beside Redis: 5 minutes
$(call build,beachd,test)
$(need_redis)
scripts/bench/bench-first-load $(ARGS)
endef

define bench.instructions ## the same as make bench-instructions
scripts/setup/install-packages bench
scripts/setup/install-rust
scripts/build --configure instructions instructions
scripts/build release beachd
scripts/bench/bench-instructions
endef

define bench.node ## the Node package beside classic-level: 2 minutes after the build
scripts/setup/install-packages run
$(need_npm)
scripts/setup/install-npm-packages bindings/node build/node-package
scripts/bench/bench-node $(ARGS)
endef

define bench.peer-secret ## the CPU time of a cluster's writes, without and with encryption: 3 minutes
$(call build,beach beachd,test)
scripts/bench/bench-peer-secret
endef

define bench.program ## only build bin/bench, with the newest RocksDB and LMDB or those in ENGINES=folder
scripts/setup/install-packages bench
$(call build_with_engines,bench)
endef

define bench.python ## the Python package beside rocksdict, plyvel, lmdb and sqlite3
scripts/setup/install-packages test
scripts/setup/install-packages --only python3-dev python3-venv
python3 -m venv build/python-bench
build/python-bench/bin/pip install --quiet . -r bindings/python/bench/requirements.txt
build/python-bench/bin/python -B bindings/python/bench/compare.py --dir build $(ARGS)
endef

define bench.sharding ## sharded clusters of three to six nodes, beside Valkey's cluster: 10 minutes
$(call build,beach beachd bench_load,test)
$(need_valkey)
$(if $(REDIS_BENCHMARK),,scripts/setup/install-conda-packages clients redis-py redis-server)
scripts/bench/bench-sharding $(ARGS)
endef

define bench.wide ## the CPU time of every kind of request, beside Redis: 5 minutes
$(call build,beach beachd,test)
$(need_redis)
scripts/bench/bench-wide $(ARGS)
endef

.PHONY: bench-full
bench-full: ## the library benchmarks of the manual, 45 minutes, into build/bench-full: PASS=name OUT=folder
	@$(bench.program)
	@scripts/bench/bench --full $(if $(OUT),--out $(OUT)) $(PASS)

.PHONY: bench-server
bench-server: ## beachd beside the newest Redis and Valkey, or PEERS=programs: 10 minutes
	@$(call build,beachd bench_load,test)
	@$(if $(PEERS),,for peer in $(NEWEST_PEERS); do scripts/setup/install-conda-packages $$peer $$peer; done)
	@scripts/bench/bench-server $(or $(PEERS),$(foreach peer,$(NEWEST_PEERS),build/conda/$(peer)/bin/$(peer)))

.PHONY: bench-cluster
bench-cluster: ## three beachd nodes beside etcd and Valkey: 8 minutes; ARGS=sections and options
	@$(if $(ETCD),,scripts/setup/install-etcd)
	@$(call build,beachd bench_load,test)
	@$(need_valkey)
	@scripts/bench/bench-cluster $(ARGS)

.PHONY: bench-types
bench-types: ## commands and BullMQ beside Redis, Valkey and Kvrocks: 35 minutes; ARGS=sections and options
	@$(call build,beachd bench_load,test)
	@$(if $(and $(REDIS),$(REDIS_BENCHMARK)),,scripts/setup/install-conda-packages redis-server redis-server)
	@$(need_kvrocks)
	@$(need_valkey)
	@$(need_bullmq)
	@scripts/bench/bench-types $(ARGS)

.PHONY: bench-search
bench-search: ## JSON, search and vectors beside Kvrocks, NumPy, Redis and pgvector: 40 minutes; ARGS=sections and options
	@$(call build,beachd bench_load,test)
	@$(need_kvrocks)
	@$(need_redis)
	@$(if $(POSTGRES),,scripts/setup/install-conda-packages postgres postgresql pgvector)
	@scripts/setup/install-packages --only python3-venv
	@scripts/setup/install-python-tools bench/search/requirements.txt build/python-search
	@[ -f build/search-corpus/vectors.f32 ] || { scripts/setup/install-packages --only wordnet-base dict-gcide && \
	  build/python-search/bin/python -B bench/search/embed_corpus.py /usr/share/wordnet /usr/share/dictd/gcide.dict.dz \
	  build/search-corpus; }
	@scripts/bench/bench-search $(ARGS)

.PHONY: bench-instructions
bench-instructions: ## count the instructions of the hot paths; fail beyond 5% over the baseline
	@$(bench.instructions)

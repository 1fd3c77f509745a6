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
# check-tiers needs the results of all tests in all tiers, including those of make test.
SELECTION = $(LAYER)$(SUITE)$(CTEST_ARGS)
TEST_UNLESS_DONE = $(if $(wildcard build/release/results/label_release.xml),,test)

PROGRAMS := $(patsubst %_main.cc,%,$(notdir $(wildcard src/tools/*/*_main.cc))) beachd \
            bench bench_load
INSTALLED := beachdb_static beachdb_shared beachdb_client_archive said
NEWEST_PEERS := redis-server valkey-server

# Builds a program with the newest RocksDB and LMDB, or with those in the folder ENGINES.
define build_with_engines
	@$(if $(ENGINES),,if command -v micromamba > /dev/null || [ -d build/conda/engines ]; then \
	  scripts/setup/install-conda-packages engines rocksdb lmdb; \
	  else echo "Using Debian's RocksDB and LMDB. With micromamba, this command uses the newest ones."; fi)
	@root=$$(realpath -qe $(or $(ENGINES),build/conda/engines)) || [ -z "$(ENGINES)" ] || \
	  { echo "make: $(ENGINES) does not exist: set ENGINES to a folder with include/ and lib/" >&2; exit 2; }; \
	  scripts/build --configure -DBEACHDB_ROCKSDB_ROOT="$$root" -DBEACHDB_LMDB_ROOT="$$root" release $(1)
endef

.PHONY: help
help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-18s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

.PHONY: run
run: ## build, then load real data and demonstrate crash recovery, undo and failover (installs what is missing)
	@[ -x bin/beachd ] || echo "The first run takes about 14 minutes on two slow processors, plus" \
	  "downloads. The first result appears after about three."
	@scripts/setup/install-packages run
	@scripts/setup/install-rust
	@scripts/build release recovery_example
	@scripts/demo/first-result
	@[ -x bin/beachd ] || printf '\n%s\n' "The tools and the server take about eleven more minutes to build."
	@scripts/build release beach beachd
	@scripts/demo/main-job

.PHONY: serve
serve: ## build, then run beachd in the foreground: Redis clients on port 6379; ARGS=options
	@scripts/setup/install-packages run
	@scripts/setup/install-rust
	@scripts/build release beachd
	@exec bin/beachd $(ARGS)

.PHONY: beach
beach: ## build the command-line tool bin/beach
	@scripts/setup/install-packages run
	@scripts/build release beach

.PHONY: cluster
cluster: ## build, then start three nodes on loopback, from port 7001 or PORT=; NODES=6 shards
	@scripts/setup/install-packages run
	@scripts/setup/install-rust
	@scripts/build release beach beachd
	@scripts/local-cluster start "$(PORT)" "$(NODES)"

.PHONY: cluster-stop
cluster-stop: ## stop the nodes of make cluster; their data stays in build/cluster
	@scripts/local-cluster stop

.PHONY: build
build: ## build the programs, optimised, into bin/
	@scripts/setup/install-packages run
	@scripts/setup/install-rust
	@scripts/build release $(PROGRAMS)

.PHONY: install
install: ## install the libraries, headers and programs into PREFIX=/usr/local
	@scripts/setup/install-packages run
	@scripts/setup/install-rust
	@scripts/build release $(INSTALLED)
	@scripts/install $(or $(PREFIX),/usr/local)

.PHONY: import
import: ## build bin/beach_import; copy RocksDB, LevelDB or LMDB with FROM=dir TO=dir ARGS=options
	@scripts/setup/install-packages run
	@scripts/setup/install-packages --only librocksdb-dev libleveldb-dev liblmdb-dev
	$(call build_with_engines,beach_import)
	@$(if $(FROM)$(TO),bin/beach_import $(ARGS) -- $(FROM) $(TO),echo "built bin/beach_import")

.PHONY: docs
docs: ## build the manual as a site with search, which works offline, in build/site
	@scripts/setup/install-packages --only python3 python3-venv
	@scripts/build-site build/site

.PHONY: deb
deb: ## make the Debian packages, judged by lintian, in build/deb
	@scripts/setup/install-packages package
	@scripts/setup/install-rust
	@scripts/build release $(INSTALLED)
	@scripts/release/build-deb build/release build/deb

.PHONY: packages
packages: ## build wheels and an npm tarball that install without a compiler, in build/packages
	@scripts/release/build-packages $(PYTHONS)

.PHONY: check-packages
check-packages: ## after make packages: install and test them in a minimal Debian 12 root
	@scripts/check/check-packages

.PHONY: release
release: ## build all artefacts of a release with their checksums, in build/dist; PYTHONS=versions
	@scripts/release/build-release $(PYTHONS)

.PHONY: check-release
check-release: ## after make release: install each artefact in a new Debian 12 root, and use it
	@scripts/check/check-release

.PHONY: test-tools
test-tools: ## install what the tests need
	@scripts/setup/install-packages test
	@scripts/setup/install-rust
	@scripts/setup/install-npm-packages
	@scripts/setup/install-web-packages --tools
	@scripts/setup/install-conda-packages clients redis-py redis-server
	@$(if $(HELM),,scripts/setup/install-conda-packages helm kubernetes-helm)
	@$(if $(VALKEY),,scripts/setup/install-conda-packages valkey-server valkey-server)
	@$(if $(KUBERNETES_BIN),,scripts/setup/install-conda-packages kubernetes etcd kubernetes-server)
	@scripts/setup/install-python-tools
	@scripts/setup/install-python-tools scripts/site/requirements.txt build/python-site
	@scripts/setup/install-promtool
	@scripts/setup/build-go-program tests/cluster/processes

.PHONY: test-unit
test-unit: ## the tests of the layers on a debug build, or of one layer with LAYER=wal
	@scripts/setup/install-packages test
	@scripts/setup/install-rust
	@scripts/run-tests dev $(or $(LAYER),$(SUITE),unit) $(RUN_TESTS)

.PHONY: test
test: test-tools ## the whole suite on the optimised build, or one suite with SUITE=engine/crash
	@scripts/build --configure -DBEACHDB_TESTS=ON release beachdb_commit
	@scripts/run-tests release $(or $(LAYER),$(SUITE),release) $(RUN_TESTS)

.PHONY: sanitize
sanitize: $(if $(SELECTION),asan tsan,$(TEST_UNLESS_DONE) asan tsan check-tiers) ## make asan, make tsan and make check-tiers
	@echo "make sanitize: all passed"

.PHONY: asan
asan: test-tools ## the tests under the address and undefined-behaviour sanitizers, or one SUITE=
	@scripts/setup/install-packages sanitize
	@scripts/run-tests asan-ubsan $(or $(LAYER),$(SUITE),asan) $(RUN_TESTS)

.PHONY: tsan
tsan: test-tools ## the tests with real threads under the thread sanitizer, or one SUITE=
	@scripts/setup/install-packages sanitize
	@scripts/run-tests tsan $(or $(LAYER),$(SUITE),tsan) $(RUN_TESTS)

.PHONY: check-tiers
check-tiers: ## the last step of make sanitize: fail if a test has passed in no tier
	@scripts/check/check-tiers

.PHONY: check
check: check-code lint-alone check-instructions tsan ## check-code, each file alone, instruction counts, the thread sanitizer
	@echo "make check: all passed"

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

.PHONY: check-instructions
check-instructions: ## bench-instructions, after a test of its script
	@scripts/setup/install-packages check
	@scripts/bench/bench-instructions --self-test
	@$(MAKE) bench-instructions

.PHONY: lint-tools
lint-tools: ## install what make lint needs
	@scripts/setup/install-packages check
	@scripts/setup/install-rust
	@scripts/setup/install-npm-packages bindings/node build/node-package
	@scripts/setup/install-python-tools

.PHONY: lint
lint: lint-tools ## clang-tidy and the thread-safety analysis on what has changed; each public header alone
	@scripts/build --configure clang all_verify_interface_header_sets beachdb_lua_sources
	@scripts/check/check-cpp

.PHONY: lint-alone
lint-alone: lint-tools ## parse every source file and header alone, with the compiler of the fuzzers
	@scripts/build --configure clang all_verify_interface_header_sets beachdb_lua_sources
	@scripts/check/check-cpp --alone

.PHONY: bench-program
bench-program: ## build bin/bench with the newest RocksDB and LMDB, or those in ENGINES=folder
	@scripts/setup/install-packages bench
	$(call build_with_engines,bench)

.PHONY: bench
bench: bench-program ## every workload beside the peers, 15 minutes; the report is in build/bench
	@scripts/bench/bench $(if $(OUT),--out $(OUT))

.PHONY: bench-full
bench-full: bench-program ## the library benchmarks of the manual, 45 minutes, into build/bench-full: PASS=name OUT=folder
	@scripts/bench/bench --full $(if $(OUT),--out $(OUT)) $(PASS)

.PHONY: bench-server
bench-server: ## beachd beside the newest Redis and Valkey, or PEERS=programs: 10 minutes
	@scripts/setup/install-packages run
	@scripts/setup/install-rust
	@$(if $(PEERS),,for peer in $(NEWEST_PEERS); do scripts/setup/install-conda-packages $$peer $$peer; done)
	@scripts/build release beachd bench_load
	@scripts/bench/bench-server $(or $(PEERS),$(foreach peer,$(NEWEST_PEERS),build/conda/$(peer)/bin/$(peer)))

.PHONY: bench-cluster
bench-cluster: ## three beachd nodes beside etcd and Valkey: 8 minutes; ARGS=sections and options
	@scripts/setup/install-packages run
	@$(if $(ETCD),,scripts/setup/install-etcd)
	@$(if $(VALKEY),,scripts/setup/install-conda-packages valkey-server valkey-server)
	@scripts/build release beachd bench_load
	@scripts/bench/bench-cluster $(ARGS)

.PHONY: bench-types
bench-types: ## commands and BullMQ beside Redis, Valkey and Kvrocks: 35 minutes; ARGS=sections and options
	@scripts/setup/install-packages run
	@scripts/setup/install-rust
	@$(if $(and $(REDIS),$(REDIS_BENCHMARK)),,scripts/setup/install-conda-packages redis-server redis-server)
	@$(if $(KVROCKS),,scripts/setup/install-conda-packages kvrocks kvrocks)
	@$(if $(VALKEY),,scripts/setup/install-conda-packages valkey-server valkey-server)
	@$(if $(BULLMQ_MODULES),,scripts/setup/install-npm-packages tests/cluster/job_queues build/job-queues)
	@scripts/build release beachd bench_load
	@scripts/bench/bench-types $(ARGS)

.PHONY: bench-archive
bench-archive: object-store-tools ## the archive's cost, requests, restore rate and memory: 20 minutes or more; ARGS=sections and options
	@scripts/setup/install-packages run
	@scripts/setup/install-rust
	@scripts/build release beach beachd bench_load
	@scripts/bench/bench-archive $(ARGS)

.PHONY: bench-eviction
bench-eviction: ## a bounded cache's hit rates beside Redis, its size and its speed: 5 minutes; ARGS=sections and options
	@scripts/setup/install-packages run
	@scripts/setup/install-rust
	@$(if $(REDIS),,scripts/setup/install-conda-packages redis-server redis-server)
	@scripts/build release beachd bench_load
	@scripts/bench/bench-eviction $(ARGS)

.PHONY: bench-search
bench-search: ## JSON and search beside Kvrocks and NumPy: 5 minutes; ARGS=sections and options
	@scripts/setup/install-packages run
	@scripts/setup/install-rust
	@$(if $(KVROCKS),,scripts/setup/install-conda-packages kvrocks kvrocks)
	@scripts/setup/install-python-tools bench/search/requirements.txt build/python-search
	@[ -f build/search-corpus/embeddings.f32 ] || { scripts/setup/install-packages --only wordnet-base && \
	  build/python-search/bin/python -B bench/search/embed_corpus.py /usr/share/wordnet build/search-corpus; }
	@scripts/build release beachd bench_load
	@scripts/bench/bench-search $(ARGS)

.PHONY: bench-sharding
bench-sharding: ## sharded clusters of three to six nodes, beside Valkey's cluster: 10 minutes; ARGS=sections and options
	@scripts/setup/install-packages run
	@scripts/setup/install-rust
	@$(if $(VALKEY),,scripts/setup/install-conda-packages valkey-server valkey-server)
	@$(if $(REDIS_BENCHMARK),,scripts/setup/install-conda-packages clients redis-py redis-server)
	@scripts/build release beach beachd bench_load
	@scripts/bench/bench-sharding $(ARGS)

.PHONY: bench-python
bench-python: ## the Python package beside rocksdict, plyvel, lmdb and sqlite3; ARGS=options
	@scripts/setup/install-packages test
	@python3 -m venv build/python-bench
	@build/python-bench/bin/pip install --quiet . -r bindings/python/bench/requirements.txt
	@build/python-bench/bin/python -B bindings/python/bench/compare.py --dir build $(ARGS)

.PHONY: bench-micro
bench-micro: ## the speed of each structure on its hot path: FILTER=regex for some of them
	@scripts/setup/install-packages bench
	@scripts/build --configure release bench_micro
	@bin/bench_micro $(if $(FILTER),--benchmark_filter='$(FILTER)')

.PHONY: bench-instructions
bench-instructions: ## count the instructions of the hot paths; fail beyond 5% over the baseline
	@scripts/setup/install-packages bench
	@scripts/build --configure instructions instructions
	@scripts/bench/bench-instructions

.PHONY: bench-node
bench-node: ## the Node package beside classic-level: 2 minutes after the build; ARGS=options
	@scripts/setup/install-packages run
	@scripts/setup/install-npm-packages bindings/node build/node-package
	@scripts/bench/bench-node $(ARGS)

.PHONY: crash-check
crash-check: ## kill processes at every failpoint and at random moments: three minutes
	@scripts/setup/install-packages run
	@scripts/build release crash
	@bin/crash run --dir build/crash-check

.PHONY: check-upgrade
check-upgrade: ## upgrade an unsharded and a sharded cluster of release 0.5.0 node by node, under load
	@scripts/setup/install-packages test
	@scripts/setup/install-rust
	@scripts/build release beach beachd
	@scripts/check/check-upgrade

.PHONY: client-libraries
client-libraries: ## install the Redis client libraries that cluster-clients tests
	@scripts/setup/install-packages test
	@scripts/setup/install-npm-packages
	@scripts/setup/install-conda-packages clients redis-py redis-server
	@scripts/setup/install-jedis
	@scripts/setup/build-go-program tests/cluster/clients/go_redis

.PHONY: cluster-clients
cluster-clients: client-libraries ## five client libraries through failovers, and a shard's split and move
	@scripts/setup/install-rust
	@scripts/build release beach beachd
	@BEACHDB_BIN_DIR="$(CURDIR)/bin" tests/cluster/clients/cluster_clients_test.sh --all

.PHONY: job-queue-libraries
job-queue-libraries: ## install the libraries that job-queues tests, and its network tools
	@scripts/setup/install-packages --only ruby-sidekiq python3-venv iproute2 nftables mount
	@$(if $(BULLMQ_MODULES),,scripts/setup/install-npm-packages tests/cluster/job_queues build/job-queues)
	@$(if $(QUEUES_PYTHON),,scripts/setup/install-python-tools tests/cluster/job_queues/requirements.txt build/python-queues)
	@$(if $(ARQ_PYTHON),,scripts/setup/install-python-tools tests/cluster/job_queues/requirements-arq.txt build/arq)

.PHONY: job-queues
job-queues: job-queue-libraries ## eight job queues through 12 failovers, beside Valkey: 6 minutes; ARGS=options
	@scripts/setup/install-packages run
	@scripts/setup/install-rust
	@$(if $(VALKEY),,scripts/setup/install-conda-packages valkey-server valkey-server)
	@scripts/build release beach beachd
	@scripts/check/job-queue-failover $(ARGS)

.PHONY: agent-failover
agent-failover: ## the LangGraph agent of docs/guides/agents.md through two failovers and its own crash
	@scripts/setup/install-packages run
	@scripts/setup/install-packages --only python3-venv
	@$(if $(AGENT_PYTHON),,scripts/setup/install-python-tools examples/agent/requirements.txt build/agent)
	@scripts/setup/install-rust
	@scripts/build release beach beachd
	@scripts/check/agent-failover

.PHONY: object-store-tools
object-store-tools: ## install SeaweedFS, which object-store tests
	@$(if $(WEED),,scripts/setup/install-conda-packages seaweedfs seaweedfs)

.PHONY: object-store
object-store: object-store-tools ## the S3 client against SeaweedFS, behind a proxy that injects faults; ARGS=options
	@scripts/setup/install-packages test
	@scripts/setup/install-rust
	@scripts/build --configure -DBEACHDB_TESTS=ON release tests_tools_object_store
	@python3 -B tests/tools/object_store/contract.py build/release/tests_tools_object_store $(ARGS)

.PHONY: deployment
deployment: object-store-tools ## build the images, and run the chart and the Compose files; PREFIX= skips the compilation
	@scripts/setup/install-packages --only buildah mmdebstrap binutils iproute2 openssl curl
	@$(if $(HELM),,scripts/setup/install-conda-packages helm kubernetes-helm)
	@$(if $(KUBERNETES_BIN),,scripts/setup/install-conda-packages kubernetes etcd kubernetes-server)
	@$(if $(COMPOSE),,scripts/setup/install-conda-packages compose docker-compose)
	@scripts/check/check-deployment $(if $(PREFIX),--prefix $(PREFIX)) $(ARGS)

.PHONY: archive-drill
archive-drill: object-store-tools ## three nodes with an archive through failures and restores: several minutes; ARGS=options
	@scripts/setup/install-packages run
	@scripts/setup/install-rust
	@$(if $(BULLMQ_MODULES),,scripts/setup/install-npm-packages tests/cluster/job_queues build/job-queues)
	@scripts/build release beach beachd
	@scripts/check/archive-drill $(ARGS)

.PHONY: undo-drill
undo-drill: object-store-tools ## find and undo an accident among ten million keys of a sharded cluster; ARGS=options
	@scripts/setup/install-packages run
	@scripts/setup/install-rust
	@scripts/build release beach beachd
	@scripts/check/undo-drill $(ARGS)

.PHONY: sharding-drill
sharding-drill: ## shard three nodes under load, grow to six, kill, shrink and restore: a few minutes; ARGS=options
	@scripts/setup/install-packages run
	@scripts/setup/install-rust
	@$(if $(BULLMQ_MODULES),,scripts/setup/install-npm-packages tests/cluster/job_queues build/job-queues)
	@scripts/setup/build-go-program tests/cluster/processes
	@scripts/build release beach beachd
	@scripts/check/sharding-drill $(ARGS)

.PHONY: python-package
python-package: ## install and test the Python package in three ways; leaves a wheel in build/wheels
	@scripts/setup/install-packages test
	@tests/packages/python/install_from_source.sh $(ARGS)

.PHONY: valkey-suite
valkey-suite: ## Valkey's test suite, with the default inline limit and with 0: ARGS=options and units
	@scripts/setup/install-packages test
	@scripts/setup/install-rust
	@scripts/build release beach beachd
	@scripts/check/check-valkey-suite $(ARGS)
	@scripts/check/check-valkey-suite --inline 0 $(ARGS)

.PHONY: node-package
node-package: ## install the Node package from source in three ways, and test it
	@scripts/setup/install-packages run
	@scripts/setup/install-npm-packages bindings/node build/node-package
	@tests/packages/node/install_from_source.sh

.PHONY: soak-programs
soak-programs: test-tools client-libraries job-queue-libraries object-store-tools ## build what make soak runs
	@scripts/setup/install-packages check
	@scripts/build asan-ubsan label_asan
	@scripts/build tsan tests_engine_concurrency
	@scripts/build fuzz fuzzers
	@scripts/build --configure -DBEACHDB_TESTS=ON release crash beach beachd \
	  tests_cluster_simulated tests_cluster_sharded tests_cluster_archive tests_server_model types_test \
	  tests_server_search tests_cluster_history
	@scripts/setup/install-packages --only g++-aarch64-linux-gnu qemu-user mmdebstrap

.PHONY: soak
soak: soak-programs ## every campaign of docs/internals/testing.md at length: MINUTES=30, after the builds
	@scripts/soak --minutes $(or $(MINUTES),30)

.PHONY: soak-long
soak-long: soak-programs ## repeat the campaigns with new seeds for HOURS=8; resumes if interrupted
	@scripts/soak --hours $(or $(HOURS),8)

.PHONY: proof
proof: soak ## another name for make soak

.PHONY: proof-long
proof-long: soak-long ## another name for make soak-long

.PHONY: proof-programs
proof-programs: soak-programs ## another name for make soak-programs

.PHONY: mutants
mutants: ## put known bugs in, one at a time: the tests must find each
	@scripts/setup/install-packages test
	@scripts/setup/install-rust
	@scripts/check/check-mutants

.PHONY: scale
scale: ## load 10 million records, verify and scan them; checks memory and stalls
	@scripts/setup/install-packages test
	@scripts/build --configure -DBEACHDB_TESTS=ON release tests_engine_scale
	@BEACHDB_SCALE_RECORDS=10000000 build/release/tests_engine_scale

.PHONY: fuzz
fuzz: ## run one fuzz target, T=table SECONDS=60; without T each of them
	@scripts/setup/install-packages check
	@scripts/setup/install-rust
	@scripts/build fuzz $(if $(T),$(T:_fuzz=)_fuzz,fuzzers)
	@scripts/fuzz $(or $(SECONDS),60) $(T)

.PHONY: format
format: ## rewrite the sources in the house format
	@scripts/setup/install-packages check
	@scripts/setup/install-rust check
	@scripts/check/check-format --fix
	@scripts/check/check-rust --fix
	@scripts/check/check-web --fix

.PHONY: reference
reference: ## regenerate the parts of the manual that come from the code
	@scripts/setup/install-packages test
	@scripts/setup/install-rust
	@scripts/build dev tests_server_simulated tests_tools_cli
	@BEACHDB_UPDATE_REFERENCE=1 build/dev/tests_server_simulated --gtest_brief=1 --gtest_filter='ReferenceTest.*'
	@BEACHDB_UPDATE_REFERENCE=1 build/dev/tests_tools_cli --gtest_brief=1 --gtest_filter='ReferenceTest.*'
	@BEACHDB_UPDATE_REFERENCE=1 scripts/check/check-chart-reference

.PHONY: clean
clean: ## remove everything that a build has made
	rm -rf build bin

# SPDX-License-Identifier: Apache-2.0
#
# Two halves. The first is what a person types: each target calls make again with a configuration
# (CFG=release, asan, clang, lint, tsan, fuzz, plant, coverage, compare). The second half builds one
# configuration under build/$(CFG)/: objects, one archive per folder, programs, test programs.
#
# Sources are found by wildcard; a new file, test or fuzzer needs no line here.
#   folder/x.c            goes into that folder's archive
#   folder/x_main.c       is a program, see PROGRAMS
#   tests/KIND/.../x_test.c is a test program of that kind (unit, scenario, system, release)
#   tests/fuzz/x_fuzz.c   is a fuzz target, replayed over tests/fuzz/corpus/x/ by `make test`
#   folder/rules.mk       may add rules for generated headers (see GENERATED)

# npm cannot compute a version, so package.json is its one source. A source archive has no history
# and names its commit in the file COMMIT.
VERSION := $(shell sed -n 's/^  "version": "\(.*\)",$$/\1/p' package.json)
COMMIT  := $(shell if [ -e .git ]; then git rev-parse --short=8 HEAD; else cat COMMIT; fi 2>/dev/null)
PREFIX  ?= /usr/local
JOBS    ?= $(shell nproc 2>/dev/null || echo 1)

FUZZ_SECONDS ?= 60

# The files below the folders $1 whose names match $2.
below = $(sort $(shell find $1 -name '$2' ! -path '*/node_modules/*'))
# Each folder with C sources becomes an archive; tests/check/layers.awk says which may use which.
FOLDERS := $(sort $(patsubst %/,%,$(dir $(call below,base net gossip node client sim,*.c))))
LIBRARY_FOLDERS := $(filter base net node/data% node/wire client/lib%,$(FOLDERS))
# program:main file
PROGRAMS := quorate-node:node/node_main.c quorate:client/quorate_main.c \
            quorate-members:gossip/cli/members_main.c quorate-sim:sim/sim_main.c

.SUFFIXES:
.DELETE_ON_ERROR:
.DEFAULT_GOAL := all
Q := $(if $(V),,@)
ifeq ($(origin CC),default)
CC := $(if $(shell command -v gcc),gcc,cc)
endif
OBJCOPY ?= objcopy

ifeq ($(CFG),)
# ---------------------------------------------------------------- what a person types

ifeq ($(MAKELEVEL),0)
MAKEFLAGS += -j$(JOBS)
endif
MAKEFLAGS += --no-print-directory --no-builtin-rules

# Link-time optimization saves the node and libquorate.so a tenth of their CPU time, but takes a minute.
export LTO ?= $(if $(filter install deb release-files release-check bench% profile,$(MAKECMDGOALS)),yes)

# Warnings are errors only in the developers' checks and in CI.
STRICT := quick check release-check asan clang tsan $(if $(filter true,$(CI)),test%)
export WERROR ?= $(if $(filter $(STRICT),$(MAKECMDGOALS)),yes)

# T=word limits test targets to the programs whose name contains the word, and what is built to them.
pick     = $(if $(T),$(foreach t,$1,$(if $(findstring $(T),$(notdir $t)),$t)),$1)
programs = $(call pick,$(patsubst %.c,build/$1/%,$(call below,tests/$2,*_test.c)))
# Campaigns run in CI, in `make soak`, and when they are picked. Most have no sanitizers, which the unit
# tests and scenarios of the same code have: they would take several times as long.
LONG     := $(filter true,$(CI))$(T)
# The tests in SIZED repeat random rounds. They run all of them when picked, and in `make release-check`.
BRIEF    := $(if $(T),,ROUNDS=15 PLACES=8 QUORATE_APART=10 SYNC_SEEDS=50 STORE_SEEDS=50 FEWER_SEEDS=yes)
# Every file of this commit has passed the linters, so CI checks only those that later changes affect.
BRIEF    += $(if $(T),,$(if $(filter true,$(CI)),CHECK_SINCE=ec7cb9e8))
SIZED    := $(addprefix build/release/tests/,system/kv/kill_test system/repair/damage_test \
            unit/node/store/store_history_test unit/node/store/wal/store_sync_test unit/node/core/node_fault_test \
            unit/node/core/repair/node_repair_seeds_test unit/sim/faults/check/sim_check_test \
            unit/node/core/quorum/node_guest_seeds_test unit/sim/faults/checker/checker_order_test) \
            tests/system/client/client_node_test.sh tests/system/sim/sim_swarm_test.sh tests/system/frontend/give_up_test.sh \
            tests/system/kv/partition_test.sh $(patsubst %,tests/campaign/sim_%_test.sh,asserts campaign dynamo redis) \
            $(patsubst %,tests/check/%.sh,format lint scripts)
units    = $(strip $(call programs,$1,unit) $(call programs,$1,scenario) \
           $(call pick,$(patsubst %.c,build/$1/%,$(wildcard tests/fuzz/*_fuzz.c))))
UNIT     := $(call units,asan)
# Outside CI, `make test` runs the unit tests on the release build, which `make demo` has already made.
TEST_CFG := $(if $(filter true,$(CI)),asan,release)
# These tests process large samples, which takes many times as long with sanitizers. A whole
# `make test` runs their release build, and `make release-check` their sanitized build.
SAMPLING := $(if $(T),,$(foreach t,grid hedge keyed latency ring scheme split static \
            chart check output question workload,%/sim_$t_test) \
            %/checker_random_test %/forecast_test %/node_program_test)
SAMPLING_release := $(filter $(SAMPLING),$(call units,release))
SYSTEM   := $(strip $(call programs,release,system) $(call pick,$(call below,tests/system,*_test.sh) \
            $(if $(LONG),$(wildcard tests/campaign/*_test.sh))))
# sim_campaign_test.sh runs the same swarm with more seeds.
SYSTEM   := $(filter-out $(if $(filter %/sim_campaign_test.sh,$(SYSTEM)),%/sim_swarm_test.sh),$(SYSTEM))
CHECKS   := $(call pick,$(filter-out %/files.sh,$(wildcard tests/check/*.sh)))
# Plain `make test` runs only the system tests and static checks of the class `plain`.
ifeq ($(LONG)$(filter test test-system,$(MAKECMDGOALS)),test)
PLAIN    := $(foreach t,$(shell sed -n 's/^plain //p' tests/classes.txt),%/$t_test %/$t_test.sh %/$t.sh)
BRIEF    += PLAIN=yes LEFT_OUT='make test CI=true adds $(words $(filter-out $(PLAIN),$(SYSTEM))) system tests, \
            the sanitizers, the campaigns and the linters.'
SYSTEM   := $(filter $(PLAIN),$(SYSTEM))
CHECKS   := $(filter $(PLAIN),$(CHECKS))
endif
FUZZERS  := $(call pick,$(patsubst %.c,build/fuzz/%,$(wildcard tests/fuzz/*_fuzz.c)))
BIN      := "$$PWD/build/release/bin"

RELEASE  := $(call programs,release,release) $(call pick,$(wildcard tests/release/*_test.sh) $(SIZED))

# Builds the goals $3 in the configuration $1 from what the sources $2 include, or else from everything.
only = $(MAKE) CFG=$1 ONLY="$2" $3 || { echo "building all sources instead"; $(MAKE) CFG=$1 $3; }
source_of     = $(patsubst build/$1/%,%.c,$2)
OBJECT_CHECKS := $(filter %/purity.sh %/circles.sh %/names.sh %/lint.sh,$(CHECKS))
SYSTEM_GOALS  := cfg-library cfg-helpers $(filter build/%,$(SYSTEM))
SYSTEM_MAINS   = $(call below,node client gossip tests,*_main.c) $(call source_of,release,$(filter build/%,$(SYSTEM)))
USES_SIM       = $(if $(T),$(OBJECT_CHECKS)$(findstring /sim,$(SYSTEM))$(findstring /packaging/,$(SYSTEM))$(shell \
    grep -lE -e '-sim|demo\.sh' $(call source_of,release,$(SYSTEM)) /dev/null),yes)

# Arguments for tests/run.sh, which builds the other configurations while the system tests run. Recipes
# that use them begin with +, so that the builds can use all processors.
before_release = $(if $(SYSTEM)$(OBJECT_CHECKS),--before 'release build' \
    '$(if $(USES_SIM),$(MAKE) CFG=release cfg-programs $(SYSTEM_GOALS),\
    $(call only,release,$(SYSTEM_MAINS),$(addprefix build/release/bin/quorate,-node -members) \
    build/release/bin/quorate $(SYSTEM_GOALS)))')
before_tools   = $(if $(filter true,$(CI)),--before 'linters and optional tools' 'tests/deps.sh --extra')
with_units     = $(if $(UNIT),--meanwhile '$1 build of the unit tests' \
    '$(if $(T),$(call only,$1,$(call source_of,$1,$(call units,$1)),$(call units,$1)),$(MAKE) CFG=$1 cfg-tests)')
with_asserts   = $(if $(filter %sim_asserts_test.sh,$1),\
    --meanwhile 'asan build of the simulator' '$(MAKE) CFG=asan cfg-simulator')
with_sampling  = $(if $(SAMPLING),--meanwhile 'release build of the statistical tests' \
    '$(MAKE) CFG=release $(SAMPLING_release)')
with_plants    = $(if $(filter %plants_test.sh,$(SYSTEM)),\
    --meanwhile 'build with planted bugs' '$(MAKE) CFG=plant cfg-simulator')

.PHONY: all asan clang tsan demo quick test test-unit test-system test-s3 release-check check check-static other-system bench \
        bench-programs profile fuzz e2e soak soak-cluster plants coverage compare sim-reference install dist deb release-files clean deps deps-extra help

all: ## build the programs and the client library in build/release/
	@tests/deps.sh --check
	$(Q)$(MAKE) CFG=release cfg-programs cfg-library

asan clang tsan: ## build everything in that configuration (build/asan/, ...)
	@tests/deps.sh --check tests
	$(Q)$(MAKE) CFG=$@ cfg-everything

demo: ## run a guided tour of a small local cluster
	@tests/deps.sh --build
	$(Q)$(MAKE) CFG=release cfg-programs cfg-library
	$(Q)QUORATE_BIN=$(BIN) client/demo.sh

quick: deps ## while you work: check what has changed since BASE (the upstream branch, or HEAD)
	+$(Q)$(BRIEF) tests/quick.sh $(UNIT)

test: deps ## run the unit tests and the main system tests; T=word selects by name, CI=true runs all tests
	@tests/deps.sh --tests
	+$(Q)$(BRIEF) tests/run.sh $(before_tools) $(before_release) $(call with_units,$(TEST_CFG)) \
	    $(call with_asserts,$(SYSTEM)) $(with_plants) $(with_sampling) \
	    $(CHECKS) $(filter-out $(SAMPLING),$(call units,$(TEST_CFG))) $(SAMPLING_release) $(SYSTEM)

test-unit: deps ## run unit and scenario tests and fuzz replay, with sanitizers
	+$(Q)tests/run.sh $(call with_units,asan) $(UNIT)

test-system: deps ## run all tests that start real processes, with the release programs
	+$(Q)$(BRIEF) tests/run.sh $(before_release) $(with_plants) $(call with_asserts,$(SYSTEM)) $(SYSTEM)

release-check: deps ## before a release: old upgrades, packages, outside clients, campaigns; needs root
	@tests/deps.sh --release
	+$(Q)PATH="$$PATH:$$PWD/build/tools/bin" NO_SKIP=yes THOROUGH=yes TEST_TIMEOUT=10800 SYSTEM_JOBS=2 \
	    tests/run.sh --before 'release build' '$(MAKE) CFG=release cfg-programs cfg-library cfg-helpers \
	    $(filter build/%,$(RELEASE))' $(call with_asserts,$(RELEASE)) $(if $(T),,$(call with_units,asan)) \
	    $(RELEASE) $(if $(T),,$(UNIT))

check: deps check-static ## before a commit: static checks, gcc and clang builds, unit tests
	$(Q)$(MAKE) CFG=release cfg-everything
	$(Q)$(MAKE) CFG=clang cfg-everything
	$(Q)tests/check/purity.sh && tests/check/circles.sh && tests/check/names.sh
	$(Q)$(MAKE) CFG=asan cfg-tests
	$(Q)tests/run.sh $(UNIT)

check-static: ## run only the static checks: format, layers, size limits, docs, licence lines
	$(Q)bad=0; for check in format layers limits docs spdx; do \
	    tests/check/$$check.sh || [ $$? = 77 ] || bad=1; done; exit $$bad

test-s3:
	$(Q)$(MAKE) release-check T=backup_s3

other-system: ## run make test in a Debian 13 root directory; COMMAND='make check'
	$(Q)MAKEFLAGS= tests/other_system.sh trixie $(COMMAND)

bench: bench-programs ## run benchmarks; PARTS='peers ycsb failures' compares with other stores, WRITE=1 updates the manual
	$(Q)QUORATE_BIN=$(BIN) tests/bench/run.sh $(if $(WRITE),--write) $(PARTS)

bench-programs: deps
	$(Q)$(MAKE) CFG=release cfg-programs cfg-library cfg-helpers $(patsubst %,build/release/tests/bench/%.so,cache_limit slow_disk)

profile: deps ## profile a node's CPU time and allocations under PUT and GET
	$(Q)$(MAKE) CFG=release cfg-programs cfg-malloc-count
	$(Q)QUORATE_BIN=$(BIN) tests/bench/profile.sh

fuzz: deps ## run each fuzz target for FUZZ_SECONDS=60 seconds (needs clang)
	@tests/deps.sh --tools clang
	$(Q)$(MAKE) CFG=fuzz cfg-fuzzers
	$(Q)FUZZ_SECONDS=$(FUZZ_SECONDS) tests/fuzz.sh $(FUZZERS)

e2e: deps ## check what real clients see under random faults; ARGS='--seconds 900 --seed 7', or --help
	$(Q)$(MAKE) CFG=release cfg-programs cfg-library cfg-helpers
	$(Q)tests/e2e/run.sh $(ARGS)

soak: deps ## run long campaigns: QUORATE_SOAK_SEEDS=50000 simulator seeds, ROUNDS=2000 kills, PLACES=100
	$(Q)$(MAKE) all
	$(Q)$(MAKE) CFG=release cfg-helpers
	$(Q)$(MAKE) CFG=plant cfg-simulator
	$(Q)$(MAKE) CFG=asan cfg-simulator
	$(Q)THOROUGH=yes tests/run.sh $(wildcard tests/campaign/*_test.sh)
	$(Q)QUORATE_BIN=$(BIN) tests/soak.sh

soak-cluster: deps ## run all features on five real nodes through an upgrade and faults; MINUTES=60
	$(Q)$(MAKE) CFG=release cfg-programs cfg-helpers
	$(Q)QUORATE_BIN=$(BIN) tests/soak/cluster.sh

coverage: deps ## list the deterministic functions that no campaign or scenario executes (needs gcovr)
	@tests/deps.sh --tools gcc gcovr
	$(Q)$(MAKE) CFG=coverage cfg-simulator
	$(Q)tests/coverage.sh

compare: deps ## check that the simulator behaves exactly like that of BASE=COMMIT; SEEDS=50
	+$(Q)tests/compare.sh

sim-reference: ## compare the simulator with all published results (takes minutes)
	$(Q)$(MAKE) all
	$(Q)$(BIN)/quorate-sim reproduce

plants: deps ## check that the simulator finds the planted bugs, within SEEDS=10000 each
	$(Q)$(MAKE) CFG=release cfg-programs
	$(Q)$(MAKE) CFG=plant cfg-simulator
	$(Q)tests/plants.sh $(T)

install: ## install programs, library, headers and manual pages; PREFIX=/usr/local, LIBDIR=, DESTDIR=, LTO=yes
	$(Q)$(MAKE) all
	$(Q)$(MAKE) CFG=release cfg-install

dist: ## create the source archive build/quorate-VERSION.tar.gz
	$(Q)client/package/dist.sh quorate-$(VERSION)

deb: ## build Debian packages of the programs and the library in build/deb/
	@tests/deps.sh --build && tests/deps.sh --packages
	$(Q)$(MAKE) CFG=release cfg-programs cfg-library
	$(Q)rm -rf build/deb && client/package/deb.sh $(VERSION) build/deb

release-files: ## build all that a release publishes, with checksums, in build/release-files/
	@tests/deps.sh --build && tests/deps.sh --packages && tests/deps.sh --clients
	$(Q)$(MAKE) CFG=release cfg-programs cfg-library
	$(Q)rm -rf build/release-files && client/package/release.sh $(VERSION) build/release-files

clean: ## remove build/
	rm -rf build

deps: ## install what the build, the manual pages and the tests need
	@tests/deps.sh

deps-extra: ## install the linters, and the optional tools of some tests
	@tests/deps.sh --extra

help: ## show this list
	@awk -F ':.*## ' '/^[a-z][a-z -]*:.*## / { printf "  %-18s %s\n", $$1, $$2 }' Makefile

else
# ---------------------------------------------------------------- one configuration

B := build/$(CFG)

CC_release := $(CC)
CC_asan    := $(CC)
CC_tsan    := $(CC)
CC_clang   := clang
CC_lint    := clang
CC_fuzz    := clang
CC_plant   := $(CC)
CC_coverage := gcc
CC_compare := $(CC)

COMPILER := $(CC_$(CFG))
# The predefined macros identify the compiler and its target, whatever its name is.
MACROS   := $(shell $(COMPILER) -O2 $(CPPFLAGS) $(CFLAGS) -dM -E -x c /dev/null 2>/dev/null)
GCC      := $(if $(filter __clang__,$(MACROS)),,yes)

# A level that the user or the compiler has chosen takes precedence. Fortification needs optimization.
ifneq ($(findstring _FORTIFY_SOURCE,$(CPPFLAGS) $(CFLAGS)),)
FORTIFY := -U_FORTIFY_SOURCE
else ifeq ($(filter __OPTIMIZE__ _FORTIFY_SOURCE,$(MACROS)),__OPTIMIZE__)
FORTIFY := -D_FORTIFY_SOURCE=2
endif

FLAGS_release := -O2 -g1 -fPIC -fno-semantic-interposition $(FORTIFY) \
                 -fstack-protector-strong $(if $(GCC),-flto=auto -ffat-lto-objects)
FLAGS_asan    := -O1 -g1 -fPIC -fno-semantic-interposition -fno-omit-frame-pointer -DQUORATE_SLOW_CHECKS
FLAGS_tsan    := -O1 -g -fno-omit-frame-pointer
FLAGS_clang   := -O2 -g
FLAGS_lint    := -fsyntax-only
FLAGS_plant    = $(FLAGS_release) -fno-lto -include tests/lib/plant.h
FLAGS_fuzz    := -O1 -g -fno-omit-frame-pointer -DQUORATE_SLOW_CHECKS
FLAGS_coverage := -Og -w
FLAGS_compare := -Og -w -fno-inline --coverage -fprofile-update=single

LDFLAGS_coverage := --coverage
LDFLAGS_compare := --coverage
LDFLAGS_release := -Wl,-z,relro,-z,now
# Some hundred test programs are linked; gold takes a third of the time for that.
GOLD            := $(if $(shell command -v ld.gold),-fuse-ld=gold)
LDFLAGS_asan    := $(GOLD)
# The shared sanitizer runtime spends a tenth of a test's time on finding its thread-local variables.
LDFLAGS_asan    += $(if $(GCC),-static-libasan -static-libubsan)
# libtested.so calls its own functions directly.
LDFLAGS_asan    += -Wl,-Bsymbolic-functions

SANITIZE_asan := -fsanitize=address,undefined -fno-sanitize-recover=all
SANITIZE_tsan := -fsanitize=thread
SANITIZE_fuzz := -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all
# In CI, undefined behaviour gives a stack trace but no description. The descriptions slow down the
# compiler and the start of every test. The warnings that depend on inlining are left to the release build.
ifeq ($(CI)$(GCC),trueyes)
FLAGS_asan += -fsanitize-undefined-trap-on-error -Wno-maybe-uninitialized -Wno-format-truncation -Wno-format-overflow
# CI replays one seed for each planted bug, so optimizing the planted sources takes longer than it saves.
FLAGS_plant += -Og -Wno-maybe-uninitialized -Wno-format-truncation -Wno-format-overflow
endif

ifeq ($(CC_$(CFG)),)
$(error unknown configuration CFG=$(CFG): release, asan, clang, lint, tsan, fuzz, plant, coverage or compare)
endif

WARNINGS := -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Wstrict-prototypes \
            -Wmissing-prototypes $(if $(filter yes,$(WERROR)),-Werror)

ifeq ($(GCC),)
# Our named numbers are enum constants: of type int in C, and exact as a double. clang 19 takes them
# for values of an enumeration there; the versions before it, and gcc, do not.
WARNINGS += -Wno-enum-float-conversion -Wno-unknown-warning-option
else ifneq ($(filter __x86_64__,$(MACROS)),)
# gcc clears and copies structs of some hundred bytes with `rep`, which is slow to start.
TUNING := -mstringop-strategy=libcall
endif

include libraries.mk

FLAGS    := -std=c17 -ffp-contract=off -D_GNU_SOURCE -DQUORATE_VERSION='"$(VERSION)"' -I. -Ibuild/gen \
            $(strip $(INCLUDES)) $(WARNINGS) \
            $(FLAGS_$(CFG)) $(TUNING) $(SANITIZE_$(CFG)) -pthread $(CPPFLAGS) $(CFLAGS)
LINK     := $(COMPILER) $(SANITIZE_$(CFG)) -pthread $(LDFLAGS_$(CFG)) $(CFLAGS) $(LDFLAGS)

# LTO=yes applies to the node and libquorate.so. Their objects suit both kinds of link, so that `sudo make install`
# after `make` compiles nothing. It needs gcc.
ifneq ($(and $(GCC),$(filter release plant compare,$(CFG))),)
link = $(LINK) $(if $(and $(LTO),$(filter %/quorate-node %/libquorate.so,$1)),-O2 -flto=auto,-fno-lto)
$(foreach f,tests sim client/cli client/bench client/shell client/demo,$(B)/obj/$f/%.o): private FLAGS += -fno-lto
else
link = $(LINK)
endif

# A folder that generates headers writes them to build/gen/ by a rule in its rules.mk and adds
# them to GENERATED; they are made before anything is compiled.
GENERATED :=
-include $(wildcard $(addsuffix /rules.mk,$(FOLDERS)) tests/rules.mk tests/*/rules.mk)

# A plant build takes from the release build, which must be there, all but the files that
# tests/plants.patch changes; those it compiles from copies of its own. A compare build does the
# same with the files COUNTED, which get line counters.
ifeq ($(CFG),plant)
PLANTED := $(shell sed -n 's/^+++ //p' tests/plants.patch)
objects  = $(foreach f,$1,$(if $(filter $(PLANTED) tests/%,$f),$(B),build/release)/obj/$(f:.c=.o))
else
objects  = $(patsubst %.c,$(B)/obj/%.o,$1)
endif
ifeq ($(CFG),compare)
objects  = $(foreach f,$1,$(if $(filter $(COUNTED),$f),$(B),build/release)/obj/$(f:.c=.o))
endif
archive  = $(B)/lib/$(subst /,_,$1).a
sources  = $(filter-out %_main.c,$(wildcard $1/*.c))

LIVE_FOLDERS  := $(foreach f,$(FOLDERS),$(if $(call sources,$f),$f))
TEST_LIB      := $(filter-out tests/lib/fuzz_replay.c,$(wildcard tests/lib/*.c))
LIVE_PROGRAMS := $(foreach p,$(PROGRAMS),$(if $(wildcard $(lastword $(subst :, ,$p))),$p))
MAIN_SOURCES  := $(foreach p,$(LIVE_PROGRAMS),$(lastword $(subst :, ,$p)))
TEST_MAINS    := $(call below,tests,*_main.c)
SYSTEM_TESTS  := $(call below,tests/system,*_test.c)
INSIDE_TESTS  := $(call below,tests/unit tests/scenario tests/release,*_test.c)
FUZZ_SOURCES  := $(wildcard tests/fuzz/*_fuzz.c)

# ONLY=SOURCES links with only what those sources need, so that nothing else is compiled.
NEEDED       := $(if $(ONLY),base $(shell tests/needs.sh $(ONLY)),%)
ARCHIVES     := $(foreach f,$(filter $(NEEDED),$(LIVE_FOLDERS)),$(call archive,$f)) $(SOURCE_LIBS)
TEST_ARCHIVE := $(if $(ONLY),$(B)/obj/tests_$(firstword $(shell echo $(NEEDED) | cksum)).a,$(call archive,tests/lib))
group         = -Wl,--start-group $(filter %.a,$1) -Wl,--end-group $(LIBS)

ALL_SOURCES := $(foreach f,$(FOLDERS),$(call sources,$f)) $(MAIN_SOURCES) \
               $(TEST_LIB) $(TEST_MAINS) $(SYSTEM_TESTS) $(INSIDE_TESTS) $(FUZZ_SOURCES) \
               $(wildcard tests/lib/fuzz_replay.c)

BIN_PROGRAMS  := $(foreach p,$(LIVE_PROGRAMS),$(B)/bin/$(firstword $(subst :, ,$p)))
TEST_PROGRAMS := $(patsubst %.c,$(B)/%,$(INSIDE_TESTS) $(SYSTEM_TESTS) $(TEST_MAINS))
FUZZ_PROGRAMS := $(patsubst %.c,$(B)/%,$(FUZZ_SOURCES))

.PHONY: cfg-programs cfg-simulator cfg-library cfg-tests cfg-helpers cfg-fuzzers \
        cfg-everything cfg-objects cfg-install FORCE
cfg-programs: $(BIN_PROGRAMS)
cfg-simulator: $(B)/bin/quorate-sim
cfg-tests: $(patsubst %.c,$(B)/%,$(filter-out tests/release/%,$(INSIDE_TESTS))) $(FUZZ_PROGRAMS)
cfg-helpers: $(patsubst %.c,$(B)/%,$(TEST_MAINS)) $(patsubst %,$(B)/tests/bench/%.so,slow_disk shifted_clocks)
cfg-fuzzers: $(FUZZ_PROGRAMS)
cfg-everything: cfg-programs cfg-library $(TEST_PROGRAMS) $(FUZZ_PROGRAMS)
cfg-objects: $(call objects,$(ALL_SOURCES))
FORCE:
# Nothing to build is no news.
cfg-programs cfg-simulator cfg-library cfg-tests cfg-helpers cfg-fuzzers cfg-objects:
	@[ ! -t 1 ] || printf '\033[K'

# Progress is one line on a terminal, which the next output overwrites. A log gets the text $1 only if $2
# is set, which it is for every 200th file.
say = $(if $(V),,@if [ -t 1 ]; then printf '%.70s\033[K\r' '$1'; $(if $2,else echo '$1';) fi)
TOTAL_programs := $(words $(filter-out tests/%,$(ALL_SOURCES)))
TOTAL_tests    := $(words $(filter tests/%,$(ALL_SOURCES)))
say_compiling = $(eval COUNT_$1 += x)$(call say,Compiling the $1 ($(CFG)): $(words $(COUNT_$1)) of at most \
    $(TOTAL_$1) files,$(filter 1 %200 %400 %600 %800 %000,$(words $(COUNT_$1))))

# Stamps, rewritten only when their content changes: a new flag rebuilds the objects, an
# added or removed source the archives.
stamp = @mkdir -p $(B); echo '$(subst ','\'',$1)' | cmp -s - $@ || \
        { rm -f $@; echo '$(subst ','\'',$1)' >$@; }
# -Werror changes no object, so targets with and without it share them.
$(B)/flags: FORCE
	$(call stamp,$(COMPILER) $(filter-out -Werror,$(FLAGS)))
$(B)/sources: FORCE
	$(call stamp,$(ALL_SOURCES) $(COUNTED) $(LINK) $(LIBS))
$(B)/lto: FORCE
	$(call stamp,$(LTO))
$(B)/bin/quorate-node $(B)/lib/libquorate.so: $(B)/lto

# From version 1.1.7, cmocka's string assertions no longer cast the bytes of a buffer to char.
$(B)/obj/tests/%.o: private FLAGS += -Wno-pointer-sign
# cmocka 2 deprecates macros whose successors cmocka 1 lacks. Version 2.0 misspells its switch.
$(B)/obj/tests/%.o: private FLAGS += -DCMOCKA_DISABLE_DEPRECATION_WARNINGS -DCMOCKA_DISABLE_DEPRECTATION_WARNINGS

# Optimizing the unit tests takes longer than it saves. With sanitizers, so does optimizing these folders.
$(B)/obj/tests/unit/%.o: private FLAGS += \
    $(if $(filter asan release,$(CFG)),-O0 -U_FORTIFY_SOURCE -Wno-maybe-uninitialized)
$(foreach f,client net node/io node/http node/report sim/common/output sim/study/forecast,$(B)/obj/$f/%.o): \
    private FLAGS += $(if $(filter asan,$(CFG)),-O0 -Wno-maybe-uninitialized)
# A call for each address check compiles a quarter faster than the same check inline.
$(B)/obj/tests/unit/%.o: private FLAGS += \
    $(if $(and $(GCC),$(filter asan,$(CFG))),--param=asan-instrumentation-with-call-threshold=0)
# With sanitizers, -Og compiles a third faster than -O1, and tests spend little of their time in these.
$(foreach f,gossip node/core node/dynamo node/resp sim/scenario sim/cluster/experiment tests/lib,$(B)/obj/$f/%.o): \
    private FLAGS += $(if $(filter asan,$(CFG)),-Og -Wno-maybe-uninitialized -Wno-format-truncation -Wno-format-overflow)

# Only the node's code has counters. A campaign's workers end with _exit, which would not write them.
ifeq ($(CFG),coverage)
$(B)/obj/node/%.o $(B)/obj/gossip/%.o: private FLAGS += --coverage -fprofile-update=single -fno-inline
$(B)/obj/sim/faults/campaign/campaign.o: private FLAGS += -D_exit=exit
endif

$(B)/obj/%.o: %.c $(B)/flags | $(GENERATED)
	@mkdir -p $(@D)
	$(call say_compiling,$(if $(filter tests/%,$<),tests,programs))
	$(Q)$(COMPILER) $(FLAGS) -MMD -MP -c -o $@ $<$(if $(filter lint,$(CFG)), && touch $@)

ifeq ($(CFG),plant)
$(B)/planted: tests/plants.patch $(PLANTED)
	$(Q)tests/plants.sh --apply && touch $@
# Objects of an earlier build name them as well: they must not be looked for while they are copied.
$(PLANTED:%=$(B)/src/%): $(B)/planted ;
$(PLANTED:%.c=$(B)/obj/%.o): $(B)/obj/%.o: $(B)/planted $(B)/flags
	@mkdir -p $(@D)
	$(call say_compiling,programs)
	$(Q)$(COMPILER) $(FLAGS) -MMD -MP -c -o $@ $(B)/src/$*.c
endif

define archive_rule
$(1): $(2) $(B)/sources
	@mkdir -p $$(@D); rm -f $$@
	$$(Q)$(AR) rcs $$@ $$(filter %.o,$$^)
endef
$(foreach f,$(LIVE_FOLDERS),\
    $(eval $(call archive_rule,$(call archive,$f),$(call objects,$(call sources,$f)))))
$(eval $(call archive_rule,$(TEST_ARCHIVE),$(call objects,$(filter $(NEEDED),$(TEST_LIB)))))

# Overrides the weak definition in base/version.c.
$(B)/version.c: FORCE
	$(call stamp,const char *version_text(void) { return "$(VERSION)$(COMMIT:%=+%)"; })
$(B)/obj/version.o: $(B)/version.c $(B)/flags
	@mkdir -p $(@D)
	$(Q)$(COMPILER) $(FLAGS) -include base/version.h -c -o $@ $<

define program_rule
$(B)/bin/$(1): $(call objects,$(2)) $(B)/obj/version.o $(ARCHIVES) $(B)/sources
	@mkdir -p $$(@D)
	$$(call say,Linking $(1))
	$$(Q)$$(call link,$$@) -o $$@ $$(filter %.o,$$^) $$(call group,$$^)
endef
$(foreach p,$(LIVE_PROGRAMS),\
    $(eval $(call program_rule,$(firstword $(subst :, ,$p)),$(lastword $(subst :, ,$p)))))

# These tests load the project as one shared library, so a change relinks only that library.
SHARED_asan    := $(TEST_PROGRAMS) $(FUZZ_PROGRAMS)
SHARED_release := $(filter $(B)/tests/unit/%,$(TEST_PROGRAMS)) $(FUZZ_PROGRAMS)
# With ONLY they are linked statically, and get an old date so that the next build replaces them.
ifneq ($(ONLY),)
$(SHARED_$(CFG)): private AFTER_LINK = && touch -d @1 $@
SHARED_$(CFG) :=
endif
$(SHARED_$(CFG)): | $(B)/lib/libtested.so
$(filter-out $(SHARED_$(CFG)),$(TEST_PROGRAMS) $(FUZZ_PROGRAMS)): $(ARCHIVES)
to_root = $(subst $() ,/,$(patsubst %,..,$(subst /, ,$(dir $1))))
shared  = $(TEST_ARCHIVE) -L$(B)/lib -ltested -Wl,-rpath,'$$ORIGIN/$(call to_root,$1)/$(B)/lib' $(LIBS)
tested  = $(if $(filter $1,$(SHARED_$(CFG))),$(call shared,$1),$(call group,$(TEST_ARCHIVE) $(ARCHIVES)))
$(B)/lib/libtested.so: $(ARCHIVES) $(B)/sources
	$(call say,Linking libtested.so)
	$(Q)$(call link,$@) -shared -o $@ -Wl,--whole-archive $(ARCHIVES) -Wl,--no-whole-archive $(LIBS)

$(SHARED_release): private LINK += $(if $(filter release,$(CFG)),$(GOLD))
$(TEST_PROGRAMS): $(B)/%: $(B)/obj/%.o $(TEST_ARCHIVE) $(B)/sources
	@mkdir -p $(@D)
	$(call say,Linking $*)
	$(Q)$(call link,$@) -o $@ $(filter %.o,$^) $(call tested,$@) $(TEST_LIBS) $(AFTER_LINK)

ifeq ($(CFG),fuzz)
FUZZ_DRIVER := -fsanitize=fuzzer
else
$(FUZZ_PROGRAMS): $(call objects,tests/lib/fuzz_replay.c)
endif
$(FUZZ_PROGRAMS): $(B)/%: $(B)/obj/%.o $(TEST_ARCHIVE) $(B)/sources
	@mkdir -p $(@D)
	$(call say,Linking $*)
	$(Q)$(call link,$@) $(FUZZ_DRIVER) -o $@ $(filter %.o,$^) $(call tested,$@) $(TEST_LIBS) $(AFTER_LINK)

# The client library exports the names quorate_* and nothing else; in the static one the other
# names are made local, so that they cannot meet the application's.
ifeq ($(CFG),release)
LIBRARY := $(B)/lib/libquorate.a $(B)/lib/libquorate.so
endif
# The library reads no command lines or files.
LIBRARY_OBJECTS := $(filter-out $(foreach f,option option_help file text_file lines unpack,%/base/$f.o),\
    $(foreach f,$(LIBRARY_FOLDERS),$(call objects,$(call sources,$f))))
# The number names the binary interface, which no release has broken. Installed programs load this name.
SONAME          := libquorate.so.0
cfg-library: $(LIBRARY)

$(B)/lib/libquorate.a: $(LIBRARY_OBJECTS) $(B)/sources
	@mkdir -p $(@D); rm -f $@
	$(call say,Linking libquorate.a)
	$(Q)$(LD) -r -o $(B)/lib/libquorate.o $(LIBRARY_OBJECTS)
	$(Q)$(OBJCOPY) -w --keep-global-symbol='quorate_*' -R '.gnu.*lto_*' $(B)/lib/libquorate.o
	$(Q)$(AR) rcs $@ $(B)/lib/libquorate.o

$(B)/lib/libquorate.so: $(LIBRARY_OBJECTS) $(B)/sources
	@mkdir -p $(@D)
	$(call say,Linking libquorate.so)
	@echo '{ global: quorate_*; local: *; };' >$(B)/lib/libquorate.map
	$(Q)$(call link,$@) -shared -Wl,-soname,$(SONAME) -Wl,--version-script=$(B)/lib/libquorate.map \
	    -Wl,-z,defs,-z,nodelete -Wl,--as-needed -o $@ $(LIBRARY_OBJECTS) $(LIBS)

# ---------------------------------------------------------------- install
LIBDIR      ?= $(PREFIX)/lib
MAN_SOURCES := $(wildcard */man/*.scd)
# A path as one word for the shell, and for pkg-config. Not every shell expands PREFIX=~/.local.
expanded     = $(if $(filter ~/%,$(firstword $1)),$(subst ~/,$(HOME)/,$1),$1)
quoted       = '$(subst ','\'',$(call expanded,$1))'
escaped      = $(subst $() ,\ ,$(call expanded,$1))
TO_PREFIX   := $(call quoted,$(DESTDIR)$(PREFIX))
TO_LIBDIR   := $(call quoted,$(DESTDIR)$(LIBDIR))
COMPLETIONS := $(TO_PREFIX)/share/bash-completion/completions
cfg-install:
	install -d $(TO_PREFIX)/bin
	$(if $(BIN_PROGRAMS),install -m 755 $(BIN_PROGRAMS) $(TO_PREFIX)/bin)
	install -D -m 644 -t $(TO_PREFIX)/share/quorate/scripts sim/cluster/scripts/*.txt
	install -D -m 644 -t $(TO_PREFIX)/share/quorate/lessons sim/scenario/lessons/*.txt
	install -d $(COMPLETIONS)
	for file in $(wildcard */completion/*.bash); do \
	    install -m 644 $$file $(COMPLETIONS)/$$(basename $$file .bash) || exit 1; done
ifneq ($(LIBRARY),)
	install -d $(TO_PREFIX)/include $(TO_LIBDIR)/pkgconfig
	install -m 644 client/quorate.h client/quorate_access.h client/quorate_changes.h \
	        client/quorate_if.h client/quorate_keys.h client/quorate_location.h client/quorate_lock.h \
	        client/quorate_plan.h client/quorate_status.h client/quorate_tls.h client/quorate_types.h \
	    $(TO_PREFIX)/include/
	install -m 644 $(B)/lib/libquorate.a $(TO_LIBDIR)/libquorate.a
	install -m 755 $(B)/lib/libquorate.so $(TO_LIBDIR)/$(SONAME)
	ln -sf $(SONAME) $(TO_LIBDIR)/libquorate.so
	printf '%s\n' $(call quoted,prefix=$(call escaped,$(PREFIX))) $(call quoted,libdir=$(call escaped,$(LIBDIR))) \
	    'includedir=$${prefix}/include' '' \
	    'Name: quorate' 'Description: client of the quorate key-value store' \
	    'Version: $(VERSION)' 'Cflags: -I$${includedir}' 'Libs: -L$${libdir} -lquorate' \
	    'Libs.private: -lssl -lcrypto -luv -lxxhash $(MSGPACK_LIBS) -pthread' \
	    >$(TO_LIBDIR)/pkgconfig/quorate.pc
	chmod 644 $(TO_LIBDIR)/pkgconfig/quorate.pc
endif
	@command -v scdoc >/dev/null || \
	    echo 'scdoc is missing, so no manual pages were installed: install scdoc and run this again'
	@! command -v scdoc >/dev/null || for page in $(MAN_SOURCES); do \
	    name=$$(basename $$page .scd); folder=$(TO_PREFIX)/share/man/man$${name##*.}; \
	    install -d "$$folder" && scdoc <$$page >"$$folder/$$name" && chmod 644 "$$folder/$$name" && \
	    echo "$$folder/$$name" || exit 1; \
	done
	$(if $(DESTDIR),,@client/package/loader.sh $(call quoted,$(LIBDIR)) $(SONAME))

-include $(patsubst %.c,$(B)/obj/%.d,$(ALL_SOURCES))
endif

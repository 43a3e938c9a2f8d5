# SPDX-License-Identifier: Apache-2.0
#
# Finds the libraries, and sets INCLUDES and LIBS. tests/deps.sh has checked that they exist.

PKG_CONFIG ?= pkg-config
# Before version 4.4, make does not pass the variables of its command line to $(shell).
pkg_config = $(shell PKG_CONFIG_PATH='$(PKG_CONFIG_PATH)' $(PKG_CONFIG) $1 2>/dev/null)
# The first of the modules $1 that exists, and meets the conditions $2.
module     = $(firstword $(foreach m,$1,$(call pkg_config,--exists $2 $m && echo $m)))
includes   = $(patsubst -I%,-isystem %,$(foreach m,$1,$(call pkg_config,--cflags $m)))
# The link flags of the module $1, or $2 for a library that was installed without a pkg-config file.
libs       = $(or $(strip $(call pkg_config,--libs $1)),$2)
has_header = $(shell $(COMPILER) $(CPPFLAGS) $(CFLAGS) $(call includes,$2) -E -include $1 -x c /dev/null \
                 >/dev/null 2>&1 && echo yes)

# msgpack-c was renamed in version 6.
MSGPACK      := $(call module,msgpack-c msgpack)
MSGPACK_LIBS := $(call libs,$(MSGPACK),-lmsgpack-c)
LUA          := $(or $(call module,lua5.1 lua-5.1 lua51),$(call module,lua,'lua >= 5.1' 'lua < 5.2'))
LUA_INCLUDES := $(call includes,$(LUA))
INCLUDES     := $(call includes,lmdb libuv libxxhash $(MSGPACK) openssl zlib libzstd libsodium cmocka jansson)
LIBS         := $(call libs,lmdb,-llmdb) $(call libs,libuv,-luv) $(call libs,libxxhash,-lxxhash) $(MSGPACK_LIBS) \
                $(call libs,openssl,-lssl -lcrypto) $(call libs,zlib,-lz) $(call libs,libzstd,-lzstd)
TEST_LIBS    := $(call libs,cmocka,-lcmocka) $(call libs,jansson,-ljansson)
$(B)/obj/node/resp/script/%.o $(B)/obj/tests/unit/node/resp/script/%.o: private FLAGS += $(LUA_INCLUDES)

# Many systems lack llhttp and lua-cjson. They are then compiled from a folder that the user names, or
# from the releases that tests/deps.sh has downloaded. Debian 12 has llhttp only as C sources.
ifneq ($(LLHTTP_SOURCE),)
LLHTTP   := $(LLHTTP_SOURCE)/src
INCLUDES := -isystem $(LLHTTP_SOURCE)/include $(INCLUDES)
else ifeq ($(call has_header,llhttp.h,libllhttp),yes)
INCLUDES += $(call includes,libllhttp)
LIBS     += $(call libs,libllhttp,-lllhttp)
else ifneq ($(wildcard /usr/share/llhttp/llhttp.c),)
LLHTTP   := /usr/share/llhttp
INCLUDES += -isystem /usr/share/include/llhttp
else
LLHTTP   := build/src/llhttp/src
INCLUDES += -isystem build/src/llhttp/include
endif

CJSON := $(or $(CJSON_SOURCE),$(if $(call module,lua5.1-cjson),,build/src/lua-cjson))
LIBS  += $(call libs,$(if $(CJSON),,lua5.1-cjson) $(LUA)) -lm $(LDLIBS)

# source_library NAME, FOLDER, FILES, FLAGS
define source_library
SOURCE_LIBS += $(B)/lib/$1.a
$(B)/$1-folder: FORCE
	$$(call stamp,$2)
$(B)/obj/$1/%.o: $2/%.c $(B)/flags $(B)/$1-folder
	@mkdir -p $$(@D)
	$$(Q)$$(COMPILER) -std=gnu17 -w -O2 -fPIC $$(SANITIZE_$$(CFG)) $4 $$(CPPFLAGS) $$(CFLAGS) -c -o $$@ $$<
$(B)/lib/$1.a: $(3:%=$(B)/obj/$1/%.o)
	@mkdir -p $$(@D); rm -f $$@
	$$(Q)$$(AR) rcs $$@ $$^
endef
$(if $(LLHTTP),$(eval $(call source_library,llhttp,$(LLHTTP),api http llhttp,$(INCLUDES))))
$(if $(CJSON),$(eval $(call source_library,lua-cjson,$(CJSON),lua_cjson strbuf fpconv,$(LUA_INCLUDES))))

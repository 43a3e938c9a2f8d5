# SPDX-License-Identifier: Apache-2.0
#
# Only the programs that encrypt backups depend on libsodium.
LIBS += -Wl,--push-state,--as-needed $(call libs,libsodium,-lsodium) -Wl,--pop-state

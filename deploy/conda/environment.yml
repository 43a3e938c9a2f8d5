# SPDX-License-Identifier: Apache-2.0
#
# The compiler and the libraries for a build without root; see make.sh.
channels:
  - conda-forge
  - nodefaults
dependencies:
  - binutils
  - curl # downloads llhttp and lua-cjson
  - gcc
  - libedit
  - libsodium
  - libuv
  - lmdb >=0.9.24,<0.9.90 # later versions have another page layout
  - lua 5.1.*
  - make
  - msgpack-c
  - openssl >=3
  - pkg-config
  - xxhash
  - zlib
  - zstd
